import BugZoo
package import Records

// Invariants:
// - a lease counts from when this gateway asked for it, never from when it heard the reply
// - it ends here, on the monotonic clock, before a leader lets anybody else have it
// - it is valid only while the directory names this gateway

/// One gateway's side of a lease: when to ask for it, and how long it may be relied on. The leader
/// confirms each renewal with a grant.
///
/// The holder deducts 1 s from the term for clock drift. The monotonic clock stops while a machine is
/// suspended, so a gateway that wakes can make one more attempt, which causes duplicates and loses
/// nothing.
package struct Lease: Sendable {
    /// Between two requests.
    package static let requestNanoseconds: UInt64 = 1_000_000_000
    /// Taken off each term, because the leader's clock may run faster than this one.
    static let driftNanoseconds: UInt64 = 1_000_000_000

    /// The change in the lease since the last check. After anything but `unchanged`, work starts
    /// again at the directory's position.
    package enum Transition: Equatable, Sendable {
        case unchanged
        /// The directory now names this gateway. The lease may not be valid yet.
        case acquired
        case lost
        /// The sink was resumed, changed or rewound. Its holder stays.
        case newRound
        /// The row was deleted and created again.
        case recreated
    }

    private let holder: Identifier
    private var record: LeaseRecord
    /// When the record's holder or end last changed.
    private var changedAt: Instant
    private var validUntil: Instant = .zero
    private var requestedAt: Instant?
    /// When this gateway first wanted the lease and found it free.
    private var freeSince: Instant?

    package init(holder: Identifier, record: LeaseRecord, now: Instant) {
        self.holder = holder
        self.record = record
        changedAt = now
    }

    /// Whether the directory names this gateway as the current or last holder.
    package var isMine: Bool { record.holder == holder }

    /// Whether nobody else can have the lease from now until `nanoseconds` later.
    package func isValid(forNanoseconds nanoseconds: UInt64 = 0, now: Instant) -> Bool {
        if PlantedBug.leaseOutlivesTerm.isPlanted { return validUntil > .zero }
        return now.advanced(byNanoseconds: nanoseconds) < validUntil
    }

    /// Takes in what the directory says now.
    @discardableResult
    package mutating func observe(_ latest: LeaseRecord, now: Instant) -> Transition {
        let previous: LeaseRecord = record
        guard latest.generation.createdAt == previous.generation.createdAt else {
            self = Lease(holder: holder, record: latest, now: now)
            return .recreated
        }
        record = latest
        if latest.holder != previous.holder || latest.until != previous.until {
            noteChange(now: now)
        }
        if isMine != (previous.holder == holder) { return isMine ? .acquired : .lost }
        return latest.generation == previous.generation ? .unchanged : .newRound
    }

    private mutating func noteChange(now: Instant) {
        changedAt = now
        requestedAt = nil
        freeSince = nil
        if !isMine || record.until == .absent { validUntil = .zero }
    }

    /// The claim or renewal to send now, if one is due. Call it at every look while the lease is
    /// wanted; without that the lease expires. A claim waits `claimDelayNanoseconds`, so that less
    /// busy gateways come first.
    package mutating func request(
        position: Sequence = .zero, claimDelayNanoseconds: UInt64 = 0, at moment: Moment
    ) -> LeaseRequest? {
        let now: Instant = moment.now
        if !isMine {
            guard isFree(at: moment) else { return nil }
            let since: Instant = freeSince ?? now
            freeSince = since
            guard now.nanoseconds(since: since) >= claimDelayNanoseconds else { return nil }
        }
        if let requestedAt, now.nanoseconds(since: requestedAt) < Self.requestNanoseconds {
            return nil
        }
        requestedAt = now
        let change: LeaseChange = record.change(
            .hold, by: holder, position: isMine ? position : .zero)
        return LeaseRequest(change, sentAt: now)
    }

    /// When `request` may have something to send, unless the directory changes before.
    package func nextRequest(now: Instant) -> Instant {
        let due: Instant? = requestedAt?.advanced(byNanoseconds: Self.requestNanoseconds)
        if let due, due > now { return due }
        return now.advanced(byNanoseconds: Self.requestNanoseconds)
    }

    /// Whether a claim can succeed. An end in the log's time is also over after one term on this
    /// gateway's clock, in case its wall clock is slow.
    private func isFree(at moment: Moment) -> Bool {
        guard record.until != .untilReleased else { return false }
        return record.until <= moment.wall
            || moment.now.nanoseconds(since: changedAt) >= record.loggedTermNanoseconds
    }

    /// Extends the lease. Grants for anything else are ignored.
    package mutating func receive(_ grant: LeaseGrant) {
        guard grant.subject == record.subject, grant.createdAt == record.generation.createdAt,
            grant.holder == holder, isMine, record.until == .untilReleased
        else { return }
        validUntil = max(validUntil, end(from: grant.sentAt))
    }

    private func end(from start: Instant) -> Instant {
        start.advanced(byNanoseconds: record.termNanoseconds - Self.driftNanoseconds)
    }

    /// Lets others have the lease at once; nil if this gateway does not hold it. Only for a gateway
    /// that ends: a release that arrives late would end a lease that it claimed afterwards.
    package mutating func release(position: Sequence = .zero) -> LeaseRequest? {
        guard isMine, record.until != .absent else { return nil }
        validUntil = .zero
        return LeaseRequest(record.change(.release, by: holder, position: position))
    }
}
