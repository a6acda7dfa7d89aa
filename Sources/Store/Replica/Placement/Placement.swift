import Consensus
package import PeerWire
import Records
import SegmentLog

// Which node should lead: nodes tell each other how fit they are, and a leader hands over to a
// better one. docs/internals/consensus.md lists the causes.

/// Why a leader hands over on its own initiative.
package enum HandoverReason: Equatable, Sendable {
    /// How many gateways reach the leader, and how many the target.
    case gateways(here: Int, there: Int)
    /// How far the leader's clock is ahead of the majority's; negative if it is slow.
    case clock(aheadSeconds: Int64)
}

/// A node's view of its own and its peers' fitness to lead.
struct Placement {
    static let periodNanoseconds: UInt64 = 250_000_000
    /// An older report says nothing.
    static let staleNanoseconds: UInt64 = 2_000_000_000
    /// How long a fault lasts before the operator is told of it. Gateways link to a node that has
    /// just started well within this time.
    static let confirmNanoseconds: UInt64 = 10_000_000_000
    static let warningPauseNanoseconds: UInt64 = 3_600_000_000_000
    /// How long a leader proposes nothing once it is outvoted. If all clocks have jumped together,
    /// the peers' next reports say so in this time, and no entry gets the time before the jump.
    static let clockCheckNanoseconds: UInt64 = 1_500_000_000
    /// How long a new leader waits for a majority that agrees with its clock.
    static let firstReadingNanoseconds: UInt64 = 3_000_000_000

    struct Peer {
        let id: NodeID
        var report: FitnessReport
        var heard: Instant
        /// Since when so few gateways reach it that it would hand leadership straight back.
        var unreachedSince: Instant?
    }

    var gateways: GatewayCensus = .init()
    var clocks: PeerClocks = .init()
    var policy: HandoverPolicy = .init()
    /// This node's fitness, as last reported.
    private(set) var own: LeaderFitness = .init()
    private(set) var nextReport: Instant = .zero
    /// Those with a current report.
    private var peers: [Peer] = []
    private var nextClockWarning: Instant?
    var outvotedSince: Instant?
    /// When this node was last elected.
    var electedAt: Instant = .zero

    func isCheckingClock(now: Instant) -> Bool {
        outvotedSince.map { now.nanoseconds(since: $0) < Self.clockCheckNanoseconds } ?? false
    }

    func peer(_ id: NodeID) -> Peer? { peers.first { $0.id == id } }

    /// Whether the peer's frames arrive without much delay. Otherwise its clock would seem slow.
    func isPrompt(_ id: NodeID, now: Instant) -> Bool {
        guard let echo = peer(id)?.report.echo else { return false }
        return now.nanoseconds(since: echo) <= 4 * Self.periodNanoseconds
    }

    mutating func note(_ report: FitnessReport, of id: NodeID, now: Instant) {
        clocks.note(report, of: id, now: now)
        if let index = peers.firstIndex(where: { $0.id == id }) {
            (peers[index].report, peers[index].heard) = (report, now)
        } else {
            peers.append(Peer(id: id, report: report, heard: now))
            // Nodes that start together should know each other's clocks before one is elected.
            nextReport = now
        }
    }

    /// Begins a period in which this node has this fitness.
    mutating func update(_ fitness: LeaderFitness, now: Instant) {
        own = fitness
        nextReport = now.advanced(byNanoseconds: Self.periodNanoseconds)
        peers.removeAll { now.nanoseconds(since: $0.heard) > Self.staleNanoseconds }
        let this: HandoverPolicy.Candidate = .init(id: NodeID(0), fitness: fitness)
        for index in peers.indices {
            let other: LeaderFitness = peers[index].report.fitness
            let isUnreached: Bool =
                this.improves(on: other, .noGateway) || this.improves(on: other, .severalGateways)
            peers[index].unreachedSince = isUnreached ? peers[index].unreachedSince ?? now : nil
        }
    }

    /// Whether it is time to log that this node leads with a disputed clock.
    mutating func warnsOfClock(isDisputed: Bool, now: Instant) -> Bool {
        let due: Instant = nextClockWarning ?? now.advanced(byNanoseconds: Self.confirmNanoseconds)
        nextClockWarning = isDisputed ? due : nil
        guard isDisputed, now >= due else { return false }
        nextClockWarning = now.advanced(byNanoseconds: Self.warningPauseNanoseconds)
        return true
    }

    /// Refuses an operator's transfer to a node that would hand over again within seconds.
    func refusal(ofTransferTo id: NodeID, now: Instant) -> ClusterReply.Outcome? {
        guard let peer = peer(id) else { return nil }
        let other: LeaderFitness = peer.report.fitness
        if let since = peer.unreachedSince, now.nanoseconds(since: since) >= Self.confirmNanoseconds
        {
            return .refused(
                .unreachable,
                detail: "Node \(id) would hand leadership back: it is reached by "
                    + "\(other.gateways) of the gateways, the leader by \(own.gateways).")
        }
        guard other.isClockWrong, !own.isClockWrong, other.gateways <= own.gateways else {
            return nil
        }
        return .refused(
            .abandoned,
            detail: "Node \(id) would hand leadership back: its clock differs from the "
                + "majority's by over a minute. Correct the clock first.")
    }
}

extension ReplicatedLog {
    /// The wall clock, or the majority's time if the clock is far ahead of it. The log's time never
    /// goes back, so one entry from the future would misdate all events until then.
    func cappedTime(_ wall: Timestamp, now: Instant) -> Timestamp {
        min(wall, placement.clocks.majority(against: wall, voters: voters, now: now)?.time ?? wall)
    }

    /// Whether a new leader still waits for readings of its voters' clocks, as after a start of all
    /// nodes.
    func awaitsClocks(_ turn: borrowing Turn) -> Bool {
        let (wall, now): (Timestamp, Instant) = (turn.wall, turn.now)
        guard now.nanoseconds(since: placement.electedAt) < Placement.firstReadingNanoseconds,
            voters.contains(where: { $0 != identity.nodeID && speakers.hasMet($0) })
        else { return false }
        let agreeing: Int = voters.count { voter in
            voter == identity.nodeID || placement.clocks.agrees(voter, with: wall, now: now)
        }
        return agreeing <= voters.count / 2 && placement.outvotedSince == nil
    }

    /// At the start of a turn's work: stops serving for a moment when the clock is newly outvoted.
    mutating func checkClock(_ turn: inout Turn) {
        let isOutvoted: Bool =
            placement.clocks.majority(against: turn.wall, voters: voters, now: turn.now) != nil
        placement.outvotedSince = isOutvoted ? placement.outvotedSince ?? turn.now : nil
        guard serves, placement.isCheckingClock(now: turn.now) else { return }
        closeBatch(&turn)
        serves = false
        turn.hasNews = true
    }

    /// The other voters that are known to be able to lead.
    func handoverCandidates(_ turn: Turn) -> [HandoverPolicy.Candidate] {
        let majority: PeerClocks.Majority? = placement.clocks.majority(
            against: turn.wall, voters: voters, now: turn.now)
        return voters.compactMap { voter in
            guard let fitness = placement.peer(voter)?.report.fitness, fitness.reachesMajority,
                !disks.isLow(voter, now: turn.now)
            else { return nil }
            return HandoverPolicy.Candidate(
                id: voter, fitness: fitness,
                outvotesLeader: majority?.voters.contains(voter) ?? false)
        }
    }
}

extension Replica {
    /// A loop of a gateway says that it hears this node.
    package mutating func notePresence(
        _ presence: GatewayPresence, from client: ClientID, _ turn: inout Turn
    ) {
        log.placement.gateways.note(presence, from: client, now: turn.now)
    }

    /// Reports to the peers when that is due, and hands over if another node should lead. It needs
    /// no deadline of its own: heartbeats cause enough turns.
    mutating func reviewPlacement(_ turn: inout Turn) {
        guard turn.now >= log.placement.nextReport else { return }
        let majority: PeerClocks.Majority? = log.placement.clocks.majority(
            against: turn.wall, voters: log.voters, now: turn.now)
        log.placement.update(fitness(isClockWrong: majority != nil, now: turn.now), now: turn.now)
        reportFitness(&turn)
        warnOfClock(&turn)
        guard log.serves else { return }
        let candidates: [HandoverPolicy.Candidate] = log.handoverCandidates(turn)
        let (own, term): (LeaderFitness, Term) = (log.placement.own, log.consensus.term)
        guard
            let decision = log.placement.policy.observe(own, candidates, term: term, now: turn.now)
        else { return }
        for target in decision.targets {
            do throws(TransferRefusal) { try log.handOver(to: target.id, &turn) } catch { continue }
            log.placement.policy.began(decision.cause, to: target.id, term: term, now: turn.now)
            let ahead: Int64 = turn.wall.microseconds - (majority?.time ?? turn.wall).microseconds
            let reason: HandoverReason =
                decision.cause == .wrongClock
                ? .clock(aheadSeconds: ahead / 1_000_000)
                : .gateways(here: Int(own.gateways), there: Int(target.fitness.gateways))
            return turn.notices.append(.yields(to: target.id, reason))
        }
    }

    private func fitness(isClockWrong: Bool, now: Instant) -> LeaderFitness {
        var fitness = LeaderFitness(
            gateways: UInt16(clamping: log.placement.gateways.count(now: now)))
        if log.wantsLeadForRaise { fitness.gateways = .max }
        fitness.isClockWrong = isClockWrong
        fitness.hasYielded = log.placement.policy.recentHandovers(now: now) > 0
        let reached: Int = log.voters.count { voter in
            voter == log.identity.nodeID || log.placement.clocks.hasRoundTrip(to: voter, now: now)
        }
        fitness.reachesMajority = reached > log.voters.count / 2
        return fitness
    }

    private func reportFitness(_ turn: inout Turn) {
        for peer in log.peers where log.speakers.hasMet(peer) {
            let report = FitnessReport(
                fitness: log.placement.own, clock: turn.wall, sentAt: turn.now,
                echo: log.placement.peer(peer)?.report.sentAt ?? .zero)
            turn.send(to: .peer(peer)) { bytes in
                Frame.append(.fitnessReport, to: &bytes) { report.append(to: &$0) }
            }
        }
    }

    private mutating func warnOfClock(_ turn: inout Turn) {
        let dissenters: [NodeID] = log.placement.clocks.dissenters(
            from: turn.wall, voters: log.voters, now: turn.now)
        let isDisputed: Bool = log.consensus.role == .leader && !dissenters.isEmpty
        if log.placement.warnsOfClock(isDisputed: isDisputed, now: turn.now) {
            turn.notices.append(.leadsWithDisputedClock(by: dissenters))
        }
    }
}
