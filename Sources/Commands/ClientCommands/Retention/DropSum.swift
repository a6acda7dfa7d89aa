import Bytes
import CommandLine
import JSON

/// The sequences and holds that the pages of a `drop-damaged` preview name.
struct DropSum {
    private var count: UInt64 = 0
    private var ranges: [(text: String, json: String)] = []
    private var heldIDs: Set<String> = []
    private var caseHolds: Set<String> = []
    /// Affected holds that the response counts without naming them.
    private var unnamedCount: UInt64 = 0

    mutating func add(_ page: JSONAnswer) {
        let root = page.document.root
        count = count.saturatingAdd(UInt64(page.text("events_dropped", root)) ?? 0)
        ranges += page.elements("dropped_sequences", root).map {
            (text: "\(page.text("first", $0))-\(page.text("last", $0))", json: page.raw($0))
        }
        let named = page.texts("held_unique_ids", root)
        let held = UInt64(page.text("holds_affected", root)) ?? 0
        unnamedCount = unnamedCount.saturatingAdd(held - min(held, UInt64(named.count)))
        heldIDs.formUnion(named)
        caseHolds.formUnion(page.texts("case_holds", root))
    }

    var text: String {
        guard count > 0 else { return "" }
        var lines = [
            "sequences that would be dropped: \(ranges.map(\.text).joined(separator: ", "))"
        ]
        lines += heldIDs.sorted().map { "under a legal hold, and would lose revisions: \($0)" }
        if unnamedCount > 0 { lines.append("affected legal holds not named here: \(unnamedCount)") }
        lines += caseHolds.sorted().map { "case hold that may cover the unreadable events: \($0)" }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }

    var json: JSONObject {
        guard count > 0 else { return [:] }
        return [
            "events_dropped": count, "dropped_sequences": ranges.map { RawJSON($0.json) },
            "holds_affected": unnamedCount.saturatingAdd(UInt64(heldIDs.count)),
            "held_unique_ids": heldIDs.sorted(), "case_holds": caseHolds.sorted(),
        ]
    }
}
