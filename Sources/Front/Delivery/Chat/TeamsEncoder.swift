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

    /// Teams takes 28 KB. Values of a larger message are cut further.
    static let messageBytes: Int = 27_000

    static func body(_ entries: [ChatEntry]) -> [UInt8] {
        for valueBytes in [ChatEntry.valueBytes, 120, 60] {
            let message: [UInt8] = body(entries, valueBytes: valueBytes)
            if message.count <= messageBytes { return message }
        }
        return body(entries, valueBytes: 24)
    }

    private static func body(_ entries: [ChatEntry], valueBytes: Int) -> [UInt8] {
        var body: [UInt8] = []
        JSONWriter.appendRaw(#"{"type":"message","attachments":[{"contentUrl":null,"#, to: &body)
        JSONWriter.appendRaw(
            #""contentType":"application/vnd.microsoft.card.adaptive","content":{"#, to: &body)
        JSONWriter.appendRaw(
            #""$schema":"http://adaptivecards.io/schemas/adaptive-card.json","#, to: &body)
        JSONWriter.appendRaw(#""type":"AdaptiveCard","version":"1.2","body":"#, to: &body)
        var blocks = JSONArrayWriter(to: &body)
        for entry in entries {
            blocks.element(to: &body)
            appendTitle(ChatText.inert(entry.title, limit: valueBytes), to: &body)
            for field in entry.fields {
                blocks.element(to: &body)
                let value: String = field.inertValue(limit: valueBytes)
                appendLine("\(field.name): \(value)", link: nil, to: &body)
            }
            for link in entry.links {
                blocks.element(to: &body)
                appendLine(link.label, link: link.url, to: &body)
            }
        }
        blocks.close(to: &body)
        JSONWriter.appendRaw("}}]}", to: &body)
        return body
    }

    private static func appendTitle(_ text: String, to body: inout [UInt8]) {
        JSONWriter.appendRaw(#"{"type":"RichTextBlock","separator":true,"inlines":["#, to: &body)
        JSONWriter.appendRaw(#"{"type":"TextRun","weight":"bolder","text":"#, to: &body)
        JSONWriter.append(text, to: &body)
        JSONWriter.appendRaw("}]}", to: &body)
    }

    private static func appendLine(_ text: String, link: String?, to body: inout [UInt8]) {
        JSONWriter.appendRaw(#"{"type":"RichTextBlock","spacing":"none","inlines":["#, to: &body)
        JSONWriter.appendRaw(#"{"type":"TextRun","text":"#, to: &body)
        JSONWriter.append(text, to: &body)
        if let link {
            JSONWriter.appendRaw(#","selectAction":{"type":"Action.OpenUrl","url":"#, to: &body)
            JSONWriter.append(link, to: &body)
            JSONWriter.appendRaw("}", to: &body)
        }
        JSONWriter.appendRaw("}]}", to: &body)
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
