import Bytes
import CommandLine
import Diagnosis
import JSON
import Linux
import Records

/// The space that each policy would free, for `daybook status --space`: one dry run for each.
struct PolicySavings {
    private static let defaultDays: String = "90"

    private var rows: [(policy: String, sum: EstimateSum)] = []
    /// Explanations of the rows, each once.
    private var advice: [String] = []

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
        for policy in ["latest", "newer-than:\(days)", "expire:\(days)"] {
            let sum = try CompactionPreview.fetch(policy: policy, client)
            rows.append((policy, sum))
            let sentences = CompactionAdvice(for: try CompactCommand.parse(policy: policy), status)
            let known = advice
            advice += EffectText.advice(sum.freed, sentences).filter { !known.contains($0) }
            if let note = sum.backupNote(status) { advice.append("\(policy): \(note)") }
        }
        // The dry runs may have been the first to find the damage.
        let latest = (try? ClusterView(asking: client)) ?? status
        if let damage = CompactionObstacles(status: latest).damageWarning {
            StandardStream.error.write(
                "warning: the estimates leave out what cannot be read: \(Printable.text(damage))\n")
        }
    }

    var text: String {
        var table = Table([
            ("POLICY", .left), ("REVISIONS", .right), ("EVENTS", .right),
            ("SEGMENTS", .right),
            ("ALL DATA", .left),
        ])
        for (policy, sum) in rows {
            let effect = sum.effect
            table.append([
                policy, "\(sum.gone)", "\(effect.wholeEvents)",
                EffectText.signed(effect.segmentBytes),
                "\(effect.dataBytes > 0 ? "grows" : "shrinks") by about \(EffectText.size(effect.dataBytes))",
            ])
        }
        return "\nwhat each policy would remove on a node; nothing was changed\n" + table.text()
            + EffectText.lines(advice)
    }

    /// The JSON object `status` with the further member `policies`.
    func json(appendedTo status: [UInt8]) -> [UInt8] {
        let policies = rows.map { policy, sum -> JSONObject in
            let derived: UInt64 = min(sum.effect.derivedBytes, 0).magnitude
            return [
                "policy": policy, "events_gone": sum.gone,
                "segment_bytes_freed": -sum.segmentChange, "index_and_tree_bytes_freed": derived,
                "effect": sum.effect,
            ]
        }
        let members = status.prefix(status.lastIndex(of: UInt8(ascii: "}")) ?? 0)
        return Array(members) + ",\"policies\":\(policies.jsonText)}\n".utf8
    }
}
