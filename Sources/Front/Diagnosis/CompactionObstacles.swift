package import JSON
package import Records

/// What `GET /v1/cluster` shows that makes a run differ from its dry run or its schedule.
package struct CompactionObstacles {
    /// A node takes no part in a run by age if its clock is further from the log's time.
    private static let clockToleranceMilliseconds: UInt64 = 300_000
    /// Older leaders leave the open segment out of a dry run.
    private static let wholePreviewProtocol: UInt64 = 6

    private static let priceOfExpiry: String =
        "if you import or send a deleted event again, it is recorded as new"
    private static let priceOfDropping: String =
        "dropped events are gone for good, held ones too, and readers see them as expired. If a "
        + "backup has the damaged segment, copy it from there instead"
    private static let logAheadText: String =
        "the log's time is more than 5 minutes ahead of the clock, so no compaction by age "
        + "completes until the clock has reached it"

    private let status: JSONAnswer

    package init(status: JSONAnswer) { self.status = status }

    private var nodes: [Int] { status.elements("nodes", status.document.root) }

    /// Whether clocks that are behind the log's time leave a run by age without a majority.
    private var isLogAhead: Bool {
        let voters: [Int] = nodes.filter { status.text("member", $0) != "learner" }
        let reachable: [Int] = voters.filter { status.isTrue("reachable", $0) }
        let behind: Int = reachable.count { node in
            UInt64(status.text("log_ahead_ms", node)) ?? 0 > Self.clockToleranceMilliseconds
        }
        return behind > 0 && reachable.count - behind <= voters.count / 2
    }

    private var hasOlderLeader: Bool {
        let leader: String = status.text("leader", status.document.root)
        guard leader != "-", let node = nodes.first(where: { status.text("id", $0) == leader })
        else { return false }
        return UInt64(status.text("protocol", node)) ?? 0 < Self.wholePreviewProtocol
    }

    /// What damage keeps runs and erasures from; nil if a reachable node can repair it.
    package var damageWarning: String? {
        let view = ClusterView(status)
        guard !view.lostEntries.isEmpty else { return nil }
        let silent = view.nodes.filter { !$0.isReachable }.map(\.id)
        let runs =
            silent.isEmpty
            ? "damaged segments are left as they are by runs"
            : "runs wait at damaged segments for \(LinkText.nodes(silent))"
        return "\(runs), and an erasure in one keeps all erasures from finishing "
            + "(entries \(view.lostEntries)); run `daybook doctor`"
    }

    /// A sentence for each node that lacks room.
    package var roomNeeds: [String] {
        nodes.filter { status.member("needs_room", $0) != nil }.compactMap { node in
            RoomAdvice(status: status).need(of: node).map {
                "node \(status.text("id", node)) \($0)"
            }
        }
    }

    /// Whether the schedule's runs fail because the log's time is ahead of the clocks.
    package var isRetentionPaused: Bool {
        guard let retention = status.member("retention", status.document.root) else { return false }
        let order = CompactionOrder(status.text("policy", retention), sealsFirst: false)
        return order?.policy.isByAge == true && isLogAhead
    }

    /// Why events stay longer than the schedule says, as far as clocks are the cause.
    var scheduleWarnings: [String] {
        guard let retention = status.member("retention", status.document.root) else { return [] }
        let paused = isRetentionPaused ? "retention is paused: \(Self.logAheadText)" : nil
        return [Self.heldBack(retention, status, advises: paused == nil), paused].compactMap(\.self)
    }

    package static func heldBack(_ retention: Int, _ response: JSONAnswer, advises: Bool) -> String?
    {
        guard response.isTrue("held_back", retention) else { return nil }
        let command =
            response.text("source", retention) == "setting"
            ? "retention set --confirm" : "compact --policy \(response.text("policy", retention))"
        return "retention is held back at \(response.text("time_bound", retention)), as after a "
            + "clock jump or a downtime"
            + (advises ? "; if the clock is right, catch up: daybook \(command)" : "")
    }

    /// Why the figures of a dry run may not be those of its run.
    package func dryRunWarnings(for policy: CompactionPolicy) -> [String] {
        var warnings = policy == .expire ? [Self.priceOfExpiry] : []
        warnings +=
            policy == .dropDamaged ? [Self.priceOfDropping] : damageWarning.map { [$0] } ?? []
        if policy.isByAge, isLogAhead {
            warnings.append(
                "a run would fail now and remove nothing: \(Self.logAheadText); "
                    + "this dry run counts ages from the log's time")
        }
        if hasOlderLeader {
            warnings.append(
                "the leader runs an older release, whose dry run leaves out the open segment: "
                    + "a run may remove more than this")
        }
        return warnings
    }
}
