import Bytes
import CommandLine
import HTTPWire
import JSON

/// The occurrences of a text in the cluster's own records: those that `daybook erase` erases, and
/// those that remain.
struct ErasedQuotes {
    /// Records that are named one by one among those that stay.
    private static let namedLimit: Int = 5

    /// The erasable records, as JSON objects and as lines for people.
    private var records: [(json: String, line: String)] = []
    /// The records and holders so far, which the search for another text may find again.
    private var listed: Set<String> = []
    private var erasedCount: UInt64 = 0
    /// The sequences of the records on each result page from which anything was erased.
    private(set) var erasedSequences: [UInt64] = []
    private var notificationCount: UInt64 = 0
    /// The places that still contain the text, as JSON objects.
    private var remaining: [String] = []
    /// The same for people; records by their action.
    private var notes: [String] = []
    private var keptRecords: [String: [String]] = [:]
    /// Records that quote only a part of a query.
    private var sparedRecords: [String: [String]] = [:]
    /// Why the records were not searched.
    private var unchecked: String?
    /// An entry at or after the last erasure; 0 if there was none.
    private(set) var logIndex: UInt64 = 0

    /// Whether the text is known or suspected to be somewhere after an erasure.
    var isIncomplete: Bool { unchecked != nil || !remaining.isEmpty }
    var isEmpty: Bool { records.isEmpty && notificationCount == 0 }

    /// The number of records, notifications and settings that have `text`. It erases nothing.
    static func count(of text: String, as parameter: StaticString, _ client: HTTPClient) throws
        -> Int
    {
        var quotes = ErasedQuotes()
        try quotes.search(for: text, as: parameter, reason: nil, retries: false, client)
        return quotes.listed.count + Int(clamping: quotes.notificationCount)
    }

    /// Searches for `text`, and with a `reason` erases what can be erased. `parameter` is
    /// `search.term` or `q`.
    mutating func search(
        for text: String, as parameter: StaticString, reason: String?, retries: Bool,
        _ client: HTTPClient
    ) throws {
        var from: UInt64? = 0
        while let start = from {
            let page: JSONAnswer
            do throws(CommandFailure) {
                let request: HTTPRequest = Self.request(parameter, text, reason, start)
                page = try ErasureRun.send(request, retries: retries, client)
            } catch {
                // The user may lack the permission.
                guard error.code == .refused else { throw error }
                unchecked = "\(error)"
                return
            }
            take(page, isErasing: reason != nil)
            from = UInt64(page.text("next", page.document.root))
            guard from.map({ $0 > start }) ?? true else {
                throw CommandFailure(
                    .notReady,
                    "the search of the administrative records makes no progress: try again")
            }
        }
    }

    private static func request(
        _ parameter: StaticString, _ text: String, _ reason: String?, _ from: UInt64
    ) -> HTTPRequest {
        let body: JSONObject = [
            "\(parameter)": text, "reason": reason, "dry_run": reason == nil, "from": from,
        ]
        return IdempotentRequest.post("/v1/erasures/records", body)
    }

    private mutating func take(_ page: JSONAnswer, isErasing: Bool) {
        let root: Int = page.document.root
        func number(_ name: StaticString) -> UInt64 { UInt64(page.text(name, root)) ?? 0 }
        let found: [Int] = page.elements("records", root)
        let unlisted: [Int] = found.filter { listed.insert(page.raw($0)).inserted }
        records += unlisted.map { record in
            let line: String =
                "record \(page.text("sequence", record)): \(page.text("action", record)) "
                + "by \(page.text("written_by", record)) at \(page.text("recorded_at", record))"
            return (page.raw(record), line)
        }
        erasedCount = erasedCount.saturatingAdd(number("erased"))
        if number("erased") > 0 {
            erasedSequences += found.compactMap { UInt64(page.text("sequence", $0)) }
        }
        notificationCount = notificationCount.saturatingAdd(number("notifications"))
        logIndex = max(logIndex, number("log_index"))
        if isErasing, number("erased") < found.count {
            let count: UInt64 = UInt64(found.count) - number("erased")
            remaining.append(JSONObject(["kind": "held-records", "count": count]).jsonText)
            notes.append("\(Counted.text(count, "record")) about events under a legal hold")
        }
        for holder in page.elements("remaining", root) { take(holder, of: page) }
    }

    private mutating func take(_ holder: Int, of page: JSONAnswer) {
        guard listed.insert(page.raw(holder)).inserted else { return }
        remaining.append(page.raw(holder))
        let name: String = page.text("name", holder)
        switch page.text("kind", holder) {
        case "record" where page.isTrue("spared", holder):
            sparedRecords[name, default: []].append(page.text("sequence", holder))
        case "record": keptRecords[name, default: []].append(page.text("sequence", holder))
        case "sink": notes.append("the sink \(name): delete or update it, then repeat this command")
        case "monitor" where page.member("quiet_time", holder) != nil:
            notes.append(
                "a maintenance window of the monitor \(name): run `daybook monitor unmute \(name) --id "
                    + "\(page.text("quiet_time", holder))`, then repeat this command")
        case "monitor":
            notes.append("the monitor \(name): delete or update it, then repeat this command")
        case "subscription":
            let owner: String =
                page.member("application", holder).map { _ in
                    " of \(page.text("application", holder))"
                } ?? ""
            notes.append("the subscription \(name)\(owner): delete it, then repeat this command")
        case "alert-rules": notes.append("the alert rules: change them, then repeat this command")
        case "role":
            notes.append(
                "the name of the role \(page.text("application", holder))/\(name), "
                    + "which cannot be erased")
        case "user": notes.append("the user \(name), until `daybook user delete \(name)`")
        case let kind: notes.append("\(kind) \(name)")
        }
    }

    /// Counts what was found as staying, for a command that erases no records.
    mutating func keep(because cause: String) {
        guard !isEmpty else { return }
        let count: UInt64 = UInt64(records.count).saturatingAdd(notificationCount)
        remaining.append(JSONObject(["kind": "spared-records", "count": count]).jsonText)
        notes.append("\(counts(UInt64(records.count))): \(cause)")
        (records, notificationCount) = ([], 0)
    }

    // MARK: Output

    private func counts(_ recordCount: UInt64) -> String {
        let hosts: String = Counted.text(notificationCount, "notification")
        return Counted.text(recordCount, "administrative record")
            + (notificationCount > 0 ? " and \(hosts)" : "")
    }

    /// The lines of a dry run about what would be erased.
    var preview: String {
        guard !isEmpty else { return "" }
        return records.map { Printable.text($0.line) + "\n" }.joined()
            + "\(counts(UInt64(records.count))) with the text would be erased too\n"
    }

    /// The line of a run about what it erased.
    var result: String {
        erasedCount > 0 || notificationCount > 0
            ? "erased \(counts(erasedCount)) with the text\n" : ""
    }

    /// A line for everything that keeps the text.
    var warnings: String {
        var lines: [String] = notes.map { "the text stays in \($0)" }
        lines += Self.lines(about: keptRecords, ending: "which cannot be erased")
        lines += Self.lines(
            about: sparedRecords,
            ending: "with only a part of the query: `erase --search` with that part erases them")
        if let unchecked {
            lines.append("the text may stay in the cluster's own records: \(unchecked)")
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }

    private static func lines(about records: [String: [String]], ending: String) -> [String] {
        records.sorted { $0.key < $1.key }.map { (action, sequences) -> String in
            let more: String = sequences.count > namedLimit ? ", ..." : ""
            return "the text stays in \(Counted.text(sequences.count, "record")) of \(action) "
                + "(\(sequences.prefix(namedLimit).joined(separator: ", "))\(more)), \(ending)"
        }
    }

    var json: JSONObject {
        let isChecked = unchecked == nil
        return [
            "records_checked": isChecked, "records_erasable": isChecked,
            "records": records.map { RawJSON($0.json) }, "records_erased": erasedCount,
            "notifications": notificationCount, "remaining": remaining.map { RawJSON($0) },
        ]
    }
}
