import Ledger
import Records
import SegmentLog

// The leader's side of `ClockReading`. While the log's time is right, it proposes nothing.

extension ReplicatedLog {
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
    }

    /// The reading that the next entry needs; nil if the log's time will do.
    private func dueReading(_ turn: borrowing Turn) -> ClockReading? {
        guard ledger.rules.version.recordsClock, let last = catalogue.lastHeader else { return nil }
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
        // The entry's own call of `recordClock` finds this reading current.
        proposedReading = reading.map {
            ClockReading($0.clock, at: nextTimestamp(turn), after: proposedReading)
        }
        propose(.setClock(reading?.clock), &turn)
    }
}
