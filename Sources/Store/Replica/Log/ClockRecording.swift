import Ledger
import Records
import SegmentLog

// The leader's side of `ClockReading`. While the log's time is right, it proposes nothing but an entry
// after a credential has expired.

/// The next end of a token or session that the log's time has not passed.
struct ExpiryWatch {
    static let intervalMicroseconds: UInt = 1_000_000

    var checkedAt: Timestamp = .absent
    /// The directory's version for which `next` holds.
    var version: UInt64?
    var next: Timestamp?
}

extension ReplicatedLog {
    /// Takes over the clock's state as a new leader finds it. False if a step of the clock has to be
    /// applied before it serves, because credentials would be judged wrongly until then.
    mutating func resumeClock(_ turn: inout Turn) -> Bool {
        proposedReading = ledger.directory.clockReading
        resumeClockErrors()
        let reading = dueReading(turn)
        guard reading?.since != proposedReading?.since,
            ledger.directory.nextExpiry(after: .absent) != nil
        else { return true }
        propose(reading, &turn)
        return false
    }

    /// The time by which sessions, mail and leases will be applied in the next entry.
    func nextClock(_ turn: borrowing Turn) -> Timestamp {
        let logTime = nextTimestamp(turn)
        guard let reading = dueReading(turn) else { return logTime }
        return reading.clock(at: logTime)
    }

    /// Records the clock for the entry that follows, if the last reading is too old.
    mutating func recordClock(_ turn: inout Turn) {
        let reading = dueReading(turn)
        if reading != proposedReading { propose(reading, &turn) }
    }

    /// Records the readings that must not wait for another entry: the first, the one that moves stored
    /// times back, the one that shows that the clock is close, and the end.
    mutating func reviewClock(_ turn: inout Turn) {
        guard serves else { return }
        let reading = dueReading(turn)
        if reading?.since != proposedReading?.since || reading?.isClose != proposedReading?.isClose
            || reading?.settles(after: proposedReading) == true
        {
            propose(reading, &turn)
        }
        reviewClockErrors(&turn)
        recordExpiries(&turn)
    }

    /// Writes an entry once a credential has expired, so that a clock that is set back cannot revive it.
    private mutating func recordExpiries(_ turn: inout Turn) {
        let waited: UInt = expiryWatch.checkedAt.microseconds(until: turn.wall).magnitude
        guard waited >= ExpiryWatch.intervalMicroseconds,
            let recorded = proposedReading?.clock ?? catalogue.lastHeader?.timestamp
        else { return }
        expiryWatch.checkedAt = turn.wall
        let isRecorded: Bool = expiryWatch.next.map { $0 <= recorded } ?? false
        if isRecorded || expiryWatch.version != ledger.directory.version {
            expiryWatch.version = ledger.directory.version
            expiryWatch.next = ledger.directory.nextExpiry(after: recorded)
        }
        if let next = expiryWatch.next, next <= cappedTime(turn.wall, now: turn.now) {
            propose(.useSessions([]), &turn)
        }
    }

    /// The reading that the next entry needs; nil if the log's time will do.
    private func dueReading(_ turn: borrowing Turn) -> ClockReading? {
        guard let last = catalogue.lastHeader else { return nil }
        let majority = placement.clocks.majority(against: turn.wall, voters: voters, now: turn.now)
        let clock = majority?.time ?? turn.wall
        let isAhead =
            proposedReading == nil ? last.timestamp.isFarAhead(of: clock) : last.timestamp > clock
        guard isAhead else { return nil }
        if proposedReading?.isCurrent(at: clock) == true { return proposedReading }
        return ClockReading(clock, at: nextTimestamp(turn), after: proposedReading)
    }

    private mutating func propose(_ reading: ClockReading?, _ turn: inout Turn) {
        closeBatch(&turn)
        let previous: ClockReading? = proposedReading
        if let reading { beginClockError(clock: reading.clock, &turn) }
        proposedReading = reading.map {
            ClockReading($0.clock, at: nextTimestamp(turn), after: proposedReading)
        }
        // A clock that had been ahead seems to jump to the log's time only because time has passed.
        let isStep: Bool = reading != nil || proposedErrors?.ongoing?.cause != .ahead
        let movesSessions: Bool = isStep && ledger.rules.version.recordsClockErrors
        proposeWithoutReading(.setClock(reading?.clock, movesSessions: movesSessions), &turn)
        if reading == nil { endClockError(after: previous, &turn) }
    }
}
