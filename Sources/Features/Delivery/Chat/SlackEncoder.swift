import HTTPWire
import JSON
import Records

/// Messages for Slack's incoming webhooks, in Block Kit.
///
/// Text of events stands in `plain_text` objects. The notification's `text` is always parsed, so it
/// gets only words.
enum SlackEncoder {
    /// The error bodies that Slack documents. No other part of a response is repeated, because it
    /// could quote the URL.
    private static let errorCodes: [String] = [
        "action_prohibited", "channel_is_archived", "channel_not_found", "invalid_blocks",
        "invalid_payload", "invalid_token", "no_active_hooks", "no_service", "no_service_id",
        "no_team", "no_text", "posting_to_general_channel_denied", "rate_limited", "rollup_error",
        "team_disabled", "user_not_found",
    ]

    /// A section has at most 10 lines of `ChatEntry.valueBytes`; Slack allows 3,000 characters.
    static func body(_ entries: [ChatEntry]) -> [UInt8] {
        let first: String = ChatText.words(entries.first?.title ?? "").cut(toBytes: 150)
        let hasOthers: Bool = entries.count > 1 && !entries[0].isHeading
        let others: String = hasOthers ? ", and \(entries.count - 1) more" : ""
        var blocks: [JSONObject] = []
        for entry in entries {
            if !blocks.isEmpty { blocks.append(["type": "divider"]) }
            blocks.append(section(entry))
            blocks += entry.links.map(context)
        }
        return JSONObject([
            "text": "Daybook: \(first)\(others)", "mrkdwn": false, "unfurl_links": false,
            "unfurl_media": false, "blocks": blocks,
        ]).jsonBytes
    }

    private static func section(_ entry: ChatEntry) -> JSONObject {
        let limit = ChatEntry.valueBytes
        let lines: [String] =
            [ChatText.inert(entry.title, limit: limit, escapesEntities: true)]
            + entry.fields.map {
                "\($0.name): \($0.inertValue(limit: limit, escapesEntities: true))"
            }
        let text: JSONObject = [
            "type": "plain_text", "emoji": false, "text": lines.joined(separator: "\n"),
        ]
        return ["type": "section", "text": text]
    }

    private static func context(_ link: ChatEntry.Link) -> JSONObject {
        let element: JSONObject = [
            "type": "mrkdwn", "verbatim": true, "text": "<\(link.url)|\(link.label)>",
        ]
        return ["type": "context", "elements": [element]]
    }

    static func outcome(_ head: HTTPResponseHead, _ body: [UInt8]) -> SinkOutcome {
        let word = String(decoding: body.prefix(64).filter { $0 > 0x20 }, as: UTF8.self)
        guard (200..<300).contains(head.status) else {
            return SinkOutcome(chat: head, detail: errorCodes.contains(word) ? " \(word)" : "")
        }
        return word == "ok" ? .taken : .paused("HTTP \(head.status) without Slack's \"ok\"")
    }
}

extension SinkOutcome {
    /// No event can make a chat message invalid, so a refusal is about the webhook: nothing is
    /// skipped. `detail` is appended to the reason.
    init(chat head: HTTPResponseHead, detail: String = "") {
        switch SinkOutcome(head) {
        case .taken: self = .taken
        case .later(let reason, let seconds): self = .later(reason + detail, seconds: seconds)
        default: self = .paused("HTTP \(head.status)\(detail)")
        }
    }
}
