import Bytes
import CommandLine
import ExportFormat
import JSON
import Linux
import PeerWire

/// The unique_ids of events that match, each once, in the order of the log.
final class MatchedEvents {
    /// Ids that one `erase` accepts.
    static let limit = 1_000_000

    /// The gateway's warning that these are nearly all events.
    var caution: String?
    private(set) var ids: [String] = []
    private var sequences: [[UInt8]: [UInt64]] = [:]
    private var revisions: Int { sequences.values.reduce(0) { $0 + $1.count } }
    var insideWords: InsideWords?
    /// The reasons for which further events may have matched.
    var missing: MissingEvents = []

    func warnOfCompacted() {
        guard missing.contains(.compacted) else { return }
        Warnings.print(
            "warning: compacted revisions could not be searched. An event that matched only in such "
                + "a revision is not found, and stays: erase it by its unique_id, or by a text that it still has"
        )
    }

    /// The sequences of the event's matching revisions; nil if it has none.
    func sequences(of id: String) -> [UInt64]? { sequences[Array(id.utf8)] }

    func add(_ id: String, _ sequence: UInt64) {
        let key = Array(id.utf8)
        if sequences[key] == nil { ids.append(id) }
        sequences[key, default: []].append(sequence)
    }

    /// Keeps only the events that `others` has too.
    func narrow(to others: MatchedEvents) {
        let count = ids.count
        sequences = sequences.filter { others.sequences[$0.key] != nil }
        ids = ids.filter { sequences(of: $0) != nil }
        if ids.count < count { caution = nil }
    }

    func take(_ row: [UInt8]) {
        guard let answer = try? JSONAnswer(row) else { return }
        let root = answer.document.root
        // Skip the stubs of erased events, which have no text.
        guard let id = answer.optionalText("unique_id", root), !answer.isTrue("erased", root) else {
            return
        }
        add(id, UInt64(answer.text("sequence", root)) ?? 0)
    }

    /// Programs read this from a pipe.
    func text(_ quotes: ErasedQuotes) -> String {
        let advice: String = ". To erase them: --at-most \(max(ids.count, 1)) --reason TEXT\n"
        let counts: String =
            "\(Counted.text(ids.count, "unique_id")) with "
            + Counted.text(revisions, "revision that matches", "revisions that match")
        return ids.map { Printable.identifier($0) + "\n" }.joined() + quotes.preview
            + quotes.warnings
            + "\(counts); nothing was changed"
            + (ids.isEmpty && quotes.isEmpty ? "\n" : advice)
    }

    func json(_ quotes: ErasedQuotes, _ holds: HeldMatches, understood: String) -> [UInt8] {
        var object: JSONObject = ["dry_run": true, "understood": understood, "unique_ids": ids]
        object += holds.json
        object += ["caution": caution, "revisions": revisions]
        object += missing.json
        if let insideWords { object += insideWords.json }
        object += quotes.json
        return object.jsonLine
    }
}

/// Collects them from a replay.
struct MatchedRows: RowOutput {
    private let matched: MatchedEvents

    init(_ matched: MatchedEvents) { self.matched = matched }

    func expect(until: UInt64) {}

    func report(_ missing: MissingEvents) -> MissingEvents {
        matched.missing.formUnion(missing.subtracting(.expired))
        return []
    }

    func write(_ rows: [UInt8], _ range: Range<Int>) throws(SystemError) {
        for row in rows[range].split(separator: 0x0A) { matched.take(Array(row)) }
    }

    func finish() throws(SystemError) {}
}
