import Consensus
import Ledger
import Maintenance
import Records
import SegmentLog

// The leader keeps the directory's list of `ClockError`s, from rules 9 on.
//
// 1. A log that began under earlier rules is first read once, in the background, for the errors that
//    its readings of the clock show.
// 2. From then on an error is recorded before the first reading, and its end after the last. A leader
//    that finds one of them missing adds it.

/// The progress of step 1.
struct ClockSurvey {
    /// A log up to this size is read again by each leader, rather than marked as free of errors.
    static let rereadBytes: Int = 16 * 1_024 * 1_024

    var history: ClockHistory = .init()
    var isWaiting: Bool = false
    var isComplete: Bool = false
}

extension ReplicatedLog {
    /// Takes over the list as a new leader finds it.
    mutating func resumeClockErrors() {
        let isOriginal: Bool =
            ledger.rules.version.recordsClockErrors && ledger.rules.since == LogIndex(1)
            && ledger.origin == ledger.genesis?.clusterID
        proposedErrors = ledger.directory.clockErrors ?? (isOriginal ? [] : nil)
        clockSurvey.isComplete = false
    }

    mutating func reviewClockErrors(_ turn: inout Turn) {
        guard ledger.rules.version.recordsClockErrors else { return }
        guard proposedErrors != nil else { return surveyClocks(&turn) }
        if let reading = proposedReading {
            beginClockError(clock: reading.clock, &turn)
        } else {
            endClockError(after: nil, &turn)
        }
    }

    private mutating func surveyClocks(_ turn: inout Turn) {
        if clockSurvey.isComplete {
            let found: [ClockError] = clockSurvey.history.errors
            proposedErrors = found
            if !found.isEmpty || catalogue.byteCount > ClockSurvey.rereadBytes {
                propose(errors: found, &turn)
            }
        } else if !clockSurvey.isWaiting {
            clockSurvey.isWaiting = true
            let tail: [SegmentDescriptor] = tailSegments(through: lastReadableIndex)
            turn.maintenance.append(.compaction(.readClocks(clockSurvey.history, tail: tail)))
        }
    }

    /// Records an error, if the clock is far behind the log and none is ongoing.
    mutating func beginClockError(clock: Timestamp, _ turn: inout Turn) {
        guard let errors = proposedErrors, errors.ongoing == nil, let last = catalogue.lastHeader,
            clock.microseconds(until: last.timestamp) > ClockError.leastMicroseconds
        else { return }
        var history: ClockHistory = heldHistory(errors)
        history.noteClock(clock)
        propose(errors: history.errors, &turn)
    }

    mutating func endClockError(after reading: ClockReading?, _ turn: inout Turn) {
        guard var errors = proposedErrors, errors.ongoing != nil, let last = catalogue.lastHeader
        else { return }
        errors.endOngoing(at: last, after: reading.map { ($0.clock, $0.logTime) })
        propose(errors: errors, &turn)
    }

    /// The history from what is in memory: the newest entries, and the ends of older segments.
    private func heldHistory(_ errors: [ClockError]) -> ClockHistory {
        var index: LogIndex = catalogue.firstHeldIndex
        let founding: Timestamp? =
            index > LogIndex(1) ? ledger.genesis?.administrator.createdAt : nil
        var history = ClockHistory(errors: errors, beganAt: founding)
        for segment in catalogue.archive.segments where segment.lastIndex < index {
            history.add(segment.seal)
        }
        while index <= catalogue.lastIndex {
            if let header = catalogue.header(at: index) { history.add(header) }
            index = index.next
        }
        return history
    }

    private mutating func propose(errors: [ClockError], _ turn: inout Turn) {
        proposedErrors = errors
        proposeWithoutReading(.setClockErrors(errors), &turn)
    }
}
