import HTTPWire
import JSON
import Records

/// Events for PagerDuty's Events API v2, one in each request.
enum PagerDutyEncoder {
    /// Bytes of a text. PagerDuty allows a summary 1,024 characters, and an event 512 KB.
    private static let textBytes: Int = 1_024

    /// Opens the alert with this `key`, or adds to it. Without a key, PagerDuty makes one.
    static func trigger(_ entry: ChatEntry, key: String?, _ secret: SinkSecret) -> SinkRequest {
        request("trigger", key: key, secret) { event, body in
            event.member("client", "Daybook", to: &body)
            event.name("payload", to: &body)
            appendPayload(entry, to: &body)
            event.name("links", to: &body)
            var links = JSONArrayWriter(to: &body)
            for link in entry.links {
                links.element(to: &body)
                var object = JSONObjectWriter(to: &body)
                object.member("href", link.url, to: &body)
                object.member("text", link.label, to: &body)
                object.close(to: &body)
            }
            links.close(to: &body)
        }
    }

    static func resolve(key: String, _ secret: SinkSecret) -> SinkRequest {
        request("resolve", key: key, secret) { _, _ in }
    }

    private static func request(
        _ action: String, key: String?, _ secret: SinkSecret,
        addMembers: (inout JSONObjectWriter, inout [UInt8]) -> Void
    ) -> SinkRequest {
        var body: [UInt8] = []
        var event = JSONObjectWriter(to: &body)
        event.member("routing_key", secret.token, to: &body)
        event.member("event_action", action, to: &body)
        if let key { event.member("dedup_key", key, to: &body) }
        addMembers(&event, &body)
        event.close(to: &body)
        return SinkRequest(headers: ["Content-Type: application/json"], body: body)
    }

    private static func appendPayload(_ entry: ChatEntry, to body: inout [UInt8]) {
        var payload = JSONObjectWriter(to: &body)
        payload.member("summary", required(entry.title), to: &body)
        payload.member("source", required(entry.host), to: &body)
        payload.member("severity", entry.tone == .problem ? "error" : "info", to: &body)
        payload.name("custom_details", to: &body)
        var details = JSONObjectWriter(to: &body)
        for field in entry.fields {
            details.name(field.name, to: &body)
            JSONWriter.append(line(field.value), to: &body)
        }
        details.close(to: &body)
        payload.close(to: &body)
    }

    private static func line(_ text: String) -> String {
        MailText.oneLine(text.cut(toBytes: textBytes))
    }

    /// A required member must not be blank.
    private static func required(_ text: String) -> String {
        let value = line(text)
        return value.allSatisfy(\.isWhitespace) ? "Daybook" : value
    }

    /// Only known words of a response are repeated, because the rest could quote the key.
    static func outcome(_ head: HTTPResponseHead, _ body: [UInt8]) -> SinkOutcome {
        guard (200..<300).contains(head.status) else {
            let text = String(decoding: body.prefix(1_024), as: UTF8.self)
            let isAboutKey: Bool =
                text.contains("Invalid routing key") || text.contains("'routing_key'")
            return SinkOutcome(
                chat: head,
                detail: isAboutKey ? " Invalid routing key: check the integration key" : "")
        }
        return head.status == 202 ? .taken : .paused("HTTP \(head.status), not PagerDuty's 202")
    }
}
