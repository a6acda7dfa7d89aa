import PeerWire
import Records

// Invariants:
// - every handover goes to a node that more gateways reach, or as many and its clock is right. So
//   while links and clocks stay as they are, no node leads twice
// - links can also break only under a leader's traffic, so that each leader looks worst. Then every
//   handover doubles the node's next wait, and one gateway does not move leadership to a node that
//   has yielded. A node remembers both when it stops leading

/// Decides when a leader hands over on its own initiative, and to whom.
struct HandoverPolicy {
    /// A node's handovers are forgotten this long after the last one.
    static let memoryNanoseconds: UInt64 = 3_600_000_000_000
    /// After a longer gap between two observations, such as a pause of the process, waits restart.
    static let gapNanoseconds: UInt64 = 2_000_000_000

    /// The most urgent first.
    enum Cause: CaseIterable {
        /// No gateway reaches the leader.
        case noGateway
        /// At least two more gateways reach another voter.
        case severalGateways
        case wrongClock
        case oneGateway

        /// How long the cause has to hold, after `handovers` recent ones.
        func waitNanoseconds(after handovers: Int) -> UInt64 {
            switch self {
            case .noGateway: 3_000_000_000 << min(handovers, 4)
            case .severalGateways: 5_000_000_000 << min(handovers, 8)
            case .wrongClock: 2_000_000_000 << min(handovers, 8)
            case .oneGateway: 30_000_000_000 << min(handovers, 6)
            }
        }
    }

    /// Another voter that could lead.
    struct Candidate: Equatable {
        let id: NodeID
        let fitness: LeaderFitness
        /// It belongs to a majority that outvotes the leader's clock.
        var outvotesLeader: Bool = false

        /// The greater, the better it would lead.
        var rank: Int { 2 * Int(fitness.gateways) + (fitness.isClockWrong ? 0 : 1) }

        func improves(on leader: LeaderFitness, _ cause: Cause) -> Bool {
            let gain: Int = Int(fitness.gateways) - Int(leader.gateways)
            switch cause {
            case .noGateway: return gain > 0 && leader.gateways == 0
            case .severalGateways: return gain > 1
            case .oneGateway:
                return gain > 0 && !fitness.hasYielded
            case .wrongClock:
                return gain >= 0 && outvotesLeader && !fitness.isClockWrong
            }
        }
    }

    struct Decision: Equatable {
        let cause: Cause
        /// The best first.
        let targets: [Candidate]
    }

    private(set) var counts: HandoverCounts = .init()
    /// Since when each cause has held without interruption.
    private var onsets: [Cause: Instant] = [:]
    private var lastObservation: (term: Term, time: Instant)?
    private var lastHandover: (target: NodeID, term: Term, time: Instant, streak: Int)?

    func recentHandovers(now: Instant) -> Int {
        guard let last = lastHandover, now.nanoseconds(since: last.time) < Self.memoryNanoseconds
        else { return 0 }
        return last.streak
    }

    /// Called several times a second while this node leads in `term`.
    mutating func observe(
        _ own: LeaderFitness, _ candidates: [Candidate], term: Term, now: Instant
    ) -> Decision? {
        if let last = lastObservation,
            last.term != term || now.nanoseconds(since: last.time) > Self.gapNanoseconds
        {
            onsets.removeAll()
        }
        lastObservation = (term, now)
        var decision: Decision?
        for cause in Cause.allCases {
            let targets: [Candidate] = candidates.filter { $0.improves(on: own, cause) }
            let onset: Instant = onsets[cause] ?? now
            onsets[cause] = targets.isEmpty ? nil : onset
            let wait: UInt64 = cause.waitNanoseconds(after: recentHandovers(now: now))
            if decision == nil, !targets.isEmpty, now.nanoseconds(since: onset) >= wait {
                decision = Decision(cause: cause, targets: ordered(targets, term: term))
            }
        }
        return decision
    }

    /// A node that failed to take over in this term comes last.
    private func ordered(_ targets: [Candidate], term: Term) -> [Candidate] {
        let failed: NodeID? = lastHandover?.term == term ? lastHandover?.target : nil
        let sorted: [Candidate] = targets.sorted { ($1.rank, $0.id) < ($0.rank, $1.id) }
        return sorted.filter { $0.id != failed } + sorted.filter { $0.id == failed }
    }

    mutating func began(_ cause: Cause, to target: NodeID, term: Term, now: Instant) {
        lastHandover = (target, term, now, recentHandovers(now: now) + 1)
        onsets.removeAll()
        if cause == .wrongClock { counts.forClock &+= 1 } else { counts.forGateways &+= 1 }
    }
}
