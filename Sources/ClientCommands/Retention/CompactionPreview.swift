import Bytes
import Diagnosis
import HTTPWire
import JSON
import Linux
import Records

/// What a compaction would remove, for `compact --dry-run` and the preview of `retention set`.
enum CompactionPreview {
    static func fetch(policy: String, _ client: HTTPClient) throws -> EstimateSum {
        try fetch("/v1/compactions", client) { object, body in
            object.member("policy", policy, to: &body)
            object.member("dry_run", true, to: &body)
        }
    }

    /// Requests one page after the other. `members` writes the parameters except `from`.
    static func fetch(
        _ target: String, _ client: HTTPClient,
        members: (inout JSONObjectWriter, inout [UInt8]) -> Void
    ) throws -> EstimateSum {
        var total = EstimateSum()
        var next: String? = "0"
        var pages = PageWatch()
        while let offset = next {
            var body: [UInt8] = []
            var object = JSONObjectWriter(to: &body)
            members(&object, &body)
            object.member("from", UInt64(offset) ?? 0, to: &body)
            object.close(to: &body)
            let response = try JSONAnswer(
                try client.answer(to: IdempotentRequest.post(target, body)))
            total.add(response)
            let following: String = response.text("next", response.document.root)
            next = following == "-" ? nil : following
            try pages.advance(to: next)
        }
        return total
    }

    /// Writes to standard error what the figures do not show.
    static func warn(policy: String, isDryRun: Bool, _ client: HTTPClient) {
        let target = "/v1/compactions/warnings?policy=\(PercentEncoding.encode(policy))"
        var warnings: [String] = []
        do throws(CommandFailure) {
            let response = try JSONAnswer(try client.answer(to: HTTPRequest(target: target)))
            let root = response.document.root
            for note in response.texts("notes", root) where isDryRun {
                Warnings.print("note: \(note)")
            }
            warnings =
                (isDryRun ? response.texts("warnings", root) : [])
                + response.texts("lagging_readers", root)
        } catch {
            // An older gateway lacks the route.
            if isDryRun, let order = CompactionOrder(policy, sealsFirst: false),
                let status = try? ClusterView(asking: client)
            {
                warnings = CompactionObstacles(status: status).dryRunWarnings(for: order.policy)
            }
            warnings.append(
                "sinks and subscriptions could not be listed: any that lag will miss the unread events "
                    + "that this compaction removes")
        }
        for warning in warnings {
            StandardStream.error.write("warning: \(Printable.text(warning))\n")
        }
    }
}

/// What all pages of an estimate come to.
struct EstimateSum {
    private var rows: [String] = []
    private var drop: DropSum = .init()
    private(set) var kept: UInt64 = 0
    private(set) var gone: UInt64 = 0
    /// Those of `gone` that expire.
    private(set) var expired: UInt64 = 0
    private(set) var before: UInt64 = 0
    private(set) var after: UInt64 = 0
    private var table = Table([
        ("SEGMENT", .right), ("GENERATION", .right), ("STAY", .right), ("GO", .right),
        ("BYTES", .right), ("BYTES AFTER", .right),
    ])

    init() {}

    mutating func add(_ answer: JSONAnswer) {
        drop.add(answer)
        for segment in answer.elements("segments", answer.document.root) {
            let number = { UInt64(answer.text($0, segment)) ?? 0 }
            rows.append(answer.raw(segment))
            let goes = number("events_compacted").saturatingAdd(number("events_erased"))
                .saturatingAdd(number("events_expired"))
            kept = kept.saturatingAdd(number("events_kept"))
            gone = gone.saturatingAdd(goes)
            expired = expired.saturatingAdd(number("events_expired"))
            before = before.saturatingAdd(number("bytes_before"))
            after = after.saturatingAdd(number("bytes_after"))
            table.append([
                answer.text("first_index", segment), answer.text("generation", segment),
                answer.text("events_kept", segment), "\(goes)",
                answer.text("bytes_before", segment), answer.text("bytes_after", segment),
            ])
        }
    }

    var text: String { table.text() + drop.text + summary }

    var summary: String {
        "\(Counted.text(rows.count, "segment")): "
            + "\(Counted.text(gone, "event")) would go, "
            + "\(Counted.text(kept, "stays", "stay")), "
            + "\(before - min(after, before)) of \(before) bytes come back; "
            + "nothing was changed\n"
    }

    func json(_ policy: String) -> String {
        "{\"dry_run\":true,\"policy\":\"\(policy)\",\"segments\":[\(rows.joined(separator: ","))],"
            + "\"events_kept\":\(kept),\"events_gone\":\(gone),\"bytes_before\":\(before),"
            + "\"bytes_after\":\(after)\(drop.members)}\n"
    }
}
