import Bytes
import PeerWire
import Records
import Replica

/// Puts a healthy cluster into one bad situation, and checks that it serves within a bound.
struct AvailabilityCheck {
    enum Situation: String, CaseIterable, Sendable {
        /// One gateway reaches a majority of the voters, and perhaps not the leader.
        case partialReach
        /// The leader's clock is ten minutes behind.
        case wrongClock
        /// A client imports large events over slow lines.
        case slowImport
        /// A follower has to fetch segments over slow lines.
        case slowCatchUp
    }

    /// How long a leader may take to hand over. It waits up to 48 s if it has done so several times.
    private static let handoverTime: UInt64 = 55_000_000_000
    /// How long the leader has to stay after that.
    private static let steadyTime: UInt64 = 20_000_000_000
    /// How long healed links take to reconnect, and to count at the leader again.
    private static let relinkTime: UInt64 = 3_000_000_000
    private static let importRounds = 4
    private static let eventsPerRound = 60
    private static let eventBytes = 8_000

    let simulation: Simulation

    func run(_ situation: Situation) throws {
        try settle()
        simulation.note("situation: \(situation.rawValue)")
        switch situation {
        case .partialReach: try checkPartialReach()
        case .wrongClock: try checkWrongClock()
        case .slowImport: try checkImport()
        case .slowCatchUp: try checkCatchUp()
        }
        simulation.healAll()
        try simulation.demandService("after \(situation.rawValue)")
    }

    private var voters: [SimulatedNode] { simulation.members.voters.compactMap(simulation.node) }

    private var leader: SimulatedNode? {
        voters.first { node in node.process?.look { $0.serves } ?? false }
    }

    /// Lets transfers and handovers that earlier faults have caused end, so that the situation is not
    /// blamed for their elections, and opens the connections that no frame has needed yet.
    private func settle() throws {
        try simulation.run(until: simulation.later(Self.relinkTime))
        let isSettled = try simulation.run(until: simulation.later(simulation.patience)) {
            leader != nil
        }
        guard isSettled else { throw Violation("nobody serves before a situation") }
        try simulation.connectAll()
    }

    private func checkPartialReach() throws {
        let options = simulation.options
        var order = voters
        for place in order.indices.reversed() {
            order.swapAt(place, simulation.random.below(place + 1))
        }
        let reached = Array(order.prefix(order.count / 2 + 1))
        let gateway = simulation.random.pick(simulation.gateways)
        if simulation.random.chance(50) { simulation.restart(gateway, reaching: reached.map(\.id)) }
        let isOneWay = simulation.random.chance(30)
        for other in simulation.gateways {
            let end = options.nodeCount + other.place
            for node in simulation.nodes
            where other !== gateway || !reached.contains(where: { $0 === node }) {
                simulation.network.block(from: node.place, to: end)
                if !isOneWay { simulation.network.block(from: end, to: node.place) }
            }
        }
        if !reached.contains(where: { $0 === leader }) {
            simulation.statistics.cover(.leaderOutOfReach)
        }
        let who = "gateway \(gateway.place) reaches nodes \(reached.map(\.id))"
        try simulation.demandAppend(who, at: gateway, allowing: Self.handoverTime)
        try checkSteady(who)
    }

    private func checkWrongClock() throws {
        guard voters.count > 2, let wrong = leader else { return }
        // After more handovers, a leader with a wrong clock stays for minutes.
        let counts = wrong.replica?.status(now: simulation.now).handovers ?? HandoverCounts()
        guard counts.forClock + counts.forGateways <= 4 else { return }
        wrong.clockOffset = -600_000_000
        let who = "the clock of node \(wrong.id) is wrong"
        let hasHandedOver = try simulation.run(until: simulation.later(Self.handoverTime)) {
            leader.map { $0 !== wrong } ?? false
        }
        guard hasHandedOver else { throw Violation("\(who): it still leads") }
        simulation.statistics.cover(.wrongClockHandedOver)
        try checkSteady(who)
    }

    private func checkSteady(_ who: String) throws {
        let before = simulation.statistics.leaderCount
        try simulation.run(until: simulation.later(Self.steadyTime))
        let count = simulation.statistics.leaderCount - before
        guard count == 0 else { throw Violation("\(who): the leader changes \(count) more times") }
    }

    private func checkImport() throws {
        let before = simulation.statistics.leaderCount
        try importEvents("import")
        let count = simulation.statistics.leaderCount - before
        guard count == 0 else { throw Violation("an import causes \(count) elections") }
        simulation.statistics.cover(.importOverSlowLine)
    }

    /// The follower has to get half of what the line carries.
    private func checkCatchUp() throws {
        guard let line = simulation.options.line, voters.count > 2,
            let follower = voters.first(where: { $0 !== leader })
        else { return }
        simulation.network.isolate(follower.place)
        let byteCount = try importEvents("backlog")
        simulation.network.heal()
        let bound = line.duration(of: byteCount) * 2 + simulation.patience
        var steps = 0
        let isLevel = try simulation.run(until: simulation.later(bound)) {
            steps += 1
            return steps % 16 == 0 && simulation.hasConverged
        }
        guard isLevel else {
            throw Violation(
                "node \(follower.id) does not catch up on \(byteCount) bytes in \(bound) ns")
        }
        simulation.statistics.cover(.catchUpOverSlowLine)
    }

    /// Posts large requests one after the other, and returns their bytes.
    @discardableResult
    private func importEvents(_ name: String) throws -> Int {
        let gateway = simulation.random.pick(simulation.gateways)
        for round in 0..<Self.importRounds {
            let contents = (0..<Self.eventsPerRound).map { number in
                simulation.history.add(
                    EventDraft.content(
                        uniqueID: Array("\(name) \(round).\(number)".utf8), note: 2,
                        padding: Self.eventBytes, token: simulation.administrator,
                        hash: simulation.hash))
            }
            try simulation.demandReceipts(
                for: contents, name, at: gateway, allowing: 60_000_000_000)
        }
        return Self.importRounds * Self.eventsPerRound * Self.eventBytes
    }
}
