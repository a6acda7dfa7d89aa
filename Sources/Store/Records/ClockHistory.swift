// Finds the `ClockError`s of a log from its entries, in their order.
//
// An error begins with a reading of the clock that is far behind the log's time, and ends with the
// entry that ends the readings. A clock that had been ahead has left a gap in the log's times, about as
// long as the step back, or it was ahead when the log began. A time without entries looks the same, so
// the error reaches back to the earliest such place within a window. The window shrinks with the step,
// so that a brief step puts only hours in doubt.

/// What the entries so far show about wrong clocks.
package struct ClockHistory: Equatable, Sendable {
    private static let dayMicroseconds: Int = 86_400_000_000
    private static let hourMicroseconds: Int = 3_600_000_000
    private static let hoursInWeek: Int = 168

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
    /// Those that a step back could still undo, the oldest first.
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
            gaps.removeAll { old in
                let step: Int = 2 * old.microseconds
                return old.end.microseconds(until: gap.start) > step + Self.window(for: step)
            }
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

    /// Begins an error if the clock is far behind the last entry, unless that is within a listed one.
    package mutating func noteClock(_ clock: Timestamp) {
        guard errors.ongoing == nil, let lastTime, lastTime >= errors.last?.end?.time ?? .absent,
            clock.microseconds(until: lastTime) > ClockError.leastMicroseconds
        else { return }
        errors.append(error(of: clock, stoppedAt: lastTime))
        guard errors.count > ClockError.limit else { return }
        let oldest: ClockError = errors.removeFirst()
        errors[0].from = min(errors[0].from, oldest.from)
        errors[0].firstSequence = min(errors[0].firstSequence, oldest.firstDoubtfulSequence)
    }

    /// How long before its correction a clock is suspected: a week for a step of an hour or more.
    private static func window(for step: Int) -> Int { min(step, hourMicroseconds) * hoursInWeek }

    private func error(of clock: Timestamp, stoppedAt: Timestamp) -> ClockError {
        // The clock had jumped again, which seemed to end the last error.
        if let last = errors.last, last.cause == .ahead, last.contains(clock) {
            return ClockError(
                .ahead, from: last.from, firstSequence: last.firstSequence, jumpedTo: last.jumpedTo,
                stoppedAt: stoppedAt)
        }
        let step: Int = clock.microseconds(until: stoppedAt)
        let window: Int = Self.window(for: step)
        let began: Timestamp = beganAt ?? stoppedAt
        let mayHaveBegunAhead: Bool = began.microseconds(until: clock) < window
        // The error was larger than the step by the idle time before its correction.
        let idle: Int = max(window, Self.dayMicroseconds)
        let beforeBeginning: Timestamp = began.advanced(byMicroseconds: -step - idle)
        let jump: Gap? = gaps.first {
            $0.microseconds >= step - step / 10 && $0.start <= clock
                && $0.end.microseconds(until: clock) < window
        }
        if let jump {
            var error = ClockError(
                .ahead, from: jump.start.advanced(byMicroseconds: 1), firstSequence: jump.sequence,
                jumpedTo: jump.end, stoppedAt: stoppedAt)
            if mayHaveBegunAhead, jump.microseconds > 2 * step {
                // The gap is mostly idle time, so it explains the step no better than the beginning.
                (error.from, error.firstSequence) = (beforeBeginning, .zero)
            } else if step < Self.hourMicroseconds {
                error.from = max(error.from, jump.end.advanced(byMicroseconds: -window))
            }
            return error
        }
        if clock < began, began.microseconds(until: stoppedAt) < Self.dayMicroseconds {
            return ClockError(
                .beforeNewLog, from: beforeBeginning, firstSequence: .zero,
                jumpedTo: beforeBeginning, stoppedAt: stoppedAt)
        }
        return ClockError(
            mayHaveBegunAhead ? .beforeLog : .behind,
            from: mayHaveBegunAhead ? beforeBeginning : clock, firstSequence: nextSequence,
            jumpedTo: clock, stoppedAt: stoppedAt)
    }
}
