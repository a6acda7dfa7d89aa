import Bytes
import Crypto
import Diagnosis
import JSON
import Records

/// A message about Daybook's own problems as mail, chat entries or JSON.
struct FindingNoticeText {
    /// Bytes of one field of an explanation. The rest of `ChatEntry.valueBytes` is room for escapes.
    private static let partBytes: Int = 230
    /// The same below a list at ntfy.
    private static let listedPartBytes: Int = 135
    /// Bytes of a problem beyond which its reason leaves the title.
    private static let titleBytes: Int = 100

    private let items: [FindingNotice.Item]
    private let statusURL: String?
    private let hostOffset: @Sendable (Int64) -> Int

    /// `console`: where the web console is.
    init(_ notice: FindingNotice, _ context: NoticeContext = NoticeContext(), console: String?) {
        (items, hostOffset) = (notice.items, context.hostOffset)
        statusURL = console.map { "\($0)#/cluster" }
    }

    var subject: String { subject(isWhole: false) }

    private func subject(isWhole: Bool) -> String {
        Self.title(items[0], isWhole: isWhole)
            + (items.count > 1 ? " (and \(items.count - 1) more)" : "")
    }

    /// `isWhole`: with a long reason too, for programs.
    private static func title(_ item: FindingNotice.Item, isWhole: Bool = false) -> String {
        // Refusals also stop if the program has given up.
        let isOfRefusals = item.finding.key.kind == FindingKind.eventsRefused.rawValue
        let end = isClearedByRestart(item) || isOfRefusals ? "no longer seen" : "resolved"
        return (item.endedAt == nil ? "Daybook: " : "Daybook, \(end): ")
            + (isWhole ? item.finding.problem : split(item.finding.problem).title)
    }

    private static func split(_ problem: String) -> (title: String, reason: String?) {
        let text = problem.hasPrefix("Daybook ") ? "The server" + problem.dropFirst(7) : problem
        guard text.utf8.count > titleBytes, let colon = text.firstRange(of: ": ") else {
            return (text, nil)
        }
        return (text[..<colon.lowerBound] + ".", String(text[colon.upperBound...]))
    }

    private static func isClearedByRestart(_ item: FindingNotice.Item) -> Bool {
        FindingKind(rawValue: item.finding.key.kind)?.isClearedByRestart ?? false
    }

    /// The remedy or the end comes first, because ntfy lists only one field of each problem.
    private func fields(
        _ item: FindingNotice.Item, commandBytes: Int = .max, split: (String) -> [String] = { [$0] }
    ) -> [ChatEntry.Field] {
        let finding = item.finding
        let since = ChatEntry.Field(name: "Began", value: text(finding.since))
        let place = finding.host.isEmpty ? "" : " on \(finding.host)"
        if let end = item.endedAt {
            let check = ChatEntry.Field(
                name: "Check",
                value:
                    "A stop or restart can hide this. If in doubt, run\(place): \(finding.command)",
                hasCommand: true)
            return [.init(name: "Ended", value: text(end)), since]
                + (Self.isClearedByRestart(item) && !finding.command.isEmpty ? [check] : [])
        }
        let parts = split(finding.meaning).enumerated().map { offset, part in
            ChatEntry.Field(name: offset == 0 ? "Details" : "Also", value: part)
        }
        let run = "Run\(place): \(finding.command)"
        let step = ChatEntry.Field(
            name: "Next step",
            value: run.utf8.count > commandBytes
                ? "The command is too long for this message. `daybook doctor` prints it." : run,
            hasCommand: true)
        let reason = Self.split(finding.problem).reason.map {
            [ChatEntry.Field(name: "Reason", value: $0)]
        }
        return (finding.command.isEmpty ? [] : [step]) + (reason ?? []) + parts + [since]
    }

    private func text(_ time: Timestamp) -> String {
        RFC3339.text(time, secondsAhead: hostOffset(time.microseconds))
    }

    var mailBody: String {
        let paragraphs: [[String]] = items.map { item in
            [Self.title(item)] + fields(item).map { "  \($0.name): \($0.value)" }
        }
        let link: [[String]] = statusURL.map { [["Open the status: \($0)"]] } ?? []
        return (paragraphs + link).map { $0.map { MailText.oneLine($0) + "\n" }.joined() }
            .joined(separator: "\n")
    }

    // MARK: Chat

    func chatEntries(for kind: Sink.Kind) -> [ChatEntry] {
        let link = statusURL.map { ChatEntry.Link(label: "Open the status", url: $0) }
        let entries = items.map { item in
            var entry = ChatEntry(
                title: Self.title(item),
                fields: fields(
                    item, commandBytes: ChatEntry.valueBytes,
                    split: { Self.parts(of: $0, bytes: Self.partBytes) }),
                links: [link]
            )
            entry.tone = item.endedAt == nil ? .problem : .recovery
            return entry
        }
        guard entries.count > 1 else { return entries }
        // ntfy shows the heading's fields below its list, so they explain the first problem.
        let rest = fields(items[0]) { Self.parts(of: $0, bytes: Self.listedPartBytes) }
        var heading = ChatEntry(
            title: subject, fields: kind == .ntfy ? Array(rest.dropFirst()) : [], links: [link])
        (heading.isHeading, heading.tone) = (true, entries[0].tone)
        return [heading] + entries
    }

    /// Splits an explanation between sentences if it can, because a field would cut off the advice at its end.
    private static func parts(of text: String, bytes: Int) -> [String] {
        var parts: [String] = []
        let pieces = text.replacing(". ", with: ".\n").split(separator: "\n").flatMap {
            $0.utf8.count < bytes ? [$0] : $0.split(separator: " ")
        }
        for word in pieces {
            if let last = parts.last, last.utf8.count + word.utf8.count < bytes {
                parts[parts.count - 1] += " \(word)"
            } else {
                parts.append(String(word))
            }
        }
        return Array(parts.prefix(6))
    }

    // MARK: JSON

    /// A problem's number, which gateways agree on without the log. It is above those of incidents,
    /// and exact in JavaScript.
    static func id(of key: LastingFinding.Key) -> UInt64 {
        var bytes: [UInt8] = []
        key.append(to: &bytes)
        let digest: [UInt8] = SHA256().hash(bytes)
        let hash: UInt64 = digest.span.littleEndian(at: 0)
        return hash >> 12 | 1 << 52
    }

    /// The members and words are those of `NoticeJSON`, so that its receivers can parse this too.
    func object(id: String, cluster: Identifier) -> [UInt8] {
        JSONObject([
            "id": id, "subject": subject(isWhole: true), "incidents": items.map(Self.json),
            "further_open": 0, "further_closed": 0, "daybook_log": "\(cluster)", "url": statusURL,
        ]).jsonBytes
    }

    private static func json(_ item: FindingNotice.Item) -> JSONObject {
        let finding = item.finding
        let news = item.endedAt == nil ? "opened" : item.wasTold ? "closed" : "opened-and-closed"
        let isOpen = item.endedAt == nil
        return [
            "news": news, "monitor": "", "subject": title(item, isWhole: true),
            "id": id(of: finding.key), "problem": ScriptProblem.failing.slug,
            "state": isOpen ? "open" : "closed", "opened_at": finding.since,
            "closed_at": item.endedAt, "ending": isOpen ? nil : IncidentEnding.recovered.slug,
            "run_missing": "unread", "finding": finding.key.kind, "node": UInt64(finding.key.node),
            "meaning": finding.meaning, "host": finding.host.isEmpty ? nil : finding.host,
            "command": finding.command,
        ]
    }
}
