import Records

/// Since when a node is not reached, and why: for a line in the log once in a while.
struct Absence {
    /// Shorter ones are not told of: restarts, an election.
    static let patienceNanoseconds: UInt64 = 5_000_000_000
    /// From one line to the next about the same node.
    static let pauseNanoseconds: UInt64 = 60_000_000_000

    private var since: Instant?
    private var nextReport = Instant.zero
    private var reason = ""

    /// An attempt to reach it has failed, or the connection is lost.
    mutating func note(_ reason: String, now: Instant) {
        self.reason = reason
        guard since == nil else { return }
        since = now
        nextReport = now.advanced(byNanoseconds: Self.patienceNanoseconds)
    }

    /// It is reached.
    mutating func end() { self = Absence() }

    /// The length of the outage, and why the last attempt failed; nil if no report is due.
    mutating func report(now: Instant) -> (nanoseconds: UInt64, reason: String)? {
        guard let since, now >= nextReport else { return nil }
        nextReport = now.advanced(byNanoseconds: Self.pauseNanoseconds)
        return (now.nanoseconds(since: since), reason)
    }
}
