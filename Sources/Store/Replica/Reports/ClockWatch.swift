import Records

/// How far this node's wall clock is from those of the others, and from the log. People are told, and
/// gateways follow `agreedTime`. The node decides nothing by it.
struct ClockWatch {
    /// How long the clock of a peer counts that says nothing more.
    static let staleNanoseconds: UInt64 = 5_000_000_000
    /// How long it counts for `agreedTime`, so that a busy or restarting peer keeps its say.
    private static let votingNanoseconds: UInt64 = 60_000_000_000
    /// A log that is ahead by more is told of in this node's log, and again after the pause.
    static let aheadMicroseconds: UInt64 = 10_000_000
    static let pauseNanoseconds: UInt64 = 3_600_000_000_000

    private var own: (wall: Timestamp, at: Instant)?
    /// Microseconds that their clocks were ahead of this node's, and when that was.
    private var peers: [(id: NodeID, ahead: Int64, heard: Instant, clock: Timestamp)] = []

    private var toldAhead: Instant?

    mutating func read(_ wall: Timestamp, now: Instant) { own = (wall, now) }

    /// Microseconds that an entry's time is ahead of this node's clock, 0 where it is not; nil before the
    /// clock was read.
    func lag(behind time: Timestamp, now: Instant) -> UInt64? {
        wall(now: now).map { UInt64(max(time.microseconds - $0, 0)) }
    }

    private func wall(now: Instant) -> Int64? {
        own.map { $0.wall.microseconds + Int64(now.nanoseconds(since: $0.at) / 1_000) }
    }

    /// Whether it is time to say that the log is ahead by so many microseconds.
    mutating func tells(ahead: UInt64, now: Instant) -> Bool {
        guard ahead > Self.aheadMicroseconds,
            toldAhead.map({ now.nanoseconds(since: $0) >= Self.pauseNanoseconds }) ?? true
        else { return false }
        toldAhead = now
        return true
    }

    /// A peer said what its clock shows: less by the way of the frame than it shows now.
    mutating func note(_ clock: Timestamp, of peer: NodeID, now: Instant) {
        guard let wall = wall(now: now) else { return }
        peers.removeAll { $0.id == peer }
        peers.append((peer, clock.microseconds - wall, now, clock))
    }

    /// The median of three or more clocks, and otherwise the leader's; nil if that is unknown. A jump
    /// of this node's clock does not move its readings of the others.
    func agreedTime(on node: NodeID, leader: NodeID?, now: Instant) -> Timestamp? {
        guard let wall = wall(now: now) else { return nil }
        var clocks = [node: Timestamp(microseconds: wall)]
        for peer in peers {
            let age = now.nanoseconds(since: peer.heard)
            guard age < Self.votingNanoseconds else { continue }
            clocks[peer.id] = peer.clock.advanced(byMicroseconds: Int(age / 1_000))
        }
        guard clocks.count > 2 else { return leader.flatMap { clocks[$0] } }
        return clocks.values.sorted()[(clocks.count - 1) / 2]
    }

    /// Microseconds that this node's clock is ahead of the middle of all; nil: it knows no other.
    func difference(now: Instant) -> Int64? {
        let known = peers.filter { now.nanoseconds(since: $0.heard) < Self.staleNanoseconds }
        guard !known.isEmpty else { return nil }
        let clocks = ([0] + known.map(\.ahead)).sorted()
        let (low, high) = (clocks[(clocks.count - 1) / 2], clocks[clocks.count / 2])
        return -(low / 2 + high / 2)
    }
}
