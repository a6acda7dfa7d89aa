import Bytes
import Diagnosis
import JSON
import Records

/// What each policy would free, for `daybook status --space`: one dry run for each.
struct PolicySavings {
    private struct Row {
        let policy: String
        let events: UInt64
        /// Negative if the segments would grow, as compressed ones can.
        let segmentBytes: Int64
        let indexAndTreeBytes: UInt64
    }

    private static let defaultDays: String = "90"
    /// An index row and a leaf hash (segment-format.md).
    private static let bytesPerEvent: UInt64 = 94

    private var rows: [Row] = []

    /// Validates `--days`.
    static func days(_ arguments: Arguments) throws(UsageError) -> String? {
        guard let days = arguments.value("days") else { return nil }
        guard arguments.isSet("space") else { throw UsageError("--days needs --space") }
        guard CompactionOrder("expire:\(days)", sealsFirst: false) != nil else {
            throw UsageError("--days must be a number from 1 to 36500, not \"\(days)\"")
        }
        return days
    }

    /// Without `days` it takes those of the retention schedule, if that has any.
    init(days: String?, _ status: ClusterView, _ client: HTTPClient) throws {
        let schedule = status.retention?.schedule.rule.policy ?? ""
        let scheduled: Substring? = schedule.split(separator: ":").dropFirst().first
        let days: String = days ?? scheduled.map { String($0) } ?? Self.defaultDays
        var policies: [String] = ["latest", "newer-than:\(days)"]
        if status.hasRules(.v4) { policies.append("expire:\(days)") }
        let leader = status.node(status.leader)?.storage
        let limit = leader?.space.map { $0.indexBytes.saturatingAdd($0.treeBytes) } ?? .max
        for policy in policies {
            let sum: EstimateSum = try CompactionPreview.fetch(policy: policy, client)
            let expired: UInt64 = min(sum.expired, limit / Self.bytesPerEvent)
            let freed: Int64 = Int64(clamping: sum.before) - Int64(clamping: sum.after)
            let columns: UInt64 = leader.flatMap { Self.columnBytes(freed, of: $0) } ?? 0
            rows.append(
                Row(
                    policy: policy, events: sum.gone, segmentBytes: freed,
                    indexAndTreeBytes: min(
                        columns.saturatingAdd(expired * Self.bytesPerEvent), limit)))
        }
    }

    /// What column files lose if the segments lose `freed` bytes: about the same share.
    private static func columnBytes(_ freed: Int64, of node: StorageView) -> UInt64? {
        let log = node.logBytes
        guard freed > 0, log > 0, let bytes = node.columns?.bytes else { return nil }
        return UInt64(UInt128(bytes) * UInt128(min(UInt64(freed), log)) / UInt128(log))
    }

    var text: String {
        var table = Table([
            ("POLICY", .left), ("EVENTS", .right), ("SEGMENTS", .right), ("INDEX AND TREE", .right),
        ])
        for row in rows {
            let size: String = ByteText.text(Int(clamping: row.segmentBytes.magnitude))
            let derived: String = ByteText.text(Int(clamping: row.indexAndTreeBytes))
            table.append([
                row.policy, "\(row.events)", row.segmentBytes < 0 ? "adds \(size)" : size,
                row.indexAndTreeBytes > 0 ? "about \(derived)" : derived,
            ])
        }
        return "\nwhat each policy would free on a node; nothing was changed\n" + table.text()
    }

    /// The JSON object `status` with the further member `policies`.
    func json(appendedTo status: [UInt8]) -> [UInt8] {
        var output: [UInt8] = Array(status.prefix(status.lastIndex(of: UInt8(ascii: "}")) ?? 0))
        output += ",\"policies\":".utf8
        var array = JSONArrayWriter(to: &output)
        for row in rows {
            array.element(to: &output)
            var object = JSONObjectWriter(to: &output)
            object.member("policy", row.policy, to: &output)
            object.member("events_gone", row.events, to: &output)
            object.member("segment_bytes_freed", row.segmentBytes, to: &output)
            object.member("index_and_tree_bytes_freed", row.indexAndTreeBytes, to: &output)
            object.close(to: &output)
        }
        array.close(to: &output)
        return output + "}\n".utf8
    }
}
