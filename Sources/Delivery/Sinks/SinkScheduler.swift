import Bytes
import ClusterClient
package import Ledger
package import PeerWire
package import Records

// Invariants:
// - events go to a receiver only while this gateway holds the sink's lease, with certainty and for as long as an attempt
//   may take: so one gateway at a time delivers, in order
// - everything in front of a line's position was taken by the receiver, or developers were told that it never will be
// - of one sink there is one attempt at a time
// - an attempt has only rows that were requested after the newest known erasure, and begins only while this gateway
//   would hear of another one

/// What this gateway does about sinks: which it delivers to, what it reads for them, what it reports.
///
/// Where a sink stands is in the directory. What was taken since then goes there once a second, so after a crash up to
/// a second's worth comes twice.
package struct SinkScheduler: Sendable {
    /// From the look-up of the receiver's name to the last byte of a request.
    package static let sendingNanoseconds: UInt64 = 8_000_000_000
    /// Standard Webhooks ask for 15 to 30 seconds.
    package static let answerNanoseconds: UInt64 = 15_000_000_000
    /// How far the clocks of two leaders may be apart: a lease counts for so much less.
    private static let clockNanoseconds: UInt64 = 5_000_000_000
    /// After so long without a yes developers are told.
    static let troubleNanoseconds: UInt64 = 600_000_000_000
    private static let longestPauseNanoseconds: UInt64 = 300_000_000_000
    /// The longest time for which a receiver can ask.
    private static let longestPatienceSeconds: UInt64 = 3_600
    /// What the directory does not show is said again after so long.
    private static let repeatNanoseconds: UInt64 = 1_000_000_000
    /// How long a sink that is free waits for a gateway that has fewer, for each that this one has.
    private static let courtesyNanoseconds: UInt64 = 300_000_000
    /// Between two looks at all sinks while nothing happens.
    private static let lookNanoseconds: UInt64 = 50_000_000
    /// Without news from the cluster for so long, no attempt begins: an event may have been erased.
    private static let silenceNanoseconds: UInt64 = 3_000_000_000
    /// Bytes of rows that are read at a time.
    static let readBytes: UInt32 = 512 * 1_024

    /// Events on their way to a receiver.
    package struct Attempt: Sendable {
        package let sink: SubscriptionID
        package let name: String
        package let form: Sink
        package let number: UInt64
        package let rows: [UInt8]
        /// The newest erasure that the rows reflect.
        package let erasedThrough: LogIndex
        /// Where they end among those that were read, how many they are, and the last one's sequence.
        fileprivate let end: Int
        fileprivate let count: Int
        fileprivate let last: Sequence
    }

    package struct Question: Sendable {
        package let exchange: ExchangeID
        package let row: SubscriptionRow
        /// The answer has to come from somebody who has all below this.
        package let known: Sequence
        package let from: Sequence
        package let waits: Bool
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
    private var isClosed = false
    private var lines: [SubscriptionID: Line] = [:]
    private var lastNumber: UInt64 = 0
    private var nextLook = Instant.zero
    private var isDue = true

    /// To be carried out now.
    package var attempts: [Attempt] = []
    package var questions: [Question] = []
    /// For the leader.
    package var uses: [SubscriptionUse] = []
    package var reports: [MailReport] = []

    package init(gateway: Identifier) { self.gateway = gateway }

    /// Whether events are on their way.
    package var isTrying: Bool { lines.values.contains { $0.attempt != nil } }

    /// This gateway is about to end: no further attempt begins.
    package mutating func close() { isClosed = true }

    /// What it says to the leader last. A sink with an attempt under way is free when its lease is over.
    package func leave() -> [MailReport] {
        lines.filter { $0.value.holdsUntil > .zero && $0.value.attempt == nil }.map { id, line in
            .sink(
                SinkReport(
                    sink: id, reader: gateway, round: line.round, .released(line.position)))
        }
    }

    // MARK: Deciding

    /// Decides what is to be done, by the directory as it is now.
    package mutating func advance(_ directory: Directory, at moment: Moment) {
        guard isDue || moment.now >= nextLook else { return }
        isDue = false
        nextLook = moment.now.advanced(byNanoseconds: Self.lookNanoseconds)
        let rows = directory.sinks
        if lines.count > rows.count {
            lines = lines.filter { id, _ in rows.contains { $0.id == id } }
        }
        let held = lines.values.count { $0.holdsUntil > moment.now }
        for row in rows {
            var line = lines[row.id] ?? Line(row)
            advance(&line, row, directory, held: held, at: moment)
            lines[row.id] = line
        }
    }

    private mutating func advance(
        _ line: inout Line, _ row: SubscriptionRow, _ directory: Directory, held: Int,
        at moment: Moment
    ) {
        guard let sink = row.sink else { return }
        let now = moment.now
        line.see(row, gateway, now: now)
        let isMine = row.reader == gateway && line.holdsUntil > .zero
        let isWanted = sink.pause == nil && names.contains(row.name) && !isClosed
        if isMine || isWanted { use(&line, row, directory, held: held, at: moment) }
        guard isWanted, isMine else { return }
        if tell(&line, row, sink, now: now) { return }
        let attemptNanoseconds = Self.sendingNanoseconds + Self.answerNanoseconds
        guard now.advanced(byNanoseconds: attemptNanoseconds) <= line.holdsUntil,
            line.attempt == nil, now >= line.pausesUntil
        else { return }
        lastNumber += 1
        if line.erasedThrough < erasedThrough { line.discardRows() }
        if line.offset < line.rows.count {
            guard now <= heardAt.advanced(byNanoseconds: Self.silenceNanoseconds) else { return }
            let attempt = line.attempt(row, sink, number: lastNumber)
            line.attempt = attempt
            attempts.append(attempt)
        } else if line.question == nil {
            // The low half of others' names is the place of a connection.
            let exchange = ExchangeID(lastNumber << 32 | UInt64(UInt32.max))
            line.question = exchange
            line.erasedThrough = erasedThrough
            questions.append(
                Question(
                    exchange: exchange, row: row, known: line.known, from: line.next,
                    waits: line.next >= line.known))
        }
    }

    /// Claims the sink, keeps it, and has the log remember how far it is.
    private mutating func use(
        _ line: inout Line, _ row: SubscriptionRow, _ directory: Directory, held: Int,
        at moment: Moment
    ) {
        let isMine = row.reader == gateway && line.holdsUntil > .zero
        let use = SubscriptionUse(
            subscription: row.id, reader: gateway, position: isMine ? line.position : .zero)
        guard directory.isNews(use, at: moment.wall) else {
            line.freeSince = nil
            return
        }
        let now = moment.now
        let free = line.freeSince ?? now
        line.freeSince = free
        let courtesy = isMine ? 0 : UInt64(held) * Self.courtesyNanoseconds
        guard now >= free.advanced(byNanoseconds: courtesy),
            Self.isOver(line.usedAt, Self.repeatNanoseconds, now)
        else { return }
        line.usedAt = now
        line.askedAt = line.askedAt ?? now
        uses.append(use)
    }

    /// Tells of what the directory does not show yet. True while nothing else may go on.
    private mutating func tell(
        _ line: inout Line, _ row: SubscriptionRow, _ sink: Sink, now: Instant
    ) -> Bool {
        var news: SinkReport.News?
        if let refusal = line.refusal {
            guard row.position <= refusal.sequence else {
                line.pass(refusal.end, last: refusal.sequence)
                line.refusal = nil
                return false
            }
            news = .refused(refusal.sequence, refusal.reason)
        } else if let reason = line.halt {
            news = .paused(reason)
        } else if let since = line.failingSince {
            if sink.trouble == nil, Self.isOver(since, Self.troubleNanoseconds, now) {
                news = .failing(line.reason)
            }
        } else if sink.trouble != nil, line.hasDelivered {
            news = .recovered
        }
        if let news, Self.isOver(line.toldAt, Self.repeatNanoseconds, now) {
            line.toldAt = now
            reports.append(
                .sink(SinkReport(sink: row.id, reader: gateway, round: sink.round, news)))
        }
        return line.refusal != nil || line.halt != nil
    }

    private static func isOver(_ since: Instant?, _ nanoseconds: UInt64, _ now: Instant) -> Bool {
        since.map { now >= $0.advanced(byNanoseconds: nanoseconds) } ?? true
    }

    // MARK: What came of it

    /// Whether a delivery of the cluster is for a sink.
    package static func isOfSink(_ exchange: ExchangeID) -> Bool {
        UInt32(truncatingIfNeeded: exchange.value) == .max
    }

    /// Rows to be delivered; nil: nobody answered.
    package mutating func take(_ slice: Slice?, of exchange: ExchangeID, now: Instant) {
        guard let id = lines.first(where: { $0.value.question == exchange })?.key else { return }
        isDue = true
        lines[id]?.question = nil
        guard let slice else { return }
        guard slice.head.outcome == .found else {
            let reason = String(decoding: slice.rows, as: UTF8.self)
            lines[id]?.fail("what is stored there is damaged: \(reason)", seconds: nil, now: now)
            return
        }
        lines[id]?.take(slice)
    }

    /// A sink's read was refused: the sink is paused with the reason.
    package mutating func refuseRead(of exchange: ExchangeID, _ reason: String, now: Instant) {
        guard let id = lines.first(where: { $0.value.question == exchange })?.key else { return }
        take(nil, of: exchange, now: now)
        lines[id]?.halt = reason
    }

    /// An erasure overtook the attempt before its request was sent. That is no failure.
    package mutating func withdraw(_ attempt: Attempt) {
        guard lines[attempt.sink]?.attempt?.number == attempt.number else { return }
        isDue = true
        lines[attempt.sink]?.attempt = nil
    }

    package mutating func finished(_ attempt: Attempt, _ outcome: SinkOutcome, now: Instant) {
        guard lines[attempt.sink]?.attempt?.number == attempt.number else { return }
        isDue = true
        lines[attempt.sink]?.finish(attempt, outcome, now: now)
    }
}

extension SinkScheduler {
    /// One sink as this gateway sees it.
    fileprivate struct Line: Sendable {
        var round: UInt32
        /// The lease as it was seen last, since when it is asked for, and how long it counts.
        var readUntil = Timestamp.absent
        var askedAt: Instant?
        var holdsUntil = Instant.zero
        var freeSince: Instant?
        var usedAt: Instant?

        /// Everything in front of it was taken.
        var position: Sequence
        /// Behind what was read.
        var next: Sequence
        /// Where the log ended when somebody said so last.
        var known: Sequence
        /// What was read, and how much of it was taken.
        var rows: [UInt8] = []
        var offset = 0
        /// The newest erasure that was known when the rows were requested.
        var erasedThrough: LogIndex = .zero
        var question: ExchangeID?
        var attempt: Attempt?

        /// Of the next request: after a refusal fewer, until the event stands alone.
        var eventLimit = 1
        var pausesUntil = Instant.zero
        var failures: UInt32 = 0
        var failingSince: Instant?
        var reason = ""
        var refusal: (sequence: Sequence, reason: String, end: Int)?
        var halt: String?
        var toldAt: Instant?
        var hasDelivered = false

        init(_ row: SubscriptionRow) {
            round = row.sink?.round ?? 0
            (position, next, known) = (row.position, row.position, row.position)
            eventLimit = row.sink.map(SinkEncoder.eventLimit) ?? 1
        }

        /// A lease that this gateway asked for counts from when it asked, never from when it heard.
        mutating func see(_ row: SubscriptionRow, _ gateway: Identifier, now: Instant) {
            if let sink = row.sink, sink.round != round || sink.pause != nil {
                round = sink.round
                (halt, failingSince, failures, pausesUntil) = (nil, nil, 0, .zero)
            }
            guard row.reader == gateway else {
                // Whoever has it now goes on from what the log says.
                if holdsUntil > .zero { self = Line(row) }
                // A claim that another gateway won must not date a later lease.
                if row.readUntil != readUntil { (readUntil, askedAt) = (row.readUntil, nil) }
                return
            }
            guard row.readUntil != readUntil else { return }
            readUntil = row.readUntil
            guard let asked = askedAt else { return }
            askedAt = nil
            if holdsUntil == .zero {
                (position, next, known) = (row.position, row.position, row.position)
            }
            let length = UInt64(SubscriptionRow.lease) * 1_000 - SinkScheduler.clockNanoseconds
            holdsUntil = asked.advanced(byNanoseconds: length)
        }

        mutating func take(_ slice: Slice) {
            rows = slice.rows
            offset = 0
            next = slice.head.next
            known = max(known, slice.head.end)
            if rows.isEmpty { position = next }
        }

        /// Forgets the rows that were not delivered, so that they are read again.
        mutating func discardRows() { (rows, offset, next) = ([], 0, position) }

        /// As many of the next events as go into one request.
        func attempt(_ row: SubscriptionRow, _ sink: Sink, number: UInt64) -> Attempt {
            var (count, end, start) = (0, offset, offset)
            let bytes = rows.span
            while count < eventLimit, end < bytes.count {
                start = end
                end = bytes.lineFeed(from: end, end: bytes.count) + 1
                count += 1
            }
            let last = RowSequence(bytes.extracting(start..<end - 1)).value
            return Attempt(
                sink: row.id, name: row.name, form: sink, number: number,
                rows: Array(rows[offset..<end]), erasedThrough: erasedThrough, end: end,
                count: count, last: Sequence(last))
        }

        /// Everything in front of `end` is done with.
        mutating func pass(_ end: Int, last: Sequence) {
            position = last.advanced(by: 1)
            offset = end
            guard offset >= rows.count else { return }
            (rows, offset) = ([], 0)
            position = next
        }

        mutating func finish(_ attempt: Attempt, _ outcome: SinkOutcome, now: Instant) {
            self.attempt = nil
            switch outcome {
            case .taken:
                pass(attempt.end, last: attempt.last)
                (failures, failingSince, hasDelivered) = (0, nil, true)
                eventLimit = min(eventLimit * 2, SinkEncoder.eventLimit(attempt.form))
            case .takenInPart(let reason): refusal = (attempt.last, reason, attempt.end)
            case .refused(let reason, let event):
                guard attempt.count > 1 else {
                    refusal = (attempt.last, reason, attempt.end)
                    return
                }
                // Those in front of it first, which may come twice; then it is the first one, and stands alone.
                let wanted = event.map { min(max($0, 1), attempt.count - 1) }
                eventLimit = wanted ?? attempt.count / 2
            case .later(let reason, let seconds): fail(reason, seconds: seconds, now: now)
            case .paused(let reason): halt = reason
            }
        }

        mutating func fail(_ reason: String, seconds: UInt64?, now: Instant) {
            failingSince = failingSince ?? now
            self.reason = reason
            let pause = min(
                1_000_000_000 << UInt64(min(failures, 10)), SinkScheduler.longestPauseNanoseconds)
            failures += 1
            let asked = min(seconds ?? 0, SinkScheduler.longestPatienceSeconds) * 1_000_000_000
            pausesUntil = now.advanced(byNanoseconds: max(pause, asked))
        }
    }
}
