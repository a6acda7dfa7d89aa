import Bytes
import Compaction
package import Records
import RevisionTables
package import SegmentLog

/// Finds the revisions that case holds cover, for the steps of a compaction. No index knows scripts
/// or applications, so it reads the segments that their summaries do not rule out.
struct CoverageScan {
    /// Everything before this sequence is scanned.
    fileprivate(set) var next: Sequence = .zero
    /// Covered revisions below the cut.
    fileprivate(set) var covered: SequenceBits = .init()
    /// The unique_ids with a covered revision from the cut on, where passes over the index end.
    fileprivate(set) var revisedIDs: Set<[UInt8]> = []
}

/// One page of counting the stored revisions that a scope covers.
package struct CoverageCount: Equatable, Sendable {
    package enum Result: Equatable, Sendable {
        /// `next` is nil after the last page.
        case counted(UInt64, next: Sequence?)
        case unreadable(ReadFailure)
    }

    /// Segments that one page reads. The next page continues after them.
    fileprivate static let segmentLimit: Int = 4

    fileprivate let scope: HoldScope
    fileprivate let sequences: Range<Sequence>
    /// Erased events, whose records may still be in the files.
    fileprivate let erased: SortedSequences
    fileprivate let tail: [SegmentDescriptor]

    package init(
        _ scope: HoldScope, in sequences: Range<Sequence>, erased: SortedSequences,
        tail: [SegmentDescriptor]
    ) {
        self.scope = scope
        self.sequences = sequences
        self.erased = erased
        self.tail = tail
    }
}

extension Maintainer {
    /// Segments that one step skips by their summaries. The next step continues after them.
    private static var coverageSkipLimit: Int { 64 }

    /// Reads at most one more segment for the scan.
    func advance(
        _ scan: inout CoverageScan, for rules: CompactionRules, tail: [SegmentDescriptor]
    ) throws(ReadFailure) {
        guard scan.next < rules.cases.end else { return }
        var found: CoverageScan = scan
        // Lets go of the sets, so that they are not copied.
        scan = CoverageScan()
        let next: Sequence = try visitCovered(
            by: rules.cases.scopes, in: found.next..<rules.cases.end, tail: tail
        ) { stored, sequence, window in
            if sequence < rules.cut { return found.covered.insert(sequence) }
            if case .record(let record) = stored, record.revision != Revision(1) {
                found.revisedIDs.insert(Array(window[record.uniqueID]))
            }
        }
        found.next = next
        scan = found
    }

    /// Counts whole records only: a stub is no event any more.
    func count(_ page: CoverageCount) -> CoverageCount.Result {
        let end: Sequence = page.sequences.upperBound
        var next: Sequence = page.sequences.lowerBound
        var count: UInt64 = 0
        for _ in 0..<CoverageCount.segmentLimit where next < end {
            do throws(ReadFailure) {
                next = try visitCovered(by: [page.scope], in: next..<end, tail: page.tail) {
                    stored, sequence, _ in
                    if case .record = stored, !page.erased.contains(sequence) { count += 1 }
                }
            } catch { return .unreadable(error) }
        }
        return .counted(count, next: next < end ? next : nil)
    }

    /// Visits the covered records and stubs of the first segment that may have some, with the bytes
    /// that they are in. Returns the sequence at which to continue.
    private func visitCovered(
        by scopes: [HoldScope], in sequences: Range<Sequence>, tail: [SegmentDescriptor],
        _ visit: (StoredRecords.Stored, Sequence, [UInt8]) -> Void
    ) throws(ReadFailure) -> Sequence {
        let segments: [SegmentDescriptor] = segments(with: tail)
        let first: Int = segments.partitionPoint { $0.nextSequence <= sequences.lowerBound }
        precondition(first < segments.count, "no segment has event \(sequences.lowerBound)")
        var next: Sequence = sequences.lowerBound
        for offset in (first..<segments.count).prefix(Self.coverageSkipLimit)
        where next < sequences.upperBound {
            next = min(segments[offset].nextSequence, sequences.upperBound)
            guard mayBeCovered(at: offset, by: scopes) else { continue }
            try walk(segments[offset]) { step, walk throws(ReadFailure) in
                guard step.header.nextSequence > sequences.lowerBound else { return true }
                do throws(EntryDefect) {
                    try Self.visitCovered(by: scopes, in: sequences, step, walk.window, visit)
                } catch { throw walk.corrupt(.entry(error)) }
                return step.header.nextSequence < sequences.upperBound
            }
            break
        }
        return next
    }

    private static func visitCovered(
        by scopes: [HoldScope], in sequences: Range<Sequence>, _ step: SegmentWalk<D>.Step,
        _ window: [UInt8], _ visit: (StoredRecords.Stored, Sequence, [UInt8]) -> Void
    ) throws(EntryDefect) {
        let bytes: Span<UInt8> = window.span
        var records = StoredRecords(step.header, at: step.range.lowerBound)
        while let stored = try records.next(bytes) {
            guard sequences.contains(records.sequence) else { continue }
            for scope in scopes
            where scope.covers(stored, in: bytes, recordedAt: records.recordedAt) {
                visit(stored, records.sequence, window)
                break
            }
        }
    }

    private func mayBeCovered(at offset: Int, by scopes: [HoldScope]) -> Bool {
        guard offset < manifest.segments.count,
            let bytes = try? ArchiveReader(disk: disk).summary(of: offset, in: manifest),
            let summary = SegmentSummary(bytes)
        else { return true }
        return scopes.contains { scope in
            var filter = EventFilter()
            filter.scriptName = scope.scriptName
            filter.recordedSince = scope.recordedSince
            filter.recordedUntil = scope.recordedUntil
            (filter.since, filter.untilTime) = (scope.startedSince, scope.startedBefore)
            let mayCoverStubs = scope.mayCoverStubs && summary.compactedCount > 0
            return summary.mayBeRecorded(for: filter) && (mayCoverStubs || summary.mayMatch(filter))
        }
    }
}
