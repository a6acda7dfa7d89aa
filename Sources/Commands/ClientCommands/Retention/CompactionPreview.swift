import Bytes
import CommandLine
import Diagnosis
import HTTPWire
import JSON
import Linux
import Records

/// Estimates what a compaction would remove, for `compact --dry-run` and the preview of
/// `retention set`.
enum CompactionPreview {
    static func fetch(policy: String, _ client: HTTPClient) throws -> EstimateSum {
        try fetch("/v1/compactions", client, members: ["policy": policy, "dry_run": true])
    }

    /// Requests one page after the other. `members` are the parameters except `from`.
    static func fetch(_ target: String, _ client: HTTPClient, members: JSONObject) throws
        -> EstimateSum
    {
        var total = EstimateSum()
        var next: String? = "0"
        var pages = PageWatch()
        while let offset = next {
            var body = members
            body.add("from", UInt64(offset) ?? 0)
            let response = try JSONAnswer(
                try client.answer(to: IdempotentRequest.post(target, body)))
            try total.add(response)
            let following: String = response.text("next", response.document.root)
            next = following == "-" ? nil : following
            try pages.advance(to: next)
        }
        return total
    }

    /// The totals of a preview, and the reason if nothing would go or the data would grow.
    static func summary(_ sum: EstimateSum, policy: String, _ client: HTTPClient) -> String {
        guard let order = CompactionOrder(byHand: policy),
            let status = try? ClusterView(asking: client)
        else { return sum.summary(policy: policy, CompactionAdvice()) }
        return sum.summary(policy: policy, CompactionAdvice(for: order.policy, status))
            + EffectText.lines([sum.backupNote(status) ?? ""])
    }

    /// Writes to standard error what the figures do not show.
    static func warn(policy: String, after preview: EstimateSum, _ client: HTTPClient) {
        let target =
            "/v1/compactions/warnings?counted=true&policy=\(PercentEncoding.encode(policy))"
        var warnings: [String]
        do throws(CommandFailure) {
            let response = try JSONAnswer(try client.answer(to: HTTPRequest(target: target)))
            let root = response.document.root
            for note in response.texts("notes", root) { Warnings.print("note: \(note)") }
            warnings = response.texts("warnings", root) + response.texts("lagging_readers", root)
        } catch {
            warnings = ["the server's warnings about this policy could not be read: \(error)"]
        }
        StandardStream.error.write(
            EffectText.lines((warnings + preview.lossWarnings).map { "warning: \($0)" }))
    }
}

/// The totals over all pages of a compaction estimate.
struct EstimateSum {
    /// A terminal gets no table of more segments.
    private static let shownRows: Int = 20

    private var rows: [RawJSON] = []
    private(set) var drop: DropSum = .init()
    private(set) var kept: UInt64 = 0
    private(set) var gone: UInt64 = 0
    /// The revisions among `gone` that expire.
    private(set) var expired: UInt64 = 0
    private(set) var effect: CompactionEffectView = .init()
    /// The readers that would lose something; nil unless every page has counted them.
    private(set) var readers: [ReaderLossView]? = []
    /// The readers for which revisions would be spared.
    private var waitsFor: [ReaderLossView] = []
    /// The open incidents that would lose their runs.
    private var incidents: UInt64 = 0
    private(set) var before: UInt64 = 0
    private(set) var after: UInt64 = 0
    /// The part of `after` in segments that change.
    private var rewritten: UInt64 = 0
    private var table = Table([
        ("SEGMENT", .right), ("GENERATION", .right), ("STAY", .right), ("GO", .right),
        ("BYTES", .right),
    ])

    init() {}

    mutating func add(_ answer: JSONAnswer) throws(CommandFailure) {
        drop.add(answer)
        incidents = incidents.saturatingAdd(
            UInt64(answer.text("incidents_affected", answer.document.root)) ?? 0)
        let page: (StaticString) -> [ReaderLossView]? = { name in
            answer.member(name, answer.document.root).flatMap { .read($0, in: answer) }
        }
        readers = readers.flatMap { earlier in page("readers").map { Self.sum(earlier + $0) } }
        waitsFor = Self.sum(waitsFor + (page("waits_for") ?? []))
        guard let node = answer.member("effect", answer.document.root),
            let change = CompactionEffectView.read(node, in: answer)
        else {
            throw CommandFailure(
                .refused,
                "the preview lacks its effect: the server runs an older release; upgrade it")
        }
        effect.add(change)
        for segment in answer.elements("segments", answer.document.root) {
            let number = { UInt64(answer.text($0, segment)) ?? 0 }
            rows.append(RawJSON(answer.raw(segment)))
            let goes = number("events_compacted").saturatingAdd(number("events_erased"))
                .saturatingAdd(number("events_expired"))
            kept = kept.saturatingAdd(number("events_kept"))
            gone = gone.saturatingAdd(goes)
            expired = expired.saturatingAdd(number("events_expired"))
            before = before.saturatingAdd(number("bytes_before"))
            after = after.saturatingAdd(number("bytes_after"))
            if goes > 0 { rewritten = rewritten.saturatingAdd(number("bytes_after")) }
            table.append([
                answer.text("first_index", segment), answer.text("generation", segment),
                answer.text("events_kept", segment), "\(goes)",
                answer.text("bytes_before", segment),
            ])
        }
    }

    /// One element for each reader.
    private static func sum(_ pages: [ReaderLossView]) -> [ReaderLossView] {
        Dictionary(grouping: pages, by: \.title).sorted { $0.key < $1.key }.map { _, parts in
            var sum = parts[0]
            sum.revisions = parts.reduce(0) { $0.saturatingAdd($1.revisions) }
            sum.isExact = parts.allSatisfy(\.isExact)
            return sum
        }
    }

    var lossWarnings: [String] {
        guard incidents > 0 else { return readerWarnings }
        return readerWarnings + [
            "\(Counted.text(incidents, "open incident would lose its run", "open incidents would lose their runs")). "
                + "An incident without runs can end although its job has not recovered: see `daybook incidents`"
        ]
    }

    private var readerWarnings: [String] {
        (readers ?? []).map { reader in
            "\(reader.title): it \(reader.isExact ? "will miss" : "may miss up to") "
                + "\(Counted.text(reader.revisions, "unread revision")) that this compaction removes"
        }
    }

    var details: String {
        (StandardStream.output.isTerminal && rows.count > Self.shownRows ? "" : table.text())
            + drop.text
    }

    func backupNote(_ status: ClusterView) -> String? {
        status.leaderDisk?.backupNote(
            rewritten: rewritten, freed: min(effect.dataBytes, 0).magnitude)
    }

    /// The change of the rewritten segments alone.
    var segmentChange: Int64 { Int64(clamping: after) - Int64(clamping: before) }

    /// nil if nothing would be removed.
    var freed: FreedBytes? {
        gone == 0 ? nil : FreedBytes(segments: -segmentChange, expired: expired, effect)
    }

    func summary(policy: String, _ advice: CompactionAdvice) -> String {
        let counts =
            "\(Counted.text(rows.count, "segment")): \(Counted.text(gone, "revision")) would go"
            + "\(EffectText.wholeEvents(effect, policy: policy)), "
            + "and \(kept) would stay, counting Daybook's own records; nothing was changed\n"
        return counts + EffectText.lines(gone == 0 ? [advice.ifNothingGoes] : [])
            + EffectText.directory(effect, freed: freed, isPreview: true, advice)
            + EffectText.lines(EffectText.waits("would wait", for: waitsFor))
    }

    func json(_ policy: String) -> String {
        var object: JSONObject = [
            "dry_run": true, "policy": policy, "segments": rows, "events_kept": kept,
            "events_gone": gone, "bytes_before": before, "bytes_after": after,
        ]
        object += drop.json
        object += [
            "effect": effect, "readers": readers,
            "waits_for": waitsFor.isEmpty ? nil : waitsFor,
            "incidents_affected": incidents > 0 ? incidents : nil,
        ]
        return object.jsonText + "\n"
    }
}
