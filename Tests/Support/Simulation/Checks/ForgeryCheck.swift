import Bytes
import Ledger
import PeerWire
import Records
import Replica
import SegmentLog

/// Forges an event on one node of an idle cluster. Within a bound the node has repaired it and the
/// log has recorded that once, although the node crashes on the way.
struct ForgeryCheck {
    let simulation: Simulation

    /// Several rounds of health reports, the fetch of all digests, and a start.
    private var timeout: UInt64 { simulation.patience * 2 + 20_000_000_000 }

    /// Whether the notice is true of a node whose files nobody has forged.
    static func isHonest(_ notice: IntegrityNotice) -> Bool {
        switch notice {
        case .altered(let found), .repaired(let found):
            found.listed.allSatisfy { $0.kind == .damaged }
        case .disputed, .outvoted, .refused, .diverged: false
        case .rebuildsTree: true
        }
    }

    /// False if the run has nothing to forge, or too few voters for a repair.
    func run() throws -> Bool {
        let node: SimulatedNode = simulation.random.pick(
            simulation.nodes.filter(simulation.isExpected))
        // A scheduled run might replace the segment first.
        guard simulation.members.voters.count >= 3, simulation.options.compactionPeriod == nil,
            node.aside == nil, let forgery = try forge(node)
        else { return false }
        simulation.note("node \(node.id): event \(forgery.sequence) is forged, \(forgery.kind)")
        simulation.statistics.cover(forgery.kind == .stub ? .eventHidden : .eventForged)
        simulation.forgedNode = node.id
        if forgery.kind == .metadata { try hearOnly(node) }
        for _ in 0..<simulation.random.below(4) { try interrupt(node) }
        let isRecorded: Bool = try simulation.run(until: simulation.later(timeout)) {
            simulation.statistics.eventCount % 16 == 0 && simulation.hasConverged
                && node.replica?.ledger.directory.mail.notifications.last?.state == .filesRepaired
        }
        guard isRecorded else {
            throw Violation("the forged event \(forgery.sequence) is not repaired and recorded")
        }
        // A second record would follow within a few reports.
        simulation.crash(node, losingPower: true, after: 0)
        try simulation.run(until: simulation.later(4_000_000_000))
        try simulation.demandService("after a forgery")
        try simulation.demandRetention()
        try checkRecord(of: forgery, on: node)
        return true
    }

    /// For a moment an honest follower hears only the forged node, so that it may see a tie.
    private func hearOnly(_ forged: SimulatedNode) throws {
        let others = simulation.nodes.filter { $0 !== forged && simulation.isExpected($0) }
        guard let honest = others.first(where: { $0.replica?.serves == false }) else { return }
        for other in others where other !== honest {
            simulation.network.block(from: other.place, to: honest.place)
        }
        // It forgets what the others have said.
        simulation.crash(honest, losingPower: false, after: 0)
        try simulation.run(until: simulation.later(3_000_000_000))
        simulation.network.heal()
    }

    private func forge(_ node: SimulatedNode) throws -> Forgery? {
        simulation.crash(node, losingPower: false, after: 1_000_000)
        guard let manifest = try Manifest.load(from: node.disk, simulation.hash),
            !manifest.segments.isEmpty
        else { return try restarted() }
        for _ in 0..<8 {
            let segment: SegmentDescriptor = simulation.random.pick(manifest.segments)
            let forgery = try Forgery(segment, of: manifest, on: node.disk, &simulation.random)
            if let forgery { return forgery }
        }
        return try restarted()
    }

    private func restarted() throws -> Forgery? {
        try simulation.demandService("after a restart")
        return nil
    }

    /// Crashes the node soon after its repair has begun or ended, or at any time.
    private func interrupt(_ node: SimulatedNode) throws {
        let wasRepairing: Bool = node.repair != nil
        let wait: UInt64 = simulation.random.number(in: 100_000_000...6_000_000_000)
        try simulation.run(until: simulation.later(wait)) { wasRepairing != (node.repair != nil) }
        try simulation.run(until: simulation.later(simulation.random.below(UInt64(20_000_000))))
        guard node.repair != nil, simulation.random.chance(50) else {
            return simulation.crash(node, losingPower: simulation.random.chance(50))
        }
        node.disk.plan(.crash, at: node.disk.operationCount + simulation.random.below(30))
        try simulation.run(until: simulation.later(timeout)) { node.repair == nil }
        node.disk.plan(.crash, at: -1)
    }

    private func checkRecord(of forgery: Forgery, on node: SimulatedNode) throws {
        let entries: [Entry] = try simulation.checks.commits.entries(from: simulation.checks.log)
        let reasons: [String] = try entries.compactMap { entry in
            guard entry.header.kind == .directory,
                case .directory(.mail(.integrity(true, _, let reason)))? =
                    try entry.directoryCommand()?.change
            else { return nil }
            return reason
        }
        let expected: String =
            "node \(node.id): " + Alteration.message(forgery.kind.alteration, at: forgery.sequence)
        guard reasons.last == expected,
            reasons.count(where: { !$0.hasSuffix("after a disk fault") }) == 1
        else {
            throw Violation("the log records \(reasons) instead of \(expected)")
        }
        for other in simulation.nodes where simulation.isExpected(other) {
            guard let alarm = other.replica?.status(now: simulation.now).alteration else {
                continue
            }
            throw Violation("node \(other.id) still reports that \(alarm.message)")
        }
    }
}
