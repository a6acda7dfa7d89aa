import HTTPWire
import JSON

/// Messages for the webhooks of Microsoft Teams Workflows: one Adaptive Card 1.2.
///
/// Text of events stands in `TextRun`s, which unlike `TextBlock`s and `FactSet`s have no Markdown.
enum TeamsEncoder {
    /// Error codes of workflows. No other part of a response is repeated, because it could quote the URL.
    private static let errorCodes: [(code: String, meaning: String)] = [
        ("WorkflowTriggerIsNotEnabled", "the workflow is turned off, suspended or deleted"),
        ("WorkflowNotFound", "there is no such workflow"),
        (
            "DirectApiAuthorizationRequired",
            "the URL is incomplete, or not everyone may start the workflow"
        ),
    ]

    /// Bytes of a message to Teams, which accepts 28 KB. The values of a larger one are cut further.
    static let messageBytes: Int = 27_000

    static func body(_ entries: [ChatEntry]) -> [UInt8] {
        for valueBytes in [ChatEntry.valueBytes, 120, 60] {
            let message: [UInt8] = body(entries, valueBytes: valueBytes)
            if message.count <= messageBytes { return message }
        }
        return body(entries, valueBytes: 24)
    }

    private static func body(_ entries: [ChatEntry], valueBytes: Int) -> [UInt8] {
        var blocks: [JSONObject] = []
        for entry in entries {
            blocks.append(title(ChatText.inert(entry.title, limit: valueBytes)))
            blocks += entry.fields.map { line("\($0.name): \($0.inertValue(limit: valueBytes))") }
            blocks += entry.links.map { line($0.label, link: $0.url) }
        }
        let card: JSONObject = [
            "$schema": "http://adaptivecards.io/schemas/adaptive-card.json", "type": "AdaptiveCard",
            "version": "1.2", "body": blocks,
        ]
        let attachment: JSONObject = [
            "contentUrl": RawJSON.null, "contentType": "application/vnd.microsoft.card.adaptive",
            "content": card,
        ]
        return JSONObject(["type": "message", "attachments": [attachment]]).jsonBytes
    }

    private static func title(_ text: String) -> JSONObject {
        let inline: JSONObject = ["type": "TextRun", "weight": "bolder", "text": text]
        return ["type": "RichTextBlock", "separator": true, "inlines": [inline]]
    }

    private static func line(_ text: String, link: String? = nil) -> JSONObject {
        let action: JSONObject? = link.map { ["type": "Action.OpenUrl", "url": $0] }
        let inline: JSONObject = ["type": "TextRun", "text": text, "selectAction": action]
        return ["type": "RichTextBlock", "spacing": "none", "inlines": [inline]]
    }

    /// Workflows answer 202. The older connectors answer 200 even to what they drop, and say so in
    /// the body.
    static func outcome(_ head: HTTPResponseHead, _ body: [UInt8]) -> SinkOutcome {
        let text = String(decoding: body.prefix(1_024), as: UTF8.self)
        guard (200..<300).contains(head.status) else {
            let known = errorCodes.first { text.contains("\"\($0.code)\"") }
            return SinkOutcome(chat: head, detail: known.map { " \($0.code): \($0.meaning)" } ?? "")
        }
        if text.contains("returned HTTP error 429") {
            return .later("HTTP \(head.status) with Teams' error 429", seconds: 30)
        }
        guard text.isEmpty || text == "1" || head.status == 202 else {
            return .paused("HTTP \(head.status) with a body that is no success of Teams")
        }
        return .taken
    }
}
