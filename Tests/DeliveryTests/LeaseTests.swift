import Records
import Testing

@testable import Delivery

/// A gateway's side of the lease of a sink, with a directory that the test writes.
private struct Holder {
    static let own: Identifier = .init(high: 1, low: 1)
    static let other: Identifier = .init(high: 2, low: 2)

    var record: LeaseRecord = Holder.record(createdAt: 5, round: 0)
    var lease: Lease
    var now: Instant = .init(nanoseconds: 100_000_000_000)
    var wall: Timestamp { Timestamp(microseconds: Int64(now.nanoseconds / 1_000)) }

    init() {
        lease = Lease(holder: Self.own, record: record, now: now)
    }

    static func record(createdAt: Int64, round: UInt32) -> LeaseRecord {
        LeaseRecord(
            subject: .subscription(SubscriptionID(9)),
            generation: RowGeneration(createdAt: Timestamp(microseconds: createdAt), round: round),
            termNanoseconds: LeaseTerm.sinkNanoseconds, holder: Identifier(high: 0, low: 0),
            until: .absent)
    }

    var isValid: Bool { lease.isValid(now: now) }

    mutating func pass(_ seconds: UInt64) {
        now = now.advanced(byNanoseconds: seconds * 1_000_000_000)
    }

    mutating func request(position: UInt64 = 0, delaySeconds: UInt64 = 0) -> LeaseRequest? {
        lease.request(
            position: Sequence(position), claimDelayNanoseconds: delaySeconds * 1_000_000_000,
            at: Moment(now: now, wall: wall))
    }

    /// The directory shows an entry of this moment that names `holder`.
    @discardableResult
    mutating func log(_ holder: Identifier) -> Lease.Transition {
        record.holder = holder
        record.until = .untilReleased
        return lease.observe(record, now: now)
    }

    mutating func logRelease() {
        record.until = .absent
        lease.observe(record, now: now)
    }

    /// Claims the free lease and has it confirmed.
    mutating func acquire() throws {
        let claim: LeaseRequest? = request()
        try #require(claim != nil)
        let transition: Lease.Transition = log(Self.own)
        #expect(transition == .acquired)
        #expect(!isValid, "the entry alone is no grant")
        let renewal: LeaseRequest? = request()
        lease.receive(LeaseGrant(for: try #require(renewal)))
    }
}

@Suite struct LeaseTests {
    @Test func `a lease ends before its term without a renewal`() throws {
        var holder = Holder()
        try holder.acquire()
        holder.pass(28)
        #expect(holder.isValid)
        #expect(!holder.lease.isValid(forNanoseconds: 1_000_000_000, now: holder.now))
        holder.pass(1)
        #expect(!holder.isValid)
    }

    @Test func `a late grant counts from its request`() throws {
        var holder = Holder()
        holder.log(Holder.own)
        let request: LeaseRequest? = holder.request()
        holder.pass(28)
        holder.lease.receive(LeaseGrant(for: try #require(request)))
        #expect(holder.isValid)
        holder.pass(1)
        #expect(!holder.isValid)
    }

    @Test func `a lost claim does not shorten a later lease`() throws {
        var holder = Holder()
        let lost: LeaseRequest? = holder.request()
        holder.log(Holder.other)
        let during: LeaseRequest? = holder.request()
        #expect(lost != nil && during == nil)
        holder.pass(600)
        holder.logRelease()
        try holder.acquire()
        #expect(holder.lease.isValid(forNanoseconds: 25_000_000_000, now: holder.now))
    }

    @Test func `a lease is void once the directory ends it`() throws {
        var released = Holder()
        try released.acquire()
        var replaced: Holder = released
        released.logRelease()
        let transition: Lease.Transition = replaced.log(Holder.other)
        #expect(!released.isValid && !replaced.isValid && transition == .lost)
    }

    @Test func `a grant for a deleted row does not count for the new one`() throws {
        var holder = Holder()
        try holder.acquire()
        holder.pass(1)
        let request: LeaseRequest? = holder.request(position: 40)
        holder.record = Holder.record(createdAt: 6, round: 0)
        let transition: Lease.Transition = holder.log(Holder.own)
        holder.lease.receive(LeaseGrant(for: try #require(request)))
        #expect(transition == .recreated && !holder.isValid)
    }

    @Test func `the holder keeps its lease in a new round`() throws {
        var holder = Holder()
        try holder.acquire()
        holder.record = Holder.record(createdAt: 5, round: 1)
        let transition: Lease.Transition = holder.log(Holder.own)
        holder.pass(1)
        let request: LeaseRequest? = holder.request(position: 3)
        #expect(transition == .newRound && holder.isValid)
        #expect(request?.change.generation.round == 1 && request?.change.position == Sequence(3))
    }

    @Test func `a claim waits for its delay, has no position, and is repeated each second`() {
        var holder = Holder()
        var positions: [UInt64?] = []
        for seconds: UInt64 in [0, 1, 1, 0, 1] {
            holder.pass(seconds)
            positions.append(holder.request(position: 7, delaySeconds: 2)?.change.position.value)
        }
        #expect(positions == [nil, nil, 0, nil, 0])
    }

    @Test func `a lease that rules 3 have logged is claimed after its term, whatever its end`() {
        var holder = Holder()
        holder.record.holder = Holder.other
        holder.record.until = holder.wall.advanced(byMicroseconds: 86_400_000_000)
        holder.lease.observe(holder.record, now: holder.now)
        holder.pass(59)
        let early = holder.request()
        holder.pass(1)
        let due = holder.request()
        #expect(early == nil && due != nil)
    }

    @Test func `only the holder releases, with its position`() throws {
        var holder = Holder()
        let early: LeaseRequest? = holder.lease.release()
        try holder.acquire()
        let release: LeaseRequest? = holder.lease.release(position: Sequence(8))
        #expect(early == nil && !holder.isValid)
        #expect(
            release?.change == holder.record.change(.release, by: Holder.own, position: Sequence(8))
        )
    }
}
