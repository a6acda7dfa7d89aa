import Bytes
package import PeerWire
package import Records

/// The details of one run that are shown to users.
package struct RunRecord: Equatable, Sendable {
    package let key: ScriptKey
    package let hostName: [UInt8]
    package let uniqueID: [UInt8]
    package let run: CountedRun
    /// `ok` also without a stop_time, if a note says so.
    package let outcome: EventOutcome
    /// The `next_due` in the run's notes, if it is after the run's start.
    package let nextDue: Timestamp?
    /// `RunNotes.overlap`.
    let overlap: Int?
    /// The note or the members that made it fail; nil unless it failed. May have control characters.
    package let failureMessage: String?
    /// Only its error and message, if it names any.
    package let failureReason: String?
    /// The end of its output, or the beginning of its notes, one a line. May have control characters.
    package let notesExcerpt: String

    package init(_ record: RecordView, in bytes: Span<UInt8>, sequence: Sequence) {
        let decision = OutcomeDecision(of: record, in: bytes)
        let notes = RunNotes(bytes.copy(record.notes ?? 0..<0))
        key = ScriptKey(record, in: bytes)
        hostName = bytes.copy(record.hostName)
        uniqueID = bytes.copy(record.uniqueID)
        let duration: UInt64 = CountedRun.duration(of: record)
        let isEndedByNote: Bool = duration == CountedRun.running && decision.outcome == .ok
        run = CountedRun(
            sequence: sequence, startedAt: record.startedAt,
            duration: isEndedByNote ? CountedRun.withoutDuration : duration,
            isFailed: decision.outcome == .failed)
        outcome = decision.outcome
        nextDue = notes.nextDue(after: record.startedAt)
        overlap = RunNotes.overlap(of: record, in: bytes)
        let failure =
            decision.outcome == .failed ? notes.failure(note: decision.reason?.note ?? 0) : nil
        (failureReason, failureMessage) = (failure?.reason, failure?.message)
        notesExcerpt = notes.excerpt
    }

    var heldBytes: Int {
        let names: Int = key.application.count + key.fileName.count + key.scriptName.count
        let texts: Int = notesExcerpt.utf8.count + 2 * (failureMessage?.utf8.count ?? 0)
        return 400 + names + hostName.count + uniqueID.count + texts
    }
}
