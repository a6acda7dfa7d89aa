import Bytes
import Consensus
import PeerWire
import Records
import SegmentLog
import Testing

@testable import Replica

private func at(_ milliseconds: UInt64) -> Instant {
    Instant(nanoseconds: 1_000_000_000 + milliseconds * 1_000_000)
}

private func wall(_ seconds: Int64) -> Timestamp { Timestamp(microseconds: seconds * 1_000_000) }

/// Three nodes with a policy each, whose handovers all succeed.
private struct Trio {
    var policies = [HandoverPolicy](repeating: HandoverPolicy(), count: 3)
    var leader = 0
    var wrongClock: Int?
    var milliseconds: UInt64 = 0
    /// The second and the new leader of each handover.
    var moves: [[Int]] = []

    /// `gateways`: how many reach each node, given the leader.
    mutating func run(seconds: UInt64, gateways: (Int) -> [UInt16]) {
        for _ in 0..<(seconds * 4) {
            let (now, term) = (at(milliseconds), Term(UInt64(moves.count + 1)))
            let counts = gateways(leader)
            var all: [HandoverPolicy.Candidate] = []
            for node in 0..<3 {
                var fitness = LeaderFitness(gateways: counts[node])
                fitness.isClockWrong = node == wrongClock
                fitness.hasYielded = policies[node].recentHandovers(now: now) > 0
                all.append(
                    HandoverPolicy.Candidate(
                        id: NodeID(UInt32(node)), fitness: fitness,
                        outvotesLeader: leader == wrongClock))
            }
            let own = all.remove(at: leader).fitness
            if let decision = policies[leader].observe(own, all, term: term, now: now) {
                let target = decision.targets[0].id
                policies[leader].began(decision.cause, to: target, term: term, now: now)
                leader = Int(target.value)
                moves.append([Int(milliseconds / 1_000), leader])
            }
            milliseconds += 250
        }
    }
}

struct HandoverPolicyTests {
    @Test func `the more gateways miss the leader, the sooner it hands over, and only once`() {
        let cases: [([UInt16], [[Int]])] = [
            ([0, 1, 2], [[3, 2]]), ([1, 3, 3], [[5, 1]]), ([1, 2, 2], [[30, 1]]),
            ([2, 2, 2], []), ([0, 0, 0], []), ([2, 1, 0], []),
        ]
        for (counts, moves) in cases {
            var trio = Trio()
            trio.run(seconds: 600) { _ in counts }
            #expect(trio.moves == moves, "\(counts)")
        }
    }

    @Test func `short outages do not add up, and neither does a pause of the leader`() {
        var trio = Trio()
        for _ in 0..<10 {
            trio.run(seconds: 2) { _ in [0, 2, 2] }
            trio.milliseconds += 10_000
            trio.run(seconds: 2) { _ in [0, 2, 2] }
            trio.run(seconds: 1) { _ in [2, 2, 2] }
        }
        #expect(trio.moves.isEmpty)
    }

    @Test func `a gateway that misses whoever leads does not move leadership back`() {
        var trio = Trio()
        trio.run(seconds: 3_000) { leader in (0..<3).map { $0 == leader ? 2 : 3 } }
        #expect(trio.moves == [[30, 1], [60, 2]])
    }

    @Test func `when all gateways miss whoever leads, each node waits longer every time`() {
        var trio = Trio()
        trio.run(seconds: 200) { leader in (0..<3).map { $0 == leader ? 0 : 1 } }
        #expect(trio.moves.map { $0[0] } == [3, 6, 12, 18, 31, 43, 67, 91, 140, 188])
    }

    @Test func `a wrong clock costs the lead, unless more gateways reach that node`() {
        var trio = Trio()
        trio.wrongClock = 0
        trio.run(seconds: 100) { _ in [2, 1, 2] }
        #expect(trio.moves == [[2, 2]])
        trio.run(seconds: 600) { _ in [1, 0, 0] }
        #expect(trio.moves == [[2, 2], [103, 0]])
        #expect(trio.policies[0].counts.forClock == 1 && trio.policies[2].counts.forGateways == 1)
    }

    @Test func `of equally reached nodes the one with the right clock takes over`() {
        var trio = Trio()
        trio.wrongClock = 1
        trio.run(seconds: 60) { _ in [0, 2, 2] }
        #expect(trio.moves == [[3, 2]])
    }

    @Test func `a node that did not take over is tried last`() {
        var policy = HandoverPolicy()
        let others = [2, 3].map {
            HandoverPolicy.Candidate(id: NodeID($0), fitness: LeaderFitness(gateways: 1))
        }
        policy.began(.noGateway, to: NodeID(2), term: Term(1), now: at(0))
        var decision: HandoverPolicy.Decision?
        for second in UInt64(0)...6 {
            decision = policy.observe(
                LeaderFitness(), others, term: Term(1), now: at(second * 1_000))
        }
        #expect(decision?.targets.map(\.id) == [NodeID(3), NodeID(2)])
    }
}

struct GatewayCensusTests {
    private func loop(_ number: UInt16, of count: UInt16) -> GatewayPresence {
        GatewayPresence(gateway: Identifier(high: 1, low: 1), loop: number, loopCount: count)
    }

    @Test func `a gateway counts once, and only while all its loops are heard`() {
        var census = GatewayCensus()
        for time: UInt64 in [0, 500] {
            census.note(loop(0, of: 2), from: ClientID(1), now: at(time))
            census.note(loop(0, of: 2), from: ClientID(2), now: at(time))
        }
        #expect(census.count(now: at(500)) == 0)
        census.note(loop(1, of: 2), from: ClientID(3), now: at(500))
        #expect(census.count(now: at(500)) == 0, "one report does not show that a link works")
        census.heard(ClientID(3), now: at(1_000))
        #expect(census.count(now: at(1_000)) == 1)
        #expect(census.count(now: at(2_600)) == 0, "the first loop is silent")
        census.forget(ClientID(3))
        #expect(census.count(now: at(1_000)) == 0)
    }

    @Test func `a loop beyond the count of loops is a defect`() {
        var payload: [UInt8] = []
        loop(2, of: 2).append(to: &payload)
        #expect(throws: ByteDefect.self) { try GatewayPresence(0..<payload.count, payload.span) }
    }
}

struct PeerClocksTests {
    private let voters = [NodeID(1), NodeID(2), NodeID(3)]

    /// Nodes 2 and 3 read these clocks after the time 0. Their reports arrive at `arrival`.
    private func clocks(_ seconds: [Int64], arrival: UInt64 = 0) -> PeerClocks {
        var clocks = PeerClocks()
        for (peer, clock) in zip(voters.dropFirst(), seconds) {
            let report = FitnessReport(
                fitness: LeaderFitness(), clock: wall(clock), sentAt: at(0), echo: at(0))
            clocks.note(report, of: peer, now: at(arrival))
        }
        return clocks
    }

    @Test func `only a majority that agrees and differs by over a minute outvotes a clock`() {
        let cases: [([Int64], Bool)] = [
            ([61, 62], true), ([-61, -80], true), ([60, 62], false), ([0, 3_600], false),
            ([3_600], false), ([3_600, -3_600], false), ([3_600, 3_640], false),
        ]
        for (seconds, isOutvoted) in cases {
            let majority = clocks(seconds).majority(against: wall(0), voters: voters, now: at(0))
            #expect((majority != nil) == isOutvoted, "\(seconds)")
        }
    }

    @Test func `a delayed report is no evidence of a wrong clock`() {
        let late = clocks([0, 0], arrival: 90_000)
        #expect(late.majority(against: wall(90), voters: voters, now: at(90_000)) == nil)
        let slow = clocks([-58, -58], arrival: 4_000)
        #expect(slow.majority(against: wall(4), voters: voters, now: at(4_000)) == nil)
    }

    @Test func `readings advance with the monotonic clock until they expire`() {
        let known = clocks([0, 0])
        let majority = known.majority(against: wall(3_600), voters: voters, now: at(20_000))
        #expect(majority?.time == wall(20))
        #expect(known.majority(against: wall(3_600), voters: voters, now: at(31_000)) == nil)
    }

    @Test func `a clock is disputed unless a majority supports it`() {
        #expect(clocks([0, 3_600]).dissenters(from: wall(0), voters: voters, now: at(0)).isEmpty)
        #expect(
            clocks([3_600]).dissenters(from: wall(0), voters: voters, now: at(0)) == [NodeID(2)])
    }
}

struct PlacementTests {
    /// A quarter of a second in which both peers answer and report this clock.
    private func step(_ node: inout ScriptedNode, peersAhead: Int64) {
        node.pass(250)
        let clock = Timestamp(microseconds: Int64(node.now.nanoseconds / 1_000) + peersAhead)
        for peer: UInt32 in [2, 3] {
            var payload: [UInt8] = []
            FitnessReport(fitness: LeaderFitness(), clock: clock, sentAt: node.now, echo: node.now)
                .append(to: &payload)
            node.replica.receive(
                .fitnessReport, 0..<payload.count, in: payload.span, from: NodeID(peer),
                &node.current)
            node.acknowledge(by: peer)
        }
    }

    private func leader() throws -> ScriptedNode {
        var node = try ScriptedNode(members: 3)
        try node.lead()
        node.acknowledge()
        step(&node, peersAhead: 0)
        return node
    }

    @Test func `an event in the turn of a clock jump gets the majority's time`() throws {
        var node = try leader()
        let before = node.wall
        node.clockAhead = 3_600_000_000
        try node.submit(1, [.init(note: 1)])
        node.turn()
        try node.write()
        #expect(node.replica.catalogue.lastHeader?.kind == .events)
        #expect(node.replica.catalogue.lastHeader?.timestamp == before)
        for _ in 0..<20 where node.replica.consensus.transferTarget == nil {
            step(&node, peersAhead: 0)
        }
        #expect(node.replica.consensus.transferTarget == NodeID(2))
    }

    @Test func `when all clocks jump together, the leader waits for reports and stays`() throws {
        var node = try leader()
        node.clockAhead = 3_600_000_000
        node.turn()
        #expect(!node.replica.serves)
        for _ in 0..<20 {
            step(&node, peersAhead: 3_600_000_000)
            #expect(node.replica.serves)
        }
    }

    @Test func `a transfer is refused once gateways have missed the node for ten seconds`() {
        var placement = Placement()
        let report = FitnessReport(
            fitness: LeaderFitness(), clock: wall(0), sentAt: at(0), echo: .zero)
        for second in UInt64(0)...10 {
            let now = at(second * 1_000)
            placement.note(report, of: NodeID(2), now: now)
            placement.update(LeaderFitness(gateways: 1), now: now)
            #expect((placement.refusal(ofTransferTo: NodeID(2), now: now) != nil) == (second == 10))
        }
    }
}
