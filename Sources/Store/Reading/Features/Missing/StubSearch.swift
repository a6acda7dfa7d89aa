import Bytes
import Ledger
import PeerWire
import Records
import RevisionTables
import SegmentLog

// Invariants:
// - `concernsRead` alone decides which stubs count; columns and the cache only save reading
// - a segment that the slice has passed is either searched, or taken to have such a stub

/// Looks for a compacted revision that a read might have shown.
///
/// It runs after the scan or the count, over the whole range of the request, and stops at the first
/// stub that counts. The stubs themselves decide, so `may_lack` also holds for restored and older
/// stores.
///
/// After `latest`, the columns show that all stubs of a segment are superseded, and no entry is read.
/// Without columns the segment is scanned once, and `StubCache` keeps the result. In doubt a stub is
/// assumed: if a file is unreadable, if one slice has scanned 256 MiB for it, or if the stub's
/// successor is not archived yet.
struct StubSearch {
    private struct OverBudget: Error {}

    /// Bytes of entries after which no further segment is scanned, and a stub is assumed.
    private static let byteLimit: Int = 256 * 1_024 * 1_024
    /// The same for segments that can be left to later slices.
    private static let lookAheadBytes: Int = ReadJob.entryBytes

    private let job: ReadJob
    private let plan: MissingPlan
    private let source: any EntrySource
    /// Only revisions before this sequence count, as in `StubCache.Scope`. A compaction judges only
    /// by archived revisions, and so does this.
    private let moment: Sequence
    /// The only sequences that the request can match, in ascending order; nil if it names none.
    private let named: [Sequence]?
    private var columns: StubCandidates?
    private var needsColumns: Bool
    private var readBytes: Int = 0

    init(_ job: ReadJob, _ plan: MissingPlan, _ source: any EntrySource) {
        self.job = job
        self.plan = plan
        self.source = source
        let filter = job.request.filter
        moment = min(filter.newestBefore ?? .zero, job.tables.nextSequence)
        let isNamed = !job.request.named.isEmpty || job.request.indexedID != nil
        named = isNamed ? job.pieces.map { $0.records.start(isFalling: false) }.sorted() : nil
        // After a retry the plan's view shows another archive than the job.
        needsColumns = job.retries == 0
    }

    /// Searches the whole range of the request, so that the outcome does not depend on where the
    /// slice ends, which is at `next`.
    mutating func findsStub(next: Sequence) -> Bool {
        source.stubs.follow(job.archive)
        let segments = job.archive.segments
        let since = plan.check.earliestRecording(for: job.request.filter) ?? .absent
        let first = segments.partitionPoint {
            $0.nextSequence <= plan.range.lowerBound || $0.seal.timestamp < since
        }
        let end = segments.partitionPoint { $0.firstSequence < plan.range.upperBound }
        let offsets = (first..<max(first, end)).filter { segments[$0].compaction != nil }
        let isFalling = job.request.isFalling
        for offset in isFalling ? offsets.reversed() : offsets {
            let segment = segments[offset]
            let isAhead = isFalling ? segment.nextSequence <= next : segment.firstSequence >= next
            // A replay sends its headers after the first slice.
            let canWait = isAhead && job.request.filter.newestBefore != nil
            do {
                let limit = canWait ? Self.lookAheadBytes : Self.byteLimit
                if try search(offset, linksFrom: segments[first].firstSequence, limit) {
                    return true
                }
            } catch {
                return !canWait
            }
        }
        return false
    }

    private mutating func search(
        _ offset: Int, linksFrom first: Sequence, _ byteLimit: Int
    ) throws -> Bool {
        let segment = job.archive.segments[offset]
        let filter = job.request.filter
        let whole = plan.range.clamped(to: segment.firstSequence..<segment.nextSequence)
        guard named?.contains(where: whole.contains) ?? true,
            !source.stubs.isEmpty(scope(whole), in: segment.digest)
        else { return false }
        let stubCount = source.stubs.stubCount(of: offset, in: job.archive, source)
        guard stubCount != 0 else { return false }
        let range = try recordedInPeriod(whole, of: offset)
        guard !range.isEmpty, !source.stubs.isEmpty(scope(range), in: segment.digest) else {
            return false
        }
        if let named { return try scan(range, of: offset, only: named) }
        if needsColumns { columns = StubCandidates(plan, from: first, moment: moment, source) }
        needsColumns = false
        let candidates = columns?.sequences(in: range, stubCount: stubCount)
        if candidates?.isEmpty != true {
            guard readBytes < byteLimit else { throw OverBudget() }
            if try scan(range, of: offset, only: candidates) { return true }
        }
        if filter.uniqueID == nil { source.stubs.noteEmpty(scope(range), in: segment.digest) }
        return false
    }

    private func scope(_ range: Range<Sequence>) -> StubCache.Scope {
        .init(range: range, reach: job.request.filter.reach, moment: moment)
    }

    /// The part of a segment's `range` that was recorded in the read's period.
    private func recordedInPeriod(
        _ range: Range<Sequence>, of offset: Int
    ) throws -> Range<Sequence> {
        let filter = job.request.filter
        let segments = job.archive.segments
        var (start, end) = (range.lowerBound, range.upperBound)
        if let since = plan.check.earliestRecording(for: filter),
            offset == 0 || segments[offset - 1].seal.timestamp < since
        {
            start = try source.places(of: offset, in: job.archive).firstSequence(since: since)
        }
        if let until = filter.recordedUntil, until <= segments[offset].seal.timestamp {
            end = try source.places(of: offset, in: job.archive).firstSequence(since: until)
        }
        return range.clamped(to: start..<max(start, end))
    }

    /// Reads the entries of `range` that hold `candidates`, or all if those are nil.
    private mutating func scan(
        _ range: Range<Sequence>, of offset: Int, only candidates: [Sequence]?
    ) throws -> Bool {
        let places = try source.places(of: offset, in: job.archive)
        var next = range.lowerBound
        while true {
            if let candidates {
                next = candidates[candidates.partitionPoint { $0 < next }...].first ?? .greatest
            }
            guard next < range.upperBound else { return false }
            let index = places.index(holding: next)
            let place = places.place(of: index, term: job.archive.term(at: index))
            next = place.header.nextSequence
            guard place.header.kind != .pruned else { continue }
            readBytes += place.byteCount
            let entry = try source.entry(at: place)
            let bytes = entry.bytes
            var records = StoredRecords(entry.header, at: 0)
            while let stored = try records.next(bytes.span) {
                guard case .stub(let stub) = stored, range.contains(records.sequence),
                    candidates?.holds(records.sequence) ?? true
                else { continue }
                if try concernsRead(stub) { return true }
            }
        }
    }

    /// A stub has no content to compare with the filter, so it counts unless its id, its owner or
    /// a later revision rules it out. Stubs of rules before 3 name no owner.
    private func concernsRead(_ stub: RecordStub) throws(IndexFailure) -> Bool {
        let filter = job.request.filter
        guard case .compacted(_, _, _, _, let uniqueID, let authorship) = stub,
            authorship == nil || filter.reach.accepts(stub),
            filter.uniqueID ?? uniqueID == uniqueID,
            !plan.hidden.contains(stub.sequence)
        else { return false }
        if stub.isLateStart, moment > .zero { return false }
        guard stub.sequence < moment else { return true }
        let key = RevisionKey(uniqueID.span, 0..<uniqueID.count, seed: job.tables.seed)
        return try !source.isFollowed(key, stub.sequence, before: moment, job.tables)
    }
}
