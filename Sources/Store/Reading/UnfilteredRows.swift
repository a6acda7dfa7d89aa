import Bytes
import PeerWire
import Records

/// The loop of a slice without conditions. It renders consecutive audit events, and leaves all else to
/// `SliceReading`: stubs, erased events and administrative records.
final class UnfilteredRows {
    /// Tests only the reader's reach.
    private let filter: CompiledFilter
    private let fields: RowFields
    private let hidden: [Sequence]
    private let matchLimit: Int
    private let byteLimit: Int

    /// nil if the job has conditions.
    init?(_ job: ReadJob, _ filter: CompiledFilter, matchLimit: Int, byteLimit: Int) {
        guard job.layout == .slice, job.request.isUnfiltered else { return nil }
        (self.filter, fields, hidden) = (filter, job.request.fields, job.hidden)
        (self.matchLimit, self.byteLimit) = (matchLimit, byteLimit)
    }

    /// Takes the events from `sequence`, which is at `offset` of the entry, and advances both. Stops at
    /// `end`, when the slice is full, and before anything that is no whole audit event.
    func take(
        from sequence: inout Sequence, at offset: inout Int, of entry: Entry, until end: Sequence,
        into found: inout FoundMatches
    ) throws(EntryDefect) {
        let bytes: Span<UInt8> = entry.bytes.span
        let header: EntryHeader = entry.header
        let bodyEnd: Int = header.bodyRange.upperBound
        let nextHidden: Int = hidden.partitionPoint { $0 < sequence }
        let stop: Sequence = nextHidden < hidden.count ? min(hidden[nextHidden], end) : end
        while sequence < stop, found.rows.count < byteLimit, found.matches.count < matchLimit,
            try StoredHead(decoding: bytes, at: offset, end: bodyEnd).resource == .auditEvent
        {
            let record = try RecordView(decoding: bytes, at: offset, end: bodyEnd)
            let recordedAt: Timestamp = header.timestamp.advanced(
                byMicroseconds: Int(sequence.value - header.firstSequence.value))
            if filter.accepts(record, in: bytes, recordedAt: recordedAt) {
                let start: Int = found.rows.count
                found.appendRow(record, in: bytes, sequence, recordedAt, fields: fields)
                found.expectRows(upTo: byteLimit)
                found.matches.append(
                    FoundMatches.Match(
                        place: EventPlace(sequence: sequence, startedAt: record.startedAt),
                        key: nil, row: start..<found.rows.count, kind: .event))
            }
            (offset, sequence) = (record.range.upperBound, sequence.advanced(by: 1))
        }
    }
}
