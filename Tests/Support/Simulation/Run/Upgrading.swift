import PeerWire
import Records

// Releases side by side. Every node has the program of this one; an older one says that it speaks the
// protocol of the release before, and is written to in that. So an older leader, unlike the real one, also
// raises a log below `LogRules.minimum`: the cluster tests cover the real one.

/// What an operator has done about an upgrade.
struct UpgradeOperator {
    /// The newest rules were asked for: nobody goes back any more.
    var isFinishing = false
    /// When a node went back last.
    var wentBackAt = Instant.zero
}

extension SimulationOptions {
    /// The rules of the genesis. Half of the upgrades start from the previous release's, a quarter from
    /// the rules before those, and the rest from each of the older ones in turn.
    var firstRules: LogRules {
        guard faults.contains(.upgrade) else { return .newest }
        let older = LogRules.allCases.filter { $0 < .minimum }
        return switch seed % 4 {
        case 1: older[older.count - 1]
        case 3: older[Int(seed / 4 % UInt64(older.count - 1))]
        default: .minimum
        }
    }

    /// The UPGRADE entries at the end of a run: the automatic one, and the operator's.
    var upgradeCount: Int { [LogRules.minimum, .newest].count { firstRules < $0 } }
}

extension Simulation {
    static let previousProtocol: PeerVersion = LogRules.minimum.spoken

    var hasReleases: Bool { options.faults.contains(.upgrade) }

    static func versions(isOld: Bool) -> ClosedRange<UInt16> {
        isOld ? previousProtocol.rawValue...previousProtocol.rawValue : PeerVersion.spoken
    }

    /// What the node makes of it: an older one knows no newer version, and speaks none.
    func understood(_ handshake: Handshake, by node: SimulatedNode) -> Handshake {
        guard node.isOld else { return handshake }
        return Handshake(
            role: handshake.role, clusterID: handshake.clusterID, node: handshake.node,
            incarnation: handshake.incarnation, versions: Self.versions(isOld: true),
            claim: handshake.claim)
    }

    /// Another program may be there when a node starts.
    func drawRelease(of node: SimulatedNode) {
        guard hasReleases else { return }
        if node.isOld {
            guard !isSafetyPhase || random.chance(60) else { return }
            node.isOld = false
            statistics.cover(.nodeUpgraded)
        } else {
            guard isSafetyPhase, !upgrade.isFinishing, random.chance(40) else { return }
            node.isOld = true
            upgrade.wentBackAt = now
            statistics.cover(.nodeWentBack)
        }
        note("node \(node.id) runs the \(node.isOld ? "older" : "new") release")
    }

    /// An operator asks for the newest rules, too early or not.
    func finishUpgrade() {
        // Whoever went back a moment ago may still be taken for what it was.
        let settling = options.electionTimeout * 2 + options.network.longDelay
        guard now.nanoseconds(since: upgrade.wentBackAt) > settling else { return }
        upgrade.isFinishing = true
        begin(.finishUpgrade, client: nil)
    }

    /// The log has new rules: whoever votes had to know them before.
    func checkReleases() throws(Violation) {
        guard let node = nodes.first(where: { $0.isOld && members.voters.contains($0.id) }) else {
            return
        }
        throw Violation("the log has new rules, and node \(node.id) runs the older release")
    }

    func upgradeAll() {
        for node in nodes where node.isOld { crash(node, losingPower: false) }
    }

    /// Once all nodes run the new release, the upgrade can be finished.
    func demandUpgrade() throws {
        guard hasReleases else { return }
        let deadline = later(memberPatience)
        var answer: History.Answer?
        while now < deadline {
            let operation = history.operations.count
            begin(.finishUpgrade, client: nil)
            try run(until: deadline) { history.operations[operation].answer != nil }
            answer = history.operations[operation].answer
            if case .cluster(.rules) = answer { return }
            try run(until: later(100_000_000))
        }
        let last = answer.map { Self.describe($0) } ?? "no answer"
        throw Violation("the upgrade cannot be finished: \(last)")
    }
}
