import Bytes
import CommandLine
import JSON
import Records

/// The dry run of `daybook erase` for a terminal: what each event is, why it matches, and whether it is held.
struct ErasurePreviewText {
    /// Events that are described; each takes a recorded read. Of the others only the unique_id is shown.
    private static let describedLimit: Int = 50
    /// Characters on each side of a matching text.
    private static let contextWidth: Int = 24

    private let matched: MatchedEvents
    private let client: HTTPClient
    private let holds: HeldMatches
    private let held: Set<[UInt8]>

    init(_ matched: MatchedEvents, _ holds: HeldMatches, _ client: HTTPClient) {
        (self.matched, self.holds, self.client) = (matched, holds, client)
        held = Set(holds.ids.map { Array($0.utf8) })
    }

    /// `texts`: what was searched for.
    func text(_ found: ErasedQuotes, texts: [String]) -> String {
        var quotes: ErasedQuotes = found
        if !held.isEmpty { quotes.keep(because: "they are kept while a matching event is") }
        let count: Int = matched.ids.count
        var summary: String =
            (holds.areAllChecked ? "" : "up to ") + Counted.text(count - held.count, "event")
            + " would be erased, with all revisions"
        if !held.isEmpty {
            summary +=
                "; \(Counted.text(held.count, "event stays", "events stay")) under a legal hold"
        }
        summary += "; nothing was changed.\n"
        summary += holds.caveats(of: count)
        if count > held.count || !quotes.isEmpty {
            summary +=
                "To erase them: --at-most \(max(count, 1)) --reason TEXT"
                + (held.isEmpty ? "\n" : " (--at-most counts held events too)\n")
        }
        return (count == 0 ? "" : table(texts)) + quotes.preview + quotes.warnings + summary
    }

    private func table(_ texts: [String]) -> String {
        var table = Table([("STARTED", .left), ("SCRIPT", .left), ("UNIQUE ID", .left)])
        for (place, id) in matched.ids.enumerated() {
            let hold: [String] =
                held.contains(Array(id.utf8)) ? ["under a legal hold: would not be erased"] : []
            guard place < Self.describedLimit, let row = matchingRevision(of: id) else {
                table.append(["-", "-", id], remarks: hold)
                continue
            }
            let root: Int = row.document.root
            table.append(
                [
                    EventTimes.short(EventTimes.started(root, row)), row.text("script_name", root),
                    id,
                ],
                remarks: hold + Self.excerpts(of: texts, in: row))
        }
        return table.text(width: .max)
    }

    private func matchingRevision(of id: String) -> JSONAnswer? {
        guard let sequence = matched.sequences(of: id)?.max() else { return nil }
        var query = ReplayQuery()
        (query.from, query.until) = (sequence, sequence.saturatingAdd(1))
        guard let line = (try? client.answer(to: query.request))?.split(separator: 0x0A).first
        else { return nil }
        return try? JSONAnswer(Array(line))
    }

    /// For each text, its first occurrence in the event with what surrounds it.
    private static func excerpts(of texts: [String], in row: JSONAnswer) -> [String] {
        let root: Int = row.document.root
        let names: [StaticString] = ["script_name", "host_name", "file_name", "updated_in"]
        let values: [String] =
            row.elements("notes", root).map { NoteText.readable($0, row) }
            + names.compactMap { row.optionalText($0, root) }
        return texts.compactMap { text in
            values.lazy.compactMap { excerpt(of: text, in: $0) }.first.map { "matches: \($0)" }
        }
    }

    private static func excerpt(of text: String, in value: String) -> String? {
        let characters: [Character] = Array(value)
        let folded: [String] = characters.map { $0.lowercased() }
        let wanted: [String] = text.map { $0.lowercased() }
        guard !wanted.isEmpty, let range = folded.firstRange(of: wanted) else { return nil }
        let start: Int = max(range.lowerBound - contextWidth, 0)
        let end: Int = min(range.upperBound + contextWidth, characters.count)
        let words: [Substring] = String(characters[start..<end]).split(
            whereSeparator: \.isWhitespace)
        return (start > 0 ? "…" : "") + words.joined(separator: " ")
            + (end < characters.count ? "…" : "")
    }
}
