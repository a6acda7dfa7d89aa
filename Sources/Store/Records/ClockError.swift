package import Bytes

/// A stretch of the log whose times of recording came from a wrong clock.
///
/// Times in the log only rise. So a clock that is set back leaves the log's time standing still, and
/// nothing tells which events had arrived by a moment between `from` and `until`.
///
/// The directory lists each step back of over a minute, and gateways refuse times of recording within
/// one. A gap of at least nine tenths of the step in the log's times shows that the clock had been
/// ahead. Without one it counts as behind. An idle time looks like a gap, and so does what cannot be
/// read. So the error reaches back to the earliest gap within a window, or to before a log that began
/// within it. The window is a week for a step of an hour or more, and shrinks with the step: three
/// hours for a minute.
package struct ClockError: Equatable, Sendable {
    /// A clock that is set back by less is not recorded: clients' clocks differ by as much.
    package static let leastMicroseconds: Int = 60_000_000
    /// Errors that a log keeps. Beyond it the two oldest become one.
    package static let limit: Int = 32

    /// What the log shows about the clock that was set back. The raw value is stored.
    package enum Cause: UInt8, Sendable {
        /// The log's time had jumped forward by about as much, so the clock has been corrected.
        case ahead = 0
        /// It had not, so the clock is now behind.
        case behind = 1
        /// The clock shows a time before the log began, or soon after. It is behind, or the log began ahead.
        case beforeLog = 2
        /// It shows a time before a log that is less than a day old.
        case beforeNewLog = 3
    }

    /// How the error ended.
    package struct End: Equatable, Sendable {
        /// Times after this one are right again.
        package let time: Timestamp
        package let sequence: Sequence
        /// The log's time had crept up to here while it stood still.
        package let lastStandstill: Timestamp
    }

    package let cause: Cause
    /// Everything that is dated before this time had arrived by then, and nothing else had.
    package var from: Timestamp
    /// The first event that may be misdated, unless the log began ahead.
    package var firstSequence: Sequence
    /// Where the log's time had jumped; if it had not, no later than the clock after its step.
    package let jumpedTo: Timestamp
    /// Where the log's time stopped.
    package let stoppedAt: Timestamp
    /// nil while the log's time stands still.
    package var end: End?

    package init(
        _ cause: Cause, from: Timestamp, firstSequence: Sequence, jumpedTo: Timestamp,
        stoppedAt: Timestamp
    ) {
        (self.cause, self.from, self.firstSequence) = (cause, from, firstSequence)
        (self.jumpedTo, self.stoppedAt) = (jumpedTo, stoppedAt)
    }

    /// The first event that may be misdated.
    package var firstDoubtfulSequence: Sequence {
        cause == .beforeLog && from < stoppedAt ? .zero : firstSequence
    }

    /// Whether it is unknown which events had arrived before `time`.
    package func contains(_ time: Timestamp) -> Bool { from < time && time <= end?.time ?? time }

    package static func list(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [ClockError] {
        var errors: [ClockError] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt8.self)) {
            guard let cause = Cause(rawValue: try cursor.integer(bytes)) else {
                throw ByteDefect(offset: cursor.offset - 1)
            }
            var error = ClockError(
                cause, from: try time(&cursor, bytes), firstSequence: try cursor.sequence(bytes),
                jumpedTo: try time(&cursor, bytes), stoppedAt: try time(&cursor, bytes))
            if try cursor.flag(bytes) {
                error.end = End(
                    time: try time(&cursor, bytes), sequence: try cursor.sequence(bytes),
                    lastStandstill: try time(&cursor, bytes))
            }
            errors.append(error)
        }
        return errors
    }

    private static func time(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> Timestamp {
        Timestamp(microseconds: try cursor.integer(bytes))
    }

    package static func append(_ errors: [ClockError], to bytes: inout [UInt8]) {
        bytes.append(UInt8(errors.count))
        for error in errors {
            bytes.append(error.cause.rawValue)
            bytes.append(littleEndian: error.from.microseconds)
            bytes.append(littleEndian: error.firstSequence.value)
            bytes.append(littleEndian: error.jumpedTo.microseconds)
            bytes.append(littleEndian: error.stoppedAt.microseconds)
            bytes.append(error.end == nil ? 0 : 1)
            guard let end = error.end else { continue }
            bytes.append(littleEndian: end.time.microseconds)
            bytes.append(littleEndian: end.sequence.value)
            bytes.append(littleEndian: end.lastStandstill.microseconds)
        }
    }
}

extension [ClockError] {
    /// The error that has not ended.
    package var ongoing: ClockError? { last?.end == nil ? last : nil }

    /// Ends the ongoing error with the entry `header`. `reading` is the last one of the clock, and the
    /// time of its entry.
    package mutating func endOngoing(
        at header: EntryHeader, after reading: (clock: Timestamp, logTime: Timestamp)?
    ) {
        guard var error = ongoing else { return }
        let hasJumped: Bool =
            reading.map { $0.logTime.isFarAhead(of: $0.clock) }
            ?? header.timestamp.isFarAhead(of: error.stoppedAt)
        // A clock that went most of the way by itself seems to jump if the server was down for the rest.
        let clock: Timestamp = reading?.clock ?? error.jumpedTo
        let wasBrief: Bool =
            error.jumpedTo.microseconds(until: clock) < clock.microseconds(until: error.stoppedAt)
        if hasJumped, error.cause == .behind || error.cause == .beforeLog && wasBrief {
            // The clock was the one that was wrong, so what the log had before is dated right.
            error.from = error.stoppedAt.advanced(byMicroseconds: 1)
        }
        error.end = ClockError.End(
            time: header.timestamp, sequence: header.firstSequence,
            lastStandstill: reading?.logTime ?? error.stoppedAt)
        self[count - 1] = error
    }
}
