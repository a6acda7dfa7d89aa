import Bytes
import Columns
import PeerWire
import Records
import SegmentLog

/// Runs a filter on single records, for the rows that columns cannot decide.
struct RecordCheck {
    /// Bytes of entries after which a slice ends.
    private static let entryBytes: Int = 4 * ReadJob.entryBytes

    private let source: any EntrySource
    private let archive: Manifest
    private let compiled: CompiledFilter
    private var entryBytes: Int = 0
    private var filterBytes: Int = 0
    /// The entry that was read last, and its audit events.
    private var entry: Entry?
    private var events: [(sequence: Sequence, bytes: Range<Int>)] = []

    init(_ job: ReadJob, _ source: any EntrySource) {
        self.source = source
        archive = job.archive
        compiled = CompiledFilter(job.request.filter)
    }

    /// nil if the slice has read enough, or the record cannot be read.
    mutating func accepts(_ sequence: Sequence, _ view: ColumnView) -> Bool? {
        guard filterBytes < ReadJob.filterBytes else { return nil }
        if entry.map({ Self.holds($0, sequence) }) != true, !load(sequence, view) { return nil }
        let index: Int = events.partitionPoint { $0.sequence < sequence }
        guard let entry, index < events.count, events[index].sequence == sequence else {
            return nil
        }
        let (bytes, range): ([UInt8], Range<Int>) = (entry.bytes, events[index].bytes)
        guard
            let record = try? RecordView(
                decoding: bytes.span, at: range.lowerBound, end: range.upperBound)
        else { return nil }
        let recordedAt: Timestamp = entry.header.timestamp.advanced(
            byMicroseconds: Int(sequence.value - entry.header.firstSequence.value))
        return compiled.accepts(record, in: bytes.span, recordedAt: recordedAt, work: &filterBytes)
    }

    private static func holds(_ entry: Entry, _ sequence: Sequence) -> Bool {
        entry.header.firstSequence <= sequence && sequence < entry.header.nextSequence
    }

    private mutating func load(_ sequence: Sequence, _ view: ColumnView) -> Bool {
        guard entryBytes < Self.entryBytes, let found = read(sequence, view) else { return false }
        // A read costs about as much as 1 KiB, however short the entry is.
        entryBytes += found.header.byteCount + 1_024
        (entry, events) = (found, [])
        let (bytes, body): ([UInt8], Range<Int>) = (found.bytes, found.header.bodyRange)
        var (next, offset): (Sequence, Int) = (found.header.firstSequence, body.lowerBound)
        while next < found.header.nextSequence,
            let head = try? StoredHead(decoding: bytes.span, at: offset, end: body.upperBound)
        {
            if head.resource == .auditEvent { events.append((next, head.range)) }
            (next, offset) = (next.advanced(by: head.sequenceCount), head.range.upperBound)
        }
        return true
    }

    private func read(_ sequence: Sequence, _ view: ColumnView) -> Entry? {
        guard let segment = archive.place(holding: sequence) else {
            return source.columns?.entry(holding: sequence, view)
        }
        guard let places = try? source.places(of: segment, in: archive) else { return nil }
        let index: LogIndex = places.index(holding: sequence)
        return try? source.entry(at: places.place(of: index, term: archive.term(at: index)))
    }
}
