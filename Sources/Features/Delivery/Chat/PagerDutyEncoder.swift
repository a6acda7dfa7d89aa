import HTTPWire
import JSON
import Records

/// Events for PagerDuty's Events API v2, one in each request.
enum PagerDutyEncoder {
    /// Bytes of a text. PagerDuty allows a summary 1,024 characters, and an event 512 KB.
    private static let textBytes: Int = 1_024

    /// Opens the alert with this `key`, or adds to it. Without a key, PagerDuty makes one.
    static func trigger(_ entry: ChatEntry, key: String?, _ secret: SinkSecret) -> SinkRequest {
        let links: [JSONObject] = entry.links.map { ["href": $0.url, "text": $0.label] }
        return request(
            "trigger", key: key, secret,
            adding: ["client": "Daybook", "payload": payload(entry), "links": links])
    }

    static func resolve(key: String, _ secret: SinkSecret) -> SinkRequest {
        request("resolve", key: key, secret)
    }

    private static func request(
        _ action: String, key: String?, _ secret: SinkSecret, adding members: JSONObject = [:]
    ) -> SinkRequest {
        var event: JSONObject = [
            "routing_key": secret.token, "event_action": action, "dedup_key": key,
        ]
        event += members
        return SinkRequest(headers: ["Content-Type: application/json"], body: event.jsonBytes)
    }

    private static func payload(_ entry: ChatEntry) -> JSONObject {
        var details: JSONObject = [:]
        for field in entry.fields { details.add(field.name, line(field.value)) }
        return [
            "summary": required(entry.title), "source": required(entry.host),
            "severity": entry.tone == .problem ? "error" : "info", "custom_details": details,
        ]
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
