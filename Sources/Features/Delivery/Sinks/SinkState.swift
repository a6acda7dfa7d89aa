import BugZoo
import PeerWire
import Records

// Invariants:
// - the cursor passes a refused event only after the directory lists it as skipped
// - the outcome of an attempt counts only for the rows that it was made of
// - the cursor never passes a restart row: the sink waits there until it is rewound
// - nothing is sent while the directory has yet to show a skip, a resend or a pause

/// One sink as this gateway sees it: what its attempts mean, and what the log has to be told.
struct SinkState: Sendable {
    /// Refused events in a row that a sink skips. The next one pauses it: the fault is then more likely the
    /// receiver's than the events'.
    static let refusalLimit: Int = 5
    /// After so long without a success developers are notified.
    static let troubleNanoseconds: UInt64 = 600_000_000_000
    private static let longestBackoffNanoseconds: UInt64 = 300_000_000_000
    /// The longest wait that a receiver can ask for.
    private static let longestRetryAfterSeconds: UInt64 = 3_600
    /// The delay before a report is repeated if the directory does not show it.
    private static let repeatNanoseconds: UInt64 = 1_000_000_000
    /// Between two reports that only move the time of the last success.
    private static let successNanoseconds: UInt64 = 5_000_000_000

    /// The attempt under way.
    struct Flight: Sendable {
        let number: UInt64
        /// nil once its outcome no longer counts.
        var batch: SinkCursor.Batch?
    }

    /// A change that the directory has to show before anything else is sent.
    private enum Unlogged: Sendable {
        case skip(SkippedRange, SinkCursor.Batch)
        case resend(Range<Sequence>, missing: SkippedRange?)
        case pause(String)
    }

    var lease: Lease
    var cursor: SinkCursor
    var flight: Flight?
    /// Events in the next request. A refusal lowers it until the refused event stands alone.
    private(set) var eventLimit: Int
    private let restartRound: UInt32
    private let name: String
    /// nil unless the sink gets removals.
    private let copyStart: CopyStart?
    private var health: SinkHealth
    /// Whether the list of skipped ranges can take no more.
    private var isListFull: Bool = false
    private var unlogged: Unlogged?
    /// The end of a backoff, and of the gap that the service wants between requests.
    private var retryAt: Instant = .zero
    private var pacedUntil: Instant = .zero
    private var failureCount: UInt32 = 0
    private var failingSince: Instant?
    /// In a row, among new events and among those that are sent again.
    private var refusalCount: Int = 0
    private var resendRefusalCount: Int = 0
    /// Whether this gateway has seen the sink work since it took it over.
    private var hasWorked: Bool = false
    private var reportedAt: Instant?
    private var healthReportedAt: Instant?

    init(_ row: SubscriptionRow, _ sink: Sink, lease: Lease) {
        self.lease = lease
        cursor = SinkCursor(position: row.position)
        eventLimit = SinkEncoder.eventLimit(sink)
        restartRound = sink.history.restartRound
        health = sink.history.health
        name = row.name
        copyStart = row.wantsRemovals ? .time(row.copyBeganAt ?? .absent) : nil
    }

    // MARK: What the directory says

    mutating func observe(_ row: SubscriptionRow, _ sink: Sink, now: Instant) {
        switch lease.observe(row.lease, now: now) {
        case .unchanged: break
        case .newRound where sink.history.restartRound == restartRound: resume()
        case .newRound where PlantedBug.rewindKeepsCursor.isPlanted: resume()
        case .acquired, .lost, .recreated, .newRound: restart(row, sink)
        }
        isListFull = sink.history.isFull
        switch unlogged {
        case .skip(let range, let batch) where row.position == range.sequences.upperBound:
            cursor.pass(batch)
            unlogged = nil
        case .skip(let range, _) where row.position <= cursor.position && isListFull:
            halt("\(SinkHistory.skippedLimit) skips are listed; the next: \(range.reason)")
        case .resend where sink.history.nextResend != cursor.resend: unlogged = nil
        case .pause where sink.pause != nil: unlogged = nil
        case .skip, .resend, .pause, nil: break
        }
        // Another gateway has delivered while this one heard nothing.
        if row.position > cursor.position { restart(row, sink) }
        guard flight == nil, unlogged == nil else { return }
        cursor.turn(to: sink.history.nextResend)
        if cursor.resend == nil { resendRefusalCount = 0 }
    }

    /// Starts again from what the log says. An attempt under way is waited for, but does not count.
    private mutating func restart(_ row: SubscriptionRow, _ sink: Sink) {
        let previous: SinkState = self
        self = SinkState(row, sink, lease: lease)
        flight = previous.flight.map { Flight(number: $0.number, batch: nil) }
        pacedUntil = previous.pacedUntil
    }

    /// An administrator resumed the sink where it stood.
    private mutating func resume() {
        if case .pause = unlogged { unlogged = nil }
        (failingSince, failureCount, refusalCount, retryAt) = (nil, 0, 0, .zero)
        // A skip that is still to be listed counts towards the new round's limit.
        if case .skip = unlogged { refusalCount = 1 }
        health.isFailing = false
    }

    /// Whether a read or an attempt may begin, as far as earlier ones decide that.
    func isReady(now: Instant) -> Bool {
        flight == nil && unlogged == nil && now >= retryAt && now >= pacedUntil
    }

    // MARK: What the log has to be told

    /// The changes that the directory does not show yet, except those just reported.
    mutating func news(_ sink: Sink, now: Instant) -> [SinkReport.News] {
        var due: [SinkReport.News] = []
        if let news = change(of: sink, now: now),
            Self.isOver(reportedAt, Self.repeatNanoseconds, now)
        {
            reportedAt = now
            due.append(news)
        }
        guard health != sink.history.health else { return due }
        var logged: SinkHealth = sink.history.health
        if logged.lastSuccessAt != .absent { logged.lastSuccessAt = health.lastSuccessAt }
        let interval: UInt64 = logged == health ? Self.successNanoseconds : Self.repeatNanoseconds
        guard Self.isOver(healthReportedAt, interval, now) else { return due }
        healthReportedAt = now
        return due + [.health(health)]
    }

    private func change(of sink: Sink, now: Instant) -> SinkReport.News? {
        switch unlogged {
        case .skip(let range, _): return .skipped(range)
        case .resend(let sequences, let missing): return .resent(sequences, missing: missing)
        case .pause(let reason): return .paused(reason)
        case nil:
            guard sink.pause == nil else { return nil }
            guard let failingSince else {
                return sink.trouble != nil && hasWorked ? .recovered : nil
            }
            let isDue: Bool = Self.isOver(failingSince, Self.troubleNanoseconds, now)
            return isDue && sink.trouble == nil ? .failing(health.lastError) : nil
        }
    }

    private static func isOver(_ since: Instant?, _ nanoseconds: UInt64, _ now: Instant) -> Bool {
        since.map { now.nanoseconds(since: $0) >= nanoseconds } ?? true
    }

    private mutating func log(_ change: Unlogged) {
        unlogged = change
        reportedAt = nil
    }

    private mutating func halt(_ reason: String) { log(.pause(reason)) }

    mutating func halt(_ reason: String, at moment: Moment) {
        health.noteError(reason, isRetried: false, at: moment.wall)
        halt(reason)
    }

    // MARK: Reads

    mutating func take(_ slice: Slice) {
        cursor.take(slice, copyStart: copyStart)
        guard !cursor.hasRows else { return }
        guard let range = cursor.resend else {
            // The events that failed no longer need sending, for example after an erasure.
            if cursor.next >= cursor.known { endFailures() }
            return
        }
        let start: Sequence = range.sequences.lowerBound
        guard cursor.next > start else { return }
        // A wider range may have no selected event here, but a refused event was one.
        let isGone: Bool = range.cause == .refused
        let missing = SkippedRange(
            start..<cursor.next, cause: .refused,
            reason: "it was compacted, erased or expired, or the sink no longer selects it")
        log(.resend(start..<cursor.next, missing: isGone ? missing : nil))
    }

    // MARK: Attempts

    /// `sink` is as it was when the attempt began.
    mutating func finish(_ outcome: SinkOutcome, of sink: Sink, at moment: Moment) {
        let sent: SinkCursor.Batch? = flight?.batch
        flight = nil
        pacedUntil = moment.now.advanced(byNanoseconds: sink.kind.pacingNanoseconds)
        guard let batch = sent else { return }
        switch outcome {
        case .taken where cursor.isAtRestart:
            succeed(at: moment)
            halt(SinkPause.emptied(name))
        case .refused(let reason, _) where cursor.isAtRestart:
            halt(
                "its receiver refused to empty its copy (\(reason)). Empty it, then: "
                    + SinkPause.refillCommand(name),
                at: moment)
        case .taken:
            succeed(at: moment)
            eventLimit = min(eventLimit * 2, SinkEncoder.eventLimit(sink))
            guard let range = cursor.resend else { return cursor.pass(batch) }
            log(.resend(range.sequences.lowerBound..<cursor.sequence(after: batch), missing: nil))
        case .takenInPart where PlantedBug.partialSuccessIgnored.isPlanted: cursor.pass(batch)
        case .later where PlantedBug.failureCountsAsDelivered.isPlanted: cursor.pass(batch)
        case .takenInPart(let reason, let rejected, _):
            if rejected < batch.count { succeed(at: moment) }
            let range = SkippedRange(
                batch.sequences, count: min(rejected, UInt64(batch.count)),
                cause: batch.count == 1 ? .refused : .rejected, reason: reason)
            skip(range, batch, at: moment)
        case .refused(let reason, _)
        where batch.count == 1 || PlantedBug.refusalSkipsBatch.isPlanted:
            let range = SkippedRange(batch.sequences, cause: .refused, reason: reason)
            skip(range, batch, at: moment)
        case .refused(_, let event):
            // Those before it first, which may come twice; then it is the first one, and stands alone.
            eventLimit = event.map { min(max($0, 1), batch.count - 1) } ?? batch.count / 2
        case .later(let reason, let seconds): fail(reason, seconds: seconds, at: moment)
        case .paused(let reason): halt(reason, at: moment)
        }
    }

    private mutating func succeed(at moment: Moment) {
        endFailures()
        (refusalCount, resendRefusalCount) = (0, 0)
        health.lastSuccessAt = moment.wall
    }

    private mutating func endFailures() {
        (failureCount, failingSince, hasWorked) = (0, nil, true)
        health.isFailing = false
    }

    private mutating func skip(_ range: SkippedRange, _ batch: SinkCursor.Batch, at moment: Moment)
    {
        (failureCount, failingSince) = (0, nil)
        health.noteError(range.reason, isRetried: false, at: moment.wall)
        if let resend = cursor.resend { return keep(range, of: resend) }
        refusalCount += 1
        guard refusalCount <= Self.refusalLimit || PlantedBug.refusalsNeverPause.isPlanted else {
            return halt("\(refusalCount) refusals in a row: \(range.reason)")
        }
        if PlantedBug.skipNotListed.isPlanted { return cursor.pass(batch) }
        log(.skip(range, batch))
    }

    /// Part of a range that was sent again is still missing. That never pauses the sink. After too
    /// many refusals, or with a full list, the rest of the range stays listed without being tried.
    private mutating func keep(_ missing: SkippedRange, of resend: SkippedRange) {
        resendRefusalCount += 1
        let start: Sequence = resend.sequences.lowerBound
        let end: Sequence = resend.sequences.upperBound
        let givesUp: Bool = resendRefusalCount > Self.refusalLimit || isListFull
        guard givesUp, missing.sequences.upperBound < end else {
            return log(.resend(start..<missing.sequences.upperBound, missing: missing))
        }
        let rest = SkippedRange(
            missing.sequences.lowerBound..<end, count: resend.count, cause: resend.cause,
            reason: missing.reason)
        log(.resend(start..<end, missing: rest))
    }

    /// Waits longer after each failure, or as long as the receiver asks.
    mutating func fail(_ reason: String, seconds: UInt64?, at moment: Moment) {
        failingSince = failingSince ?? moment.now
        health.noteError(reason, isRetried: true, at: moment.wall)
        let backoff: UInt64 = min(
            1_000_000_000 << UInt64(min(failureCount, 10)), Self.longestBackoffNanoseconds)
        failureCount += 1
        let asked: UInt64 = min(seconds ?? 0, Self.longestRetryAfterSeconds) * 1_000_000_000
        retryAt = moment.now.advanced(byNanoseconds: max(backoff, asked))
    }
}
