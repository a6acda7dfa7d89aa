import BugZoo
package import ClusterClient
package import Ledger
package import PeerWire
package import Records

// Invariants:
// - events go to a receiver only while this gateway's lease is valid for as long as an attempt may
//   take: so one gateway at a time delivers, in order
// - every selected event before a reported position was taken by the receiver, or is listed as skipped
// - of one sink there is one attempt at a time
// - an attempt has only rows that were requested after the newest known erasure, and begins only while
//   this gateway would hear of another one

/// Schedules a gateway's reads, deliveries and reports for sinks.
///
/// A sink's position is saved in the directory once a second, so after a crash up to a second's
/// worth of events is delivered twice.
///
/// - One report lists a refused event and moves the position past it, so nothing is skipped unlisted.
/// - Idle sinks read together, after 1 ms for each further sink. Otherwise every post would cost a read
///   for each sink.
/// - Errors are logged in Daybook's own words, because a receiver's could quote an event that no
///   erasure would then find.
package struct SinkScheduler: Sendable {
    /// Time for a sink's request, from the look-up of the receiver's name to the last byte sent.
    package static let sendingNanoseconds: UInt64 = 8_000_000_000
    /// Time for the response of a sink's receiver. Standard Webhooks ask for 15 to 30 seconds.
    package static let answerNanoseconds: UInt64 = 15_000_000_000
    /// How long a sink that is free waits for a gateway that has fewer, for each that this one has.
    private static let courtesyNanoseconds: UInt64 = 300_000_000
    /// Between two looks at all sinks while nothing happens.
    private static let lookNanoseconds: UInt64 = 50_000_000
    /// Between two rounds of reads for idle sinks, for each further sink of this gateway. So together
    /// they make about 1,000 reads a second, however many events pass that they do not select.
    private static let idleReadNanoseconds: UInt64 = 1_000_000
    /// Without news from the cluster for so long, no attempt begins: an event may have been erased.
    private static let silenceNanoseconds: UInt64 = 3_000_000_000
    /// Bytes of rows that are read at a time.
    private static let readBytes: UInt32 = 512 * 1_024

    /// Events on their way to a receiver.
    package struct Attempt: Sendable {
        package let sink: SubscriptionID
        package let name: String
        /// Without its history, so that it changes only with the settings.
        package let form: Sink
        package let number: UInt64
        package let rows: [UInt8]
        /// The newest erasure that the rows reflect.
        package let erasedThrough: LogIndex
    }

    /// A read of events for a sink.
    package struct Question: Sendable {
        package let exchange: ExchangeID
        package let row: SubscriptionRow
        /// The answer has to come from somebody who has all below this.
        package let known: Sequence
        package let from: Sequence
        /// The end of a skipped range that is sent again; nil for new events.
        package let until: Sequence?
        package let waits: Bool
        fileprivate let matchLimit: UInt32
        fileprivate let resources: EventFilter.Resources

        /// The slice to request from a node. `filter` has the conditions of the row.
        package func slice(filter: EventFilter) -> SliceRequest {
            var slice = SliceRequest(
                from: from, until: until, form: .rows, byteLimit: SinkScheduler.readBytes,
                filter: filter)
            slice.filter.resources = resources
            slice.matchLimit = matchLimit
            slice.waits = waits
            return slice
        }
    }

    /// Names this gateway in leases.
    let gateway: Identifier
    /// Sinks that this gateway has what it needs for.
    package var names: Set<String> = [] {
        didSet { if names != oldValue { isDue = true } }
    }
    /// The newest erasure that this gateway knows of, and when that was last known to be true.
    package var erasedThrough: LogIndex = .zero
    package var heardAt: Instant = .zero
    private var isClosed: Bool = false
    private var states: [SubscriptionID: SinkState] = [:]
    private var lastNumber: UInt64 = 0
    private var lastLook: Moment = .init(now: .zero, wall: Timestamp(microseconds: 0))
    /// The directory's version at the last check.
    private var version: UInt64 = 0
    private var isDue: Bool = true
    /// When idle sinks may read again.
    private var idleReadAt: Instant = .zero

    /// When `advance` has a read to begin although nothing arrives.
    package private(set) var deadline: Instant?
    /// To be carried out now.
    package var attempts: [Attempt] = []
    package var questions: [Question] = []
    /// Reports to send to the leader, in order.
    package var reports: [MailReport] = []
    package var leaseRequests: [LeaseRequest] = []

    package init(gateway: Identifier) { self.gateway = gateway }

    /// Whether events are on their way.
    package var isTrying: Bool { states.values.contains { $0.flight != nil } }

    /// Whether this gateway may rely on the sink's lease now.
    package func holds(_ sink: SubscriptionID, now: Instant) -> Bool {
        states[sink]?.lease.isValid(now: now) ?? false
    }

    /// This gateway is about to end: no further attempt begins.
    package mutating func close() { isClosed = true }

    /// The lease releases to send at shutdown. A sink with an attempt in flight keeps its lease
    /// until it expires.
    package mutating func leave() -> [LeaseRequest] {
        var releases: [LeaseRequest] = []
        for id in states.keys.sorted() {
            guard var state = states[id], state.flight == nil,
                let release = state.lease.release(position: state.cursor.position)
            else { continue }
            releases.append(release)
            states[id] = state
        }
        return releases
    }

    // MARK: Deciding

    /// Decides what is to be done, by the directory as it is now.
    package mutating func advance(_ directory: Directory, at moment: Moment) {
        let isLate: Bool = moment.now.nanoseconds(since: lastLook.now) >= Self.lookNanoseconds
        let hasIdleReads: Bool = deadline.map { $0 <= moment.now } ?? false
        guard isDue || isLate || hasIdleReads || directory.version != version else { return }
        (isDue, lastLook, version, deadline) = (false, moment, directory.version, nil)
        // The state of a deleted sink stays until its attempt ends, for a new one of the same name.
        for (id, state) in states where state.flight == nil && directory.subscription(id) == nil {
            states[id] = nil
        }
        let heldCount: Int = states.values.count { $0.lease.isValid(now: moment.now) }
        let mayReadIdle: Bool = moment.now >= idleReadAt
        for row in directory.sinks {
            guard let sink = row.sink else { continue }
            var state: SinkState =
                states.removeValue(forKey: row.id)
                ?? SinkState(
                    row, sink, lease: Lease(holder: gateway, record: row.lease, now: moment.now))
            advance(&state, row, sink, heldCount: heldCount, mayReadIdle: mayReadIdle, at: moment)
            states[row.id] = state
        }
    }

    private mutating func advance(
        _ state: inout SinkState, _ row: SubscriptionRow, _ sink: Sink, heldCount: Int,
        mayReadIdle: Bool, at moment: Moment
    ) {
        let now: Instant = moment.now
        state.observe(row, sink, now: now)
        let isWanted: Bool = sink.pause == nil && names.contains(row.name) && !isClosed
        let isUnfinished: Bool = state.flight != nil || state.cursor.position > row.position
        if isWanted || state.lease.isMine && isUnfinished,
            let request = state.lease.request(
                position: state.cursor.position,
                claimDelayNanoseconds: UInt64(heldCount) * Self.courtesyNanoseconds,
                at: moment)
        {
            leaseRequests.append(request)
        }
        guard state.lease.isMine else { return }
        for news in state.news(sink, now: now) {
            let report = SinkReport(
                sink: row.id, reader: gateway, round: sink.round,
                createdAt: row.createdAt, news)
            reports.append(.sink(report))
        }
        let duration: UInt64 = Self.sendingNanoseconds + Self.answerNanoseconds
        guard isWanted, state.isReady(now: now),
            state.lease.isValid(forNanoseconds: duration, now: now)
        else { return }
        if state.cursor.hasRows, state.cursor.erasedThrough < erasedThrough,
            !PlantedBug.rowsOutliveErasure.isPlanted
        {
            state.cursor.discardRows()
        }
        if state.cursor.hasRows {
            guard now.nanoseconds(since: heardAt) <= Self.silenceNanoseconds else { return }
            beginAttempt(&state, row, sink)
        } else if state.cursor.question == nil {
            if state.cursor.isIdle {
                guard mayReadIdle else {
                    deadline = idleReadAt
                    return
                }
                let others = UInt64(max(heldCount - 1, 0))
                idleReadAt = now.advanced(byNanoseconds: others * Self.idleReadNanoseconds)
            }
            beginRead(&state, row, sink)
        }
    }

    private mutating func beginAttempt(
        _ state: inout SinkState, _ row: SubscriptionRow, _ sink: Sink
    ) {
        lastNumber += 1
        let (batch, rows) = state.cursor.batch(limit: state.eventLimit)
        state.flight = SinkState.Flight(number: lastNumber, batch: batch)
        var settings: Sink = sink
        settings.history = SinkHistory()
        attempts.append(
            Attempt(
                sink: row.id, name: row.name, form: settings, number: lastNumber, rows: rows,
                erasedThrough: state.cursor.erasedThrough))
    }

    private mutating func beginRead(_ state: inout SinkState, _ row: SubscriptionRow, _ sink: Sink)
    {
        lastNumber += 1
        let exchange = ExchangeID(lastNumber, of: .sink)
        state.cursor.beginRead(exchange, erasedThrough: erasedThrough)
        let cursor: SinkCursor = state.cursor
        let isResend: Bool = cursor.resend != nil
        let administration: EventFilter.Resources =
            PlantedBug.filterHidesErasures.isPlanted ? .all : .allAdministration
        questions.append(
            Question(
                exchange: exchange, row: row, known: cursor.known, from: cursor.next,
                until: cursor.resend?.sequences.upperBound,
                waits: !isResend && cursor.next >= cursor.known,
                // Each request of a resend is logged, and the rest of its range is read anew.
                matchLimit: isResend ? UInt32(state.eventLimit) : .max,
                resources: sink.options.contains(.administration) ? administration : .auditEvents))
    }

    // MARK: What came of it

    package mutating func receive(_ grant: LeaseGrant) {
        guard case .subscription(let id) = grant.subject, states[id] != nil else { return }
        isDue = true
        states[id]?.lease.receive(grant)
    }

    /// Rows to be delivered; nil: nobody answered.
    package mutating func take(_ slice: Slice?, of exchange: ExchangeID, now: Instant) {
        guard let id = endRead(exchange), let slice else { return }
        guard slice.head.outcome == .found else {
            let reason = String(decoding: slice.rows, as: UTF8.self)
            let moment: Moment = self.moment(now)
            states[id]?.fail("what is stored there is damaged: \(reason)", seconds: nil, at: moment)
            return
        }
        states[id]?.take(slice)
    }

    /// A sink's read was refused: the sink is paused with the reason.
    package mutating func refuseRead(of exchange: ExchangeID, _ reason: String, now: Instant) {
        guard let id = endRead(exchange) else { return }
        let moment: Moment = self.moment(now)
        states[id]?.halt(reason, at: moment)
    }

    /// The sink that waited for this read; nil if it no longer does.
    private mutating func endRead(_ exchange: ExchangeID) -> SubscriptionID? {
        guard let id = states.first(where: { $0.value.cursor.question == exchange })?.key else {
            return nil
        }
        isDue = true
        states[id]?.cursor.question = nil
        return id
    }

    /// An erasure overtook the attempt before its request was sent. That is no failure.
    package mutating func withdraw(_ attempt: Attempt) {
        guard states[attempt.sink]?.flight?.number == attempt.number else { return }
        isDue = true
        states[attempt.sink]?.flight = nil
    }

    package mutating func finished(_ attempt: Attempt, _ outcome: SinkOutcome, now: Instant) {
        guard states[attempt.sink]?.flight?.number == attempt.number else { return }
        isDue = true
        let moment: Moment = self.moment(now)
        states[attempt.sink]?.finish(outcome, of: attempt.form, at: moment)
    }

    /// `now` with its time of day, counted from the last look.
    private func moment(_ now: Instant) -> Moment {
        let elapsed = Int(now.nanoseconds(since: lastLook.now) / 1_000)
        return Moment(now: now, wall: lastLook.wall.advanced(byMicroseconds: elapsed))
    }
}
