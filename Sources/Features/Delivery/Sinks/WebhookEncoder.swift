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
        return request(
            body, id: id(rows, lines, cluster: cluster),
            contentType: "Content-Type: application/cloudevents\(isBatch ? "-batch" : "")+json",
            secret, at: time)
    }

    /// The same whenever these events are sent, and without the full stop that ends it in what is signed.
    static func id(_ rows: Span<UInt8>, _ lines: [Range<Int>], cluster: Identifier) -> String {
        let first: UInt64 = RowSequence(rows.extracting(lines[0])).value
        let last: UInt64 = RowSequence(rows.extracting(lines[lines.count - 1])).value
        return "evt_\(cluster)_\(first)" + (first == last ? "" : "_\(last)")
    }

    /// `body` with its id, a signature if the secret has keys, and the secret's headers.
    static func request(
        _ body: [UInt8], id: String, contentType: String, _ secret: SinkSecret, at time: Timestamp
    ) -> SinkRequest {
        let seconds: Int64 = time.microseconds / 1_000_000
        var headers: [String] = [contentType, "webhook-id: \(id)", "webhook-timestamp: \(seconds)"]
        if !secret.keys.isEmpty {
            let all: [String] = signatures(id, seconds, body, secret.keys)
            headers.append("webhook-signature: \(all.joined(separator: " "))")
        }
        return SinkRequest(headers: secret.headers(addedTo: headers), body: body)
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
