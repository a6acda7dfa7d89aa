import Bytes
import Compaction
import Records
import RevisionTables
import SegmentLog

/// Finds the `OpenRuns` that `latest` keeps. The index has no times, so it reads the segments below the cut.
///
/// A run removes none of these records, so a node that restarts in the middle of it finds the same.
///
/// Only starts from before rules 6 need it. Later ones have the mark of a late start in their index
/// rows, so the pass over the index tells which stops a policy must keep.
struct OpenRunScan {
    /// Everything before this sequence is scanned.
    private var next: Sequence = .zero
    private(set) var found: OpenRuns = .init()

    /// Reads the segments of one step; true when all are read.
    mutating func advance(
        to cut: Sequence, skipping superseded: SequenceBits, tail: [SegmentDescriptor],
        _ maintainer: borrowing Maintainer<some Disk>
    ) throws(ReadFailure) -> Bool {
        var budget = maintainer.supersededStepBytes
        for segment in maintainer.segments(with: tail)
        where next < min(segment.nextSequence, cut) {
            guard budget > 0 else { return false }
            budget -= segment.byteCount
            do throws(ReadFailure) {
                try maintainer.walk(segment) { step, walk throws(ReadFailure) in
                    do throws(EntryDefect) {
                        let records = StoredRecords(step.header, at: step.range.lowerBound)
                        try take(records, in: walk.window, skipping: superseded)
                    } catch { throw walk.corrupt(.entry(error)) }
                    return step.header.nextSequence < cut
                }
            } catch {
                // A run passes over a lost segment. If only this node has the damage, it is outvoted.
                guard error.isDamage(of: segment.file) else { throw error }
            }
            next = segment.nextSequence
        }
        return true
    }

    private mutating func take(
        _ records: StoredRecords, in window: [UInt8], skipping superseded: SequenceBits
    ) throws(EntryDefect) {
        var records = records
        let bytes = window.span
        while let stored = try records.next(bytes) {
            guard case .record(let record) = stored, !superseded[records.sequence] else { continue }
            found.insert(record, at: records.sequence, in: bytes)
        }
    }
}
