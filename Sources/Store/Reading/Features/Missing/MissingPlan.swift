import Columns
import Ledger
import PeerWire
import Records
import SegmentLog

/// The node's state that the reader thread needs to answer a `MissingCheck`.
struct MissingPlan: Sendable {
    let check: MissingCheck
    /// All sequences at which the request can have matches, also beyond this slice.
    let range: Range<Sequence>
    let hidden: SortedSequences
    /// nil unless the read wants current revisions and columns are on.
    let view: ColumnView?
    /// Empty unless the read shows a past moment.
    private let erasures: [Erased]
    /// The entry with the first event after that moment; nil if it is archived.
    private let firstLaterEntry: LogIndex?

    /// nil if the request has no check, or no audit events.
    init?(_ request: SliceRequest, in range: Range<Sequence>, _ context: ReadContext) {
        guard let check = request.check, !range.isEmpty,
            request.filter.resources != .administration
        else { return nil }
        self.check = check
        self.range = range
        hidden = context.ledger.retention.erasures.hidden
        let moment = check.asOf.flatMap { $0 < context.ledger.nextSequence ? $0 : nil }
        erasures = moment == nil ? [] : context.ledger.retention.erased
        firstLaterEntry = moment.flatMap { context.catalogue.index(holding: $0) }
        // A view without the tail would make the store drop the links that counts have loaded.
        if check.seeksCompacted, request.filter.newestBefore != nil,
            let files = context.columnFiles, let tail = context.appliedTail()
        {
            view = ColumnView(
                archive: context.catalogue.archive, tables: context.tables, tail: tail, files: files
            )
        } else {
            view = nil
        }
    }

    /// The removals that affect `job`, whose slice ends at `next`. The horizon tells of expiry.
    func missing(from job: ReadJob, next: Sequence, _ source: any EntrySource) -> MissingEvents {
        let erased: MissingEvents = hasLaterErasure(job, source) ? .erased : []
        guard check.seeksCompacted else { return erased }
        var search = StubSearch(job, self, source)
        return search.findsStub(next: next) ? erased.union(.compacted) : erased
    }

    /// Whether an event that the reader could see at the read's moment has been erased since.
    private func hasLaterErasure(_ job: ReadJob, _ source: any EntrySource) -> Bool {
        guard let moment = check.asOf, !erasures.isEmpty else { return false }
        let first = firstLaterEntry ?? Self.entry(holding: moment, job.archive, source)
        let filter = job.request.filter
        return erasures.reversed().lazy.prefix { $0.index >= first }.contains { erasure in
            erasure.mayConcern(filter.reach) && erasure.sequences.contains(where: range.contains)
                && (filter.uniqueID == nil || erasure.sequences == job.erasedRevisions)
                && (filter.resources != .auditEvents || !RecordErasure.isMark(erasure.mark))
        }
    }

    /// The archived entry with `sequence`, or an earlier one if its segment cannot be read.
    private static func entry(
        holding sequence: Sequence, _ archive: Manifest, _ source: any EntrySource
    ) -> LogIndex {
        guard let offset = archive.place(holding: sequence) else { return archive.lastIndex }
        let places = try? source.places(of: offset, in: archive)
        return places?.index(holding: sequence) ?? archive.segments[offset].firstIndex
    }
}
