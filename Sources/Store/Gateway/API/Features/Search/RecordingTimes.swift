import Ledger
import Queries
import Records

// Every time of recording in a request passes through here before it selects events.
//
// - A time within a `ClockError` is refused, because events on either side of it may belong on the other.
// - While the log's time is ahead, an end at or after the present takes in the whole log.
// - An end that can only have been copied from a `recorded_at` is taken as it is.

/// Decides whether a time of recording separates the events as its author means it.
struct RecordingTimes: Sendable {
    /// Later than any event.
    static let endOfTime: Timestamp = .init(microseconds: 253_402_300_799_000_000)
    /// An end this long ago still means the present, because a client has read its clock first.
    private static let delayMicroseconds: Int = 5_000_000
    /// Clients round a `recorded_at` up by this much.
    private static let roundingMicroseconds: Int = 1_000

    private(set) var errors: [ClockError]
    private let reading: ClockReading?
    private let now: Timestamp

    init(_ state: GatewayState, now: Timestamp) {
        errors = state.directory?.clockErrors ?? []
        reading = state.directory?.clockReading
        self.now = now
        guard let reading, errors.ongoing == nil,
            reading.clock.microseconds(until: reading.logTime) > ClockError.leastMicroseconds
        else { return }
        // Until the leader has recorded the error, nothing shows where it began.
        errors.append(
            ClockError(
                .behind, from: .absent, firstSequence: .zero, jumpedTo: .absent,
                stoppedAt: reading.logTime))
    }

    /// Whether a reader that starts at `time` has to start at the end of the log.
    func startsAtEnd(_ time: Timestamp) -> Bool { reading != nil && isPresent(time, delay: 0) }

    /// Refuses a time within an error.
    func validate(_ time: Timestamp, in parameter: String) throws(Refusal) {
        guard let error = errors.last(where: { $0.contains(time) }) else { return }
        throw Self.refusal(error, in: parameter)
    }

    /// Refuses conditions that are to be stored, if they have a time within an error.
    func validate(_ expression: QueryExpression, in parameter: String) throws(Refusal) {
        for case .recorded(let range) in expression.terms {
            if range.lowerBound != .absent { try validate(range.lowerBound, in: parameter) }
            guard range.upperBound < Self.endOfTime else { continue }
            try validate(range.upperBound.advanced(byMicroseconds: 1), in: parameter)
        }
    }

    /// The end that selects what had arrived before `time`; nil for the whole log.
    func end(
        _ time: Timestamp, in parameter: String, delay: Int = Self.delayMicroseconds
    ) throws(Refusal) -> Timestamp? {
        if let reading, errors.ongoing?.contains(time) != false {
            if isPresent(time, delay: delay) { return nil }
            if let error = errors.ongoing, time > now {
                if time < error.jumpedTo { return nil }
                if isBeyondDoubt(time, error, reading) { return time }
            }
        }
        let isCopied: Bool = errors.contains { error in
            let last: Timestamp = error.end?.lastStandstill ?? reading?.logTime ?? error.stoppedAt
            return error.stoppedAt <= time
                && time <= last.advanced(byMicroseconds: Self.roundingMicroseconds)
        }
        if !isCopied { try validate(time, in: parameter) }
        return time
    }

    private func isPresent(_ time: Timestamp, delay: Int) -> Bool {
        (-delay...ClockError.leastMicroseconds).contains(now.microseconds(until: time))
    }

    /// Whether a time that the clock has not reached is a `recorded_at`, or after all that has happened.
    private func isBeyondDoubt(_ time: Timestamp, _ error: ClockError, _ reading: ClockReading)
        -> Bool
    {
        guard error.cause != .ahead else { return error.jumpedTo > now || time >= error.stoppedAt }
        return reading.logTime.microseconds(until: time) >= reading.since.microseconds(until: now)
    }

    func resolve(_ moment: PastMoment?) throws(Refusal) -> PastMoment? {
        guard case .time(let period) = moment,
            try end(period.upperBound.advanced(byMicroseconds: 1), in: "as_of", delay: 0) == nil
        else { return moment }
        return .time(period.lowerBound...Self.endOfTime)
    }

    /// Checks the filter's times of recording, and removes ends that mean the present.
    func resolve(_ filter: inout EventFilter) throws(Refusal) {
        guard reading != nil || !errors.isEmpty else { return }
        if let query = filter.query { filter.query = try resolved(query) }
        if let since = filter.recordedSince { try validate(since, in: "recorded_since") }
        if let until = filter.recordedUntil {
            filter.recordedUntil = try end(until, in: "recorded_until")
        }
    }

    private func resolved(_ expression: QueryExpression) throws(Refusal) -> QueryExpression {
        switch expression {
        case .all(let operands): return .all(try operands.map(resolved))
        case .any(let operands): return .any(try operands.map(resolved))
        case .not(let operand): return .not(try resolved(operand))
        case .term(.recorded(let range)):
            if range.lowerBound != .absent { try validate(range.lowerBound, in: "q") }
            guard range.upperBound < Self.endOfTime,
                try end(range.upperBound.advanced(byMicroseconds: 1), in: "q") == nil
            else { return expression }
            return .term(.recorded(range.lowerBound...Self.endOfTime))
        case .term: return expression
        }
    }

    private static func refusal(_ error: ClockError, in parameter: String) -> Refusal {
        let detail: String
        if error.from == .absent {
            detail =
                "a wrong clock has misdated events, and they are not listed yet. That needs `daybook "
                + "upgrade finish`, and then a read of the log. Select by sequence or by start time"
        } else {
            let end: String = error.end.map { " until \(RFC3339.text($0.time))" } ?? ""
            let last: String = error.end.map { " and before \($0.sequence)" } ?? ""
            detail =
                "a wrong clock may have misdated the events that were recorded after "
                + "\(RFC3339.text(error.from))\(end), from sequence "
                + "\(error.firstDoubtfulSequence)\(last). "
                + "Choose a time outside that period, or select by sequence or by start time"
        }
        return .judging([ParameterFault(parameter, .notAllowed, detail)])
    }
}
