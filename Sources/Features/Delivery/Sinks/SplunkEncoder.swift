import Bytes
import HTTPWire
import JSON
import Records

/// Splunk's HTTP Event Collector: events one behind the other, without commas.
enum SplunkEncoder {
    /// Splunk's error codes that blame an event, rather than the token, index or channel.
    private static let codesOfEvents: [Int64] = [6, 12, 13, 15]
    /// The success of the health endpoint, which stores nothing.
    private static let healthyCode: Int64 = 17

    static func request(
        _ rows: Span<UInt8>, _ lines: [Range<Int>], _ facts: inout EventFacts, _ secret: SinkSecret
    ) -> SinkRequest {
        var body: [UInt8] = []
        for line in lines {
            facts.read(line, of: rows)
            let time = facts.recordedAt(rows)
            JSONWriter.appendRaw("{\"time\":", to: &body)
            JSONWriter.append(time.microseconds / 1_000_000, to: &body)
            let milliseconds = "\(time.microseconds / 1_000 % 1_000 + 1_000)".dropFirst()
            body += Array(".\(milliseconds)".utf8)
            member(",\"host\":", facts.raw("host_name", rows), rows, to: &body)
            if let application = facts.text("application", rows) {
                JSONWriter.appendRaw(",\"source\":", to: &body)
                JSONWriter.append("daybook:\(application)", to: &body)
            }
            JSONWriter.appendRaw(",\"sourcetype\":\"daybook:event\",\"event\":", to: &body)
            body.append(rows.extracting(line))
            if let id = facts.raw("unique_id", rows) {
                member(",\"fields\":{\"unique_id\":", id, rows, to: &body)
                body.append(UInt8(ascii: "}"))
            }
            body.append(UInt8(ascii: "}"))
        }
        return SinkRequest(
            headers: ["Content-Type: application/json", "Authorization: Splunk \(secret.token)"],
            body: body)
    }

    private static func member(
        _ name: StaticString, _ value: Range<Int>?, _ rows: Span<UInt8>, to output: inout [UInt8]
    ) {
        guard let value else { return }
        JSONWriter.appendRaw(name, to: &output)
        output.append(rows.extracting(value))
    }

    static func outcome(_ head: HTTPResponseHead, _ body: [UInt8]) -> SinkOutcome {
        var document = JSONDocument()
        let isJSON: Bool = (try? document.parse(body.span)) != nil
        func number(_ name: StaticString) -> Int64? {
            guard isJSON, document.kind(document.root) == .object else { return nil }
            return document.member(name, of: document.root, in: body.span).flatMap {
                document.integer($0, from: body.span)
            }
        }
        if (200..<300).contains(head.status) {
            guard number("code") == healthyCode else {
                return SinkOutcome.webPage(head, body) ?? .taken
            }
            return .later("HTTP \(head.status) from Splunk's health check: check the address")
        }
        guard head.status == 400, let code = number("code") else { return SinkOutcome(head) }
        let reason: String = "HTTP 400 with Splunk's code \(code)"
        guard codesOfEvents.contains(code) else { return .paused(reason) }
        return .refused(reason, event: number("invalid-event-number").flatMap(Int.init(exactly:)))
    }
}
