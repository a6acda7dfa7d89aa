// Finds the `ClockError`s of a log from its entries, in their order.
//
// An error begins with a reading of the clock that is far behind the log's time, and ends with the
// entry that ends the readings. A clock that had been ahead has left a gap in the log's times, about as
// long as the step back. The error then reaches back to the start of that gap. A time without entries
// looks the same, so an error may be found longer than it was.

/// What the entries so far show about wrong clocks.
package struct ClockHistory: Equatable, Sendable {
    private static let dayMicroseconds: Int = 86_400_000_000
    /// A gap that ended longer before the corrected time is not taken for the jump.
    private static let longestAheadMicroseconds: Int = 7 * dayMicroseconds

    private struct Gap: Equatable, Sendable {
        let start: Timestamp
        let end: Timestamp
        /// The first event that may lie after it.
        let sequence: Sequence

        var microseconds: Int { start.microseconds(until: end) }
    }

    package private(set) var errors: [ClockError]
    package private(set) var lastIndex: LogIndex = .zero
    private var beganAt: Timestamp?
    private var lastTime: Timestamp?
    private var nextSequence: Sequence = .zero
    /// Those that are longer than all later ones.
    private var gaps: [Gap] = []
    private var lastClock: Timestamp?
    private var lastReadAt: Timestamp = .absent

    /// `beganAt` is the time of the log's first entry, if that will not be shown.
    package init(errors: [ClockError] = [], beganAt: Timestamp? = nil) {
        (self.errors, self.beganAt, lastTime) = (errors, beganAt, beganAt)
    }

    /// Takes the next entry. Entries that are left out count as a gap.
    package mutating func add(_ header: EntryHeader) {
        let gap = Gap(
            start: lastTime ?? header.timestamp, end: header.timestamp, sequence: nextSequence)
        if gap.microseconds > ClockError.leastMicroseconds / 2 {
            while let last = gaps.last, last.microseconds <= gap.microseconds { gaps.removeLast() }
            gaps.append(gap)
        }
        beganAt = min(beganAt ?? header.timestamp, header.timestamp)
        lastTime = header.timestamp.advanced(byMicroseconds: max(header.recordCount - 1, 0))
        (lastIndex, nextSequence) = (header.index, header.nextSequence)
    }

    /// Takes the next entry, which has a reading of the clock, or with nil ends the readings.
    package mutating func add(_ header: EntryHeader, reading clock: Timestamp?) {
        if let clock {
            noteClock(clock)
        } else {
            errors.endOngoing(at: header, after: lastClock.map { ($0, lastReadAt) })
        }
        (lastClock, lastReadAt) = (clock, header.timestamp)
        add(header)
    }

    /// Begins an error if the clock is far behind the last entry, and none is ongoing.
    package mutating func noteClock(_ clock: Timestamp) {
        guard errors.ongoing == nil, let lastTime,
            clock.microseconds(until: lastTime) > ClockError.leastMicroseconds
        else { return }
        errors.append(error(of: clock, stoppedAt: lastTime))
        guard errors.count > ClockError.limit else { return }
        let oldest: ClockError = errors.removeFirst()
        errors[0].from = min(errors[0].from, oldest.from)
        errors[0].firstSequence = min(errors[0].firstSequence, oldest.firstSequence)
    }

    private func error(of clock: Timestamp, stoppedAt: Timestamp) -> ClockError {
        if let jump = jump(undoneBy: clock, from: stoppedAt) {
            return ClockError(
                .ahead, from: jump.start.advanced(byMicroseconds: 1), firstSequence: jump.sequence,
                jumpedTo: jump.end, stoppedAt: stoppedAt)
        }
        let began: Timestamp = beganAt ?? stoppedAt
        guard clock < began, began.microseconds(until: stoppedAt) < Self.dayMicroseconds else {
            return ClockError(
                clock < began ? .beforeLog : .behind, from: clock, firstSequence: nextSequence,
                jumpedTo: clock, stoppedAt: stoppedAt)
        }
        let from: Timestamp = clock.advanced(byMicroseconds: -Self.dayMicroseconds)
        return ClockError(
            .beforeNewLog, from: from, firstSequence: .zero, jumpedTo: from, stoppedAt: stoppedAt)
    }

    private func jump(undoneBy clock: Timestamp, from stoppedAt: Timestamp) -> Gap? {
        // The clock had jumped again, which seemed to end the last error.
        if let last = errors.last, last.cause == .ahead, last.contains(clock) {
            return Gap(
                start: last.from.advanced(byMicroseconds: -1), end: last.jumpedTo,
                sequence: last.firstSequence)
        }
        let step: Int = clock.microseconds(until: stoppedAt)
        let candidates: [Gap] = gaps.filter {
            $0.start <= clock && $0.end.microseconds(until: clock) < Self.longestAheadMicroseconds
        }
        return candidates.last { $0.microseconds >= step }
            ?? candidates.last { $0.microseconds >= step / 2 }
    }
}
