import Bytes
import Crypto
import Records

/// CloudEvents 1.0.2 in the JSON format, signed by the rules of Standard Webhooks (August 2026).
enum WebhookEncoder {
    static func request(
        _ rows: Span<UInt8>, _ lines: [Range<Int>], _ events: inout CloudEventWriter,
        _ secret: SinkSecret, isBatch: Bool, cluster: Identifier, at time: Timestamp
    ) -> SinkRequest {
        var body: [UInt8] = isBatch ? [UInt8(ascii: "[")] : []
        for line in lines {
            if line.lowerBound > 0 { body.append(UInt8(ascii: ",")) }
            events.append(line, of: rows, to: &body)
        }
        if isBatch { body.append(UInt8(ascii: "]")) }
        let numbers = [lines[0], lines[lines.count - 1]].map {
            RowSequence(rows.extracting($0)).value
        }
        // The same whenever these events are sent, and without the full stop that ends it in what is signed.
        let id =
            "evt_\(cluster)_\(numbers[0])" + (numbers[0] == numbers[1] ? "" : "_\(numbers[1])")
        let seconds = time.microseconds / 1_000_000
        let signatures = signatures(id, seconds, body, secret.keys)
        return SinkRequest(
            headers: [
                "Content-Type: application/cloudevents\(isBatch ? "-batch" : "")+json",
                "webhook-id: \(id)", "webhook-timestamp: \(seconds)",
                "webhook-signature: \(signatures.joined(separator: " "))",
            ], body: body)
    }

    /// One for each key, so that a receiver can change its own at any time.
    static func signatures(
        _ id: String, _ seconds: Int64, _ body: [UInt8], _ keys: [[UInt8]]
    ) -> [String] {
        let signed = Array("\(id).\(seconds).".utf8) + body
        return keys.map { key in
            let code = MessageCode(key: key).code(of: signed.span, in: 0..<signed.count)
            var bytes: [UInt8] = []
            code.append(to: &bytes)
            return "v1,\(Base64.encode(bytes))"
        }
    }
}
