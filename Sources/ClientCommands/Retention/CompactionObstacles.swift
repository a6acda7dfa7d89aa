import JSON
import Records

/// What `GET /v1/cluster` shows that makes a run differ from its dry run or its schedule.
struct CompactionObstacles {
    /// A node takes no part in a run by age if its clock is further from the log's time.
    private static let clockToleranceMilliseconds: UInt64 = 300_000
    /// Older leaders leave the open segment out of a dry run.
    private static let wholePreviewProtocol: UInt64 = 6

    static let logAheadText: String =
        "the log's time is more than 5 minutes ahead of the clock, so no compaction by age "
        + "completes until the clock has reached it"

    let status: JSONAnswer

    private var nodes: [Int] { status.elements("nodes", status.document.root) }

    /// Whether clocks that are behind the log's time leave a run by age without a majority.
    var isLogAhead: Bool {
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
    var damageWarning: String? {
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
    var roomNeeds: [String] {
        nodes.filter { status.member("needs_room", $0) != nil }.compactMap { node in
            RoomAdvice(status: status).need(of: node).map {
                "node \(status.text("id", node)) \($0)"
            }
        }
    }

    /// Why the figures of a dry run may not be those of its run.
    func dryRunWarnings(for policy: CompactionPolicy) -> [String] {
        var warnings: [String] = policy == .dropDamaged ? [] : damageWarning.map { [$0] } ?? []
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
