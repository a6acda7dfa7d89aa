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
// 3. If the clock's jump may lie in a segment whose entries are not in memory, the log is first read
//    from that segment on, as in step 1.

/// The progress of step 1 or 3.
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
        let unheld: [EntryHeader] = catalogue.archive.segments.map(\.seal).filter {
            $0.index < catalogue.firstHeldIndex
        }
        var history: ClockHistory = outline(errors, seals: unheld)
        var index: LogIndex = catalogue.firstHeldIndex
        while index <= catalogue.lastIndex {
            if let header = catalogue.header(at: index) { history.add(header) }
            index = index.next
        }
        history.noteClock(clock)
        guard let error = history.errors.ongoing else { return }
        guard error.cause == .ahead, unheld.contains(where: { $0.timestamp >= error.jumpedTo })
        else { return propose(errors: history.errors, &turn) }
        guard !clockSurvey.isWaiting else { return }
        let earlier: [EntryHeader] = unheld.filter { $0.timestamp < error.jumpedTo }
        clockSurvey = ClockSurvey(history: outline(errors, seals: earlier))
        proposedErrors = nil
    }

    mutating func endClockError(after reading: ClockReading?, _ turn: inout Turn) {
        guard var errors = proposedErrors, errors.ongoing != nil, let last = catalogue.lastHeader
        else { return }
        errors.endOngoing(at: last, after: reading.map { ($0.clock, $0.logTime) })
        propose(errors: errors, &turn)
    }

    /// The history in which each of these segments counts as one gap.
    private func outline(_ errors: [ClockError], seals: [EntryHeader]) -> ClockHistory {
        let founding: Timestamp? =
            catalogue.firstHeldIndex > LogIndex(1) ? ledger.genesis?.administrator.createdAt : nil
        var history = ClockHistory(errors: errors, beganAt: founding)
        for seal in seals { history.add(seal) }
        return history
    }

    private mutating func propose(errors: [ClockError], _ turn: inout Turn) {
        proposedErrors = errors
        proposeWithoutReading(.setClockErrors(errors), &turn)
    }
}
