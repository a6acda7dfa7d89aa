package import Records

/// Conditions in `GET /v1/cluster` that make a compaction differ from its dry run or its schedule.
package struct CompactionObstacles {
    /// A node takes no part in a run by age if its clock is further from the log's time.
    private static let clockToleranceMilliseconds: UInt64 = 300_000
    private static let priceOfExpiry: String =
        "if you import or send a deleted event again, it is recorded as new"
    private static let priceOfDropping: String =
        "dropped events are gone for good, held ones too, and readers see them as expired. If a "
        + "backup has the damaged segment, `daybook repair` brings it back instead"
    private static let logAheadText: String =
        "the log's time is more than 5 minutes ahead of the clock, so no compaction by age "
        + "completes until the clock has reached it"

    private let status: ClusterView

    package init(status: ClusterView) { self.status = status }

    /// Whether clocks that are behind the log's time leave a run by age without a majority.
    private var isLogAhead: Bool {
        let voters = status.nodes.filter { $0.isVoter != false }
        let reachable = voters.filter(\.isReachable)
        let behind = reachable.count {
            $0.logAheadMilliseconds ?? 0 > Self.clockToleranceMilliseconds
        }
        return behind > 0 && reachable.count - behind <= voters.count / 2
    }

    /// A warning that damage blocks compactions and erasures; nil if a reachable node can repair
    /// it.
    package var damageWarning: String? {
        guard !status.lostEntries.isEmpty else { return nil }
        let silent = status.nodes.filter { !$0.isReachable }.map(\.id)
        let runs =
            silent.isEmpty
            ? "compactions skip damaged segments"
            : "compactions wait at damaged segments for \(LinkText.nodes(silent))"
        return "\(runs), and an erasure in one would keep all erasures from finishing "
            + "(entries \(status.lostEntries)); run `daybook doctor`"
    }

    /// A sentence for each node that lacks room.
    package var roomNeeds: [String] {
        status.nodes.filter { $0.storage.shortage != nil }.compactMap { node in
            RoomAdvice.need(of: node).map { "node \(node.id) \($0)" }
        }
    }

    /// Whether the schedule's runs fail because the log's time is ahead of the clocks.
    package var isRetentionPaused: Bool {
        guard let policy = status.retention?.schedule.rule.policy else { return false }
        let order = CompactionOrder(policy, sealsFirst: false)
        return order?.hasPeriod == true && isLogAhead
    }

    /// Why events stay longer than the schedule says, as far as clocks are the cause.
    var scheduleWarnings: [String] {
        guard let schedule = status.retention?.schedule else { return [] }
        let paused = isRetentionPaused ? "retention is paused: \(Self.logAheadText)" : nil
        return [Self.heldBack(schedule, advises: paused == nil), paused].compactMap(\.self)
    }

    package static func heldBack(_ schedule: RetentionView.Schedule, advises: Bool) -> String? {
        guard schedule.isHeldBack else { return nil }
        let command =
            schedule.source == "setting"
            ? "retention set --confirm" : "compact --policy \(schedule.rule.policy ?? "-")"
        return
            "retention is held back at \(schedule.timeBound.map(RFC3339.text) ?? "-"), as after a "
            + "clock jump or a downtime"
            + (advises ? "; if the clock is right, catch up: daybook \(command)" : "")
    }

    /// Why the figures of a dry run may not be those of its run.
    package func dryRunWarnings(for order: CompactionOrder) -> [String] {
        let policy = order.policy
        var warnings = policy == .expire ? [Self.priceOfExpiry] : []
        warnings +=
            policy == .dropDamaged ? [Self.priceOfDropping] : damageWarning.map { [$0] } ?? []
        if order.hasPeriod, isLogAhead {
            warnings.append(
                "a compaction would fail now and remove nothing: \(Self.logAheadText); "
                    + "this dry run counts ages from the log's time")
        }
        return warnings
    }
}
