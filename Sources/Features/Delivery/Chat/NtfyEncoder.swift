import Bytes
import HTTPWire

/// Plain-text messages for a topic of ntfy, which phones show as notifications.
///
/// ntfy makes an attachment of a message of 4,096 bytes, or refuses it. The limits of `ChatEntry`
/// and of lists keep a message below that.
enum NtfyEncoder {
    /// Bytes of each of an entry's lines in a list.
    private static let listedBytes: Int = 145
    /// The fields that a list shows after an entry's first, and the bytes of all of them.
    private static let listedFields: [String] = [
        "Failure", "Since", "Due since", "Last run", "Schedule",
    ]
    private static let listedFieldBytes: Int = 230
    private static let lowPriorities: [String] = ["1", "min", "2", "low"]

    static func request(_ entries: [ChatEntry], _ secret: SinkSecret) -> SinkRequest {
        let isProblem = entries.contains { $0.tone == .problem }
        var headers = [
            "Content-Type: text/plain; charset=utf-8",
            // RFC 2047, also for ASCII: ntfy decodes whatever looks like it.
            "Title: =?UTF-8?B?\(Base64.encode(Array(title(entries).utf8)))?=",
        ]
        if isProblem {
            headers.append("Tags: warning")
        } else if entries.allSatisfy({ $0.tone == .recovery }) {
            headers.append("Tags: white_check_mark")
        }
        if let link = entries.first?.links.first { headers.append("Click: \(link.url)") }
        let all = secret.headers(addedTo: headers)
        let isEnd =
            !isProblem
            && entries.contains {
                $0.tone == .recovery || $0.fields.contains { $0.name == "Ended" }
            }
        // ntfy prefers a header to the URL's parameter.
        let priority =
            isEnd
            ? quietPriority(secret) : chosenPriority(secret) ?? (isProblem ? "high" : "default")
        return SinkRequest(
            headers: all.filter { Self.priority(in: $0[...], separator: ":") == nil }
                + ["Priority: \(priority)"], body: Array(text(entries).utf8))
    }

    /// The priority that the secret sets, by a header or in its URL.
    private static func chosenPriority(_ secret: SinkSecret) -> String? {
        let query = (secret.url?.target ?? "").drop { $0 != "?" }.dropFirst().split(separator: "&")
        let chosen =
            secret.headers.map { priority(in: $0[...], separator: ":") }
            + query.map { priority(in: $0, separator: "=") }
        return chosen.compactMap(\.self).first
    }

    /// A problem's end is never louder than ntfy's default, nor than the problem.
    private static func quietPriority(_ secret: SinkSecret) -> String {
        chosenPriority(secret).flatMap { lowPriorities.contains($0) ? $0 : nil } ?? "default"
    }

    /// The value of a header or parameter that sets a valid priority.
    static func priority(in setting: Substring, separator: Character) -> String? {
        let parts = setting.lowercased().filter { $0 != " " }.split(separator: separator).map(
            String.init)
        guard parts.count == 2, ["x-priority", "priority", "prio", "p"].contains(parts[0]),
            (lowPriorities + ["3", "default", "4", "high", "5", "max", "urgent"]).contains(parts[1])
        else { return nil }
        return parts[1]
    }

    private static func title(_ entries: [ChatEntry]) -> String {
        let lead = entries.first { $0.isHeading || $0.tone == .problem } ?? entries.first
        let first = ChatText.inert(lead?.title ?? "", limit: ChatEntry.valueBytes)
        let hasOthers = entries.count > 1 && !entries[0].isHeading
        return hasOthers ? "\(first), and \(entries.count - 1) more" : first
    }

    /// All fields of a single entry; of several, the title and the main fields.
    private static func text(_ entries: [ChatEntry]) -> String {
        if entries.count == 1 {
            let fields = lines(of: entries[0].fields, limit: ChatEntry.valueBytes)
            // ntfy would show "triggered" for an empty message.
            return fields.isEmpty ? title(entries) : fields.joined(separator: "\n")
        }
        let listed: [[String]] = entries.filter { !$0.isHeading }.map { entry in
            let fields = entry.fields.filter {
                $0 == entry.fields[0] || listedFields.contains($0.name)
            }
            var main = lines(of: fields, limit: listedBytes)
            while main.joined().utf8.count > listedFieldBytes { main.removeLast() }
            return [ChatText.inert(entry.title, limit: listedBytes)] + main
        }
        let omitted = entries.filter(\.isHeading).map { lines(of: $0.fields, limit: listedBytes) }
        return (listed + omitted).filter { !$0.isEmpty }.map { $0.joined(separator: "\n") }
            .joined(separator: "\n\n")
    }

    private static func lines(of fields: [ChatEntry.Field], limit: Int) -> [String] {
        fields.map { "\($0.name): \($0.inertValue(limit: limit))" }
    }

    /// ntfy responds with the message that it has published.
    static func outcome(_ head: HTTPResponseHead, _ body: [UInt8]) -> SinkOutcome {
        let text = String(decoding: body, as: UTF8.self)
        guard (200..<300).contains(head.status) else {
            let isQuota = text.contains(#""code":42908"#)
            return SinkOutcome(
                chat: head, detail: isQuota ? ": ntfy's daily message quota is used up" : "")
        }
        return text.contains(#""event":"message""#)
            ? .taken : .paused("HTTP \(head.status) without ntfy's receipt")
    }
}
