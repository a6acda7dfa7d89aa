import Columns
import Ledger
import PeerWire
import Records
import RevisionTables
import SegmentLog

/// The plan for serving a read job from column data.
struct ColumnPlan: Sendable {
    /// The inputs of a count or aggregate that is computed from columns, without `ReadJob.pieces`.
    struct Count: Sendable {
        /// The requested range, and the part of it in which events can match.
        let whole: Range<Sequence>
        let stretch: Range<Sequence>
        /// The erased events, which must not be counted.
        let hidden: SortedSequences
    }

    let view: ColumnView
    let count: Count?
}

extension ReadContext {
    /// Plans how to serve the request from column data; nil if that is not possible. Columns hold
    /// only audit events that have not been removed. The index finds a whole unique_id.
    func columnPlan(
        for request: SliceRequest, whole: Range<Sequence>, stretch: Range<Sequence>
    ) -> ColumnPlan? {
        let filter: EventFilter = request.filter
        guard let columnFiles, !stretch.isEmpty, request.named.isEmpty, filter.uniqueID == nil,
            filter.resources == .auditEvents, request.matchLimit > 0, !filter.wantsRemovals,
            request.form.isTable || !filter.acceptsErased(isNamed: false)
        else { return nil }
        var tail: [SegmentEntrySource]?
        switch request.form {
        case .count, .aggregate, .runs: tail = appliedTail()
        case .places, .rows, .summaries, .listings, .export, .records: break
        case .moments, .evidence, .signedEvidence, .removed, .removalRecords: return nil
        }
        guard
            let view = ColumnView(
                archive: catalogue.archive, tables: tables, tail: tail ?? [], files: columnFiles)
        else { return nil }
        let count = ColumnPlan.Count(
            whole: whole, stretch: stretch, hidden: ledger.retention.erasures.hidden)
        return ColumnPlan(view: view, count: tail == nil ? nil : count)
    }

    /// The applied entries after the archive, by segment; nil if an entry is neither in its file
    /// nor in memory.
    func appliedTail() -> [SegmentEntrySource]? {
        var sources: [SegmentEntrySource] = []
        for segment in catalogue.tail where segment.firstIndex <= ledger.applied {
            var index: LogIndex = min(segment.lastIndex, ledger.applied)
            guard let last = catalogue.place(of: index) else { return nil }
            var writtenEnd: Int = last.end
            var unwritten: [Entry] = []
            while index > durableIndex, index >= segment.firstIndex {
                guard let entry = held(index) else { return nil }
                unwritten.append(entry)
                writtenEnd -= entry.header.byteCount
                index = index.previous
            }
            sources.append(
                SegmentEntrySource(
                    firstIndex: segment.firstIndex,
                    sequences: segment.header.firstSequence..<last.header.nextSequence,
                    written: segment.header.byteCount..<writtenEnd, unwritten: unwritten.reversed())
            )
        }
        return sources
    }
}

extension Range<Sequence> {
    /// This range without the already read `part`, which is its prefix, or its suffix if
    /// `isFalling`.
    func after(_ part: Range<Sequence>, isFalling: Bool) -> Range<Sequence> {
        isFalling ? lowerBound..<part.lowerBound : part.upperBound..<upperBound
    }

    /// The part of the range that a read passes before it reaches `sequence`.
    func before(_ sequence: Sequence, isFalling: Bool) -> Range<Sequence> {
        isFalling ? sequence.advanced(by: 1)..<upperBound : lowerBound..<sequence
    }
}
