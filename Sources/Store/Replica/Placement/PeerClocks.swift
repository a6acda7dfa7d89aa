import PeerWire
import Records

// Invariants:
// - a peer's clock is known as an interval that contains it, however long its report was delayed:
//   it was read between this node's report that it echoes and its arrival
// - intervals advance with the monotonic clock, so a jump of this node's wall clock shows at once
// - a member of a majority that outvotes a node is not outvoted itself: any two majorities share a
//   voter, and `agreementMicroseconds` is less than `toleranceMicroseconds`

/// Decides whether a majority of the voters contradicts this node's wall clock.
///
/// A slow line or a paused process widens an interval, and so cannot cause a handover.
///
/// The log's time never goes back, so one entry from the future would misdate all later events. An
/// outvoted leader therefore gives its entries the majority's time, if that is earlier. It first
/// proposes nothing for up to 1.5 s, in case all clocks jumped together. A new leader waits up to 3 s
/// for a majority that agrees with its clock, since it knows none after a start of all nodes. Without a
/// majority against it, as with two voters or one of three down for over 30 s, the leader uses its own
/// clock and logs a warning.
struct PeerClocks {
    /// A clock differs from another if they are certainly further apart than this.
    static let toleranceMicroseconds: Int64 = 60_000_000
    /// Clocks agree if they are certainly no further apart than this.
    static let agreementMicroseconds: Int64 = 30_000_000
    /// A reading with a longer round trip is dropped.
    static let roundTripNanoseconds: UInt64 = 5_000_000_000
    /// Long enough that the clock of a leader that has just failed still counts for its successor.
    static let lifetimeNanoseconds: UInt64 = 30_000_000_000

    /// Voters that agree with each other and differ from this node.
    struct Majority: Equatable {
        let voters: [NodeID]
        /// The median of their clocks, less the delay of its report.
        let time: Timestamp
    }

    private struct Reading {
        let peer: NodeID
        let clock: Timestamp
        let notBefore: Instant
        let arrival: Instant

        func earliest(now: Instant) -> Int64 {
            clock.microseconds + Int64(now.nanoseconds(since: arrival) / 1_000)
        }

        func latest(now: Instant) -> Int64 {
            clock.microseconds + Int64(now.nanoseconds(since: notBefore) / 1_000)
        }

        func isCurrent(now: Instant) -> Bool {
            now.nanoseconds(since: arrival) <= PeerClocks.lifetimeNanoseconds
        }

        func differs(from wall: Timestamp, now: Instant) -> Bool {
            isCurrent(now: now)
                && (wall.microseconds < earliest(now: now) - PeerClocks.toleranceMicroseconds
                    || wall.microseconds > latest(now: now) + PeerClocks.toleranceMicroseconds)
        }
    }

    private var readings: [Reading] = []

    mutating func note(_ report: FitnessReport, of peer: NodeID, now: Instant) {
        guard report.echo != .zero, report.echo <= now,
            now.nanoseconds(since: report.echo) <= Self.roundTripNanoseconds
        else { return }
        readings.removeAll { $0.peer == peer || !$0.isCurrent(now: now) }
        readings.append(
            Reading(peer: peer, clock: report.clock, notBefore: report.echo, arrival: now))
    }

    /// Whether frames have recently gone to the peer and back.
    func hasRoundTrip(to peer: NodeID, now: Instant) -> Bool {
        readings.contains {
            $0.peer == peer && now.nanoseconds(since: $0.notBefore) <= Self.roundTripNanoseconds
        }
    }

    /// False also while the peer's clock is unknown.
    func agrees(_ peer: NodeID, with wall: Timestamp, now: Instant) -> Bool {
        readings.contains {
            $0.peer == peer && $0.isCurrent(now: now) && !$0.differs(from: wall, now: now)
        }
    }

    /// nil unless this node is outvoted. Allocates nothing while no clock differs.
    func majority(against wall: Timestamp, voters: [NodeID], now: Instant) -> Majority? {
        guard readings.contains(where: { $0.differs(from: wall, now: now) }) else { return nil }
        let others: [Reading] =
            readings
            .filter { voters.contains($0.peer) && $0.differs(from: wall, now: now) }
            .sorted { $0.earliest(now: now) < $1.earliest(now: now) }
        for (index, first) in others.enumerated() {
            let limit: Int64 = first.earliest(now: now) + Self.agreementMicroseconds
            let group: [Reading] = others[index...].filter { $0.latest(now: now) <= limit }
            guard group.count > voters.count / 2 else { continue }
            return Majority(
                voters: group.map(\.peer).sorted(),
                time: Timestamp(microseconds: group[(group.count - 1) / 2].earliest(now: now)))
        }
        return nil
    }

    /// The voters whose clocks differ from this node's, unless a majority supports this node's.
    func dissenters(from wall: Timestamp, voters: [NodeID], now: Instant) -> [NodeID] {
        let known: [Reading] = readings.filter {
            voters.contains($0.peer) && $0.isCurrent(now: now)
        }
        let differing: [NodeID] = known.filter { $0.differs(from: wall, now: now) }.map(\.peer)
        return 1 + known.count - differing.count > voters.count / 2 ? [] : differing.sorted()
    }
}
