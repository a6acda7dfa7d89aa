import Records

/// Notices that the process stood still, as a machine does while it is moved to another host: that it heard nobody
/// meanwhile says nothing of them, until they had the time to speak. And what it reads first is old.
struct Standstill {
    /// A beat that is so much overdue had been held up. For as long afterwards, sockets may deliver
    /// what waited in them.
    static let nanoseconds: UInt64 = 1_000_000_000
    /// After that, nodes have so long to send a new status.
    static let graceNanoseconds: UInt64 = 2_000_000_000

    private var next = Instant.never
    private var lastBeat: Instant?
    private var graceUntil = Instant.zero
    /// The last beat before the standstill, and until when input may be that old.
    private var backlog: (since: Instant, until: Instant) = (.zero, .zero)

    /// Called again and again, `next` being when it will be the next time.
    mutating func beat(now: Instant, next: Instant) {
        if isOverdue(now: now) {
            backlog = (lastBeat ?? now, now.advanced(byNanoseconds: Self.nanoseconds))
            graceUntil = backlog.until.advanced(byNanoseconds: Self.graceNanoseconds)
        }
        lastBeat = now
        self.next = next
    }

    func isRecent(now: Instant) -> Bool { now < graceUntil || isOverdue(now: now) }

    /// The time by which to date input that is read now.
    func earliestArrival(now: Instant) -> Instant {
        now < backlog.until ? backlog.since : lastBeat ?? now
    }

    private func isOverdue(now: Instant) -> Bool {
        now.nanoseconds(since: next) > Self.nanoseconds
    }
}
