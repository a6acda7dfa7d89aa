package import Records

// Invariants:
// - the timeout with a peer is between the configured one and `maxTimeoutFactor` times that
// - only timers depend on it: no vote, commit or linearizable read does

/// The least recent round trip to each peer.
///
/// The least one describes the line. Longer ones also contain pauses and load, which must not slow
/// down failover on a local network.
struct RoundTrips: Sendable {
    /// A sample counts for one to two periods.
    static let periodNanoseconds: UInt64 = 10_000_000_000
    /// A peer without a sample for so long is forgotten.
    static let retentionNanoseconds: UInt64 = 600_000_000_000

    private struct Line {
        let peer: NodeID
        var periodStart: Instant
        var least: UInt64
        var previousLeast: UInt64 = .max
    }

    private var lines: [Line] = []

    mutating func add(_ nanoseconds: UInt64, to peer: NodeID, now: Instant) {
        lines.removeAll { now.nanoseconds(since: $0.periodStart) > Self.retentionNanoseconds }
        guard let index = lines.firstIndex(where: { $0.peer == peer }) else {
            return lines.append(Line(peer: peer, periodStart: now, least: nanoseconds))
        }
        if now.nanoseconds(since: lines[index].periodStart) >= Self.periodNanoseconds {
            lines[index] = Line(
                peer: peer, periodStart: now, least: nanoseconds, previousLeast: lines[index].least)
        } else {
            lines[index].least = min(lines[index].least, nanoseconds)
        }
    }

    func least(to peer: NodeID) -> UInt64? {
        for line in lines where line.peer == peer { return min(line.least, line.previousLeast) }
        return nil
    }
}

extension Consensus {
    /// Round trips in an election timeout. At 50 ms that covers a full queue of 400 ms and two
    /// retransmission timeouts of TCP in a row.
    static let roundTripsPerTimeout: UInt64 = 30
    /// However long the line is, the timeout is at most this multiple of the configured one.
    static let maxTimeoutFactor: UInt64 = 4

    /// The least round trip of the last 10 to 20 s, in nanoseconds; nil when none was measured.
    package func roundTrip(to peer: NodeID) -> UInt64? { roundTrips.least(to: peer) }

    /// Nanoseconds of silence after which the peer is considered down.
    package func electionTimeout(with peer: NodeID?) -> UInt64 {
        let configured: UInt64 = settings.electionTimeoutNanoseconds
        guard let peer, let roundTrip = roundTrip(to: peer) else { return configured }
        let longest: UInt64 = configured * Self.maxTimeoutFactor
        return max(configured, min(min(roundTrip, longest) * Self.roundTripsPerTimeout, longest))
    }

    /// How much longer than on a local network a candidate waits for votes.
    var voteTravelNanoseconds: UInt64 {
        var longest: UInt64 = 0
        for voter in configuration.voters { longest = max(longest, roundTrip(to: voter) ?? 0) }
        return 2 * min(longest, settings.electionTimeoutNanoseconds)
    }

    /// The peer, in `term`, has replied to something that this node sent at `sentAt`.
    package mutating func noteReply(from peer: NodeID, term: Term, sentAt: Instant, now: Instant) {
        roundTrips.add(now.nanoseconds(since: sentAt), to: peer, now: now)
        guard term <= vote.term, let index = progress.firstIndex(where: { $0.id == peer }) else {
            return
        }
        progress[index].confirmedAt = max(progress[index].confirmedAt, sentAt)
    }

    /// A time before which no later leader was elected, so that `commitIndex` covers everything
    /// committed until then; nil unless this node leads and knows one.
    package func commitConfirmedAt(now: Instant) -> Instant? {
        guard hasCommittedInTerm else { return nil }
        let time: Instant = configuration.agreed { voter in
            guard let follower = progress(of: voter) else { return now }
            return follower.confirmedAt
        }
        return time > .zero ? time : nil
    }
}
