import Ledger
import PeerWire
import Records
import RevisionTables
import SegmentLog

/// The free disk space, in bytes, that each kind of blocked work needs; 0 if it is not blocked.
struct RoomNeeds {
    /// An allowance for partly used disk blocks in a new segment's companion files and a new
    /// manifest.
    private static let roundingBytes: Int = 32 * 1_024

    var archiving: UInt64 = 0
    /// The space needed for the outputs or the manifest of the last compaction step, which failed.
    var step: (work: RoomShortage.Work, free: UInt64) = (.compaction, 0)
    var purge: UInt64 = 0
    var catchUp: UInt64 = 0

    /// Estimates the disk space needed to write two new copies of the manifest and a list of
    /// `erasedCount` erased events, while the old files still exist.
    static func bytes(toStore manifest: Manifest, erasedCount: Int = 0) -> Int {
        roundingBytes + 2 * 200 * manifest.segments.count + 8 * erasedCount
    }

    /// An upper bound on the bytes of a segment's index rows, tree hashes and entry offsets.
    static func bytes(besideEvents events: Int, entries: Int = 0) -> Int {
        12 * 1_024 + 96 * events + 21 * entries
    }
}

extension Archiver {
    /// The blocked work that needs the most disk space; nil if there is enough for all.
    func shortage(_ log: ReplicatedLog) -> RoomShortage? {
        guard needs.archiving | needs.step.free | needs.purge | needs.catchUp > 0 else {
            return nil
        }
        let retention = log.ledger.retention
        let hasErasedRows = !log.index.tables.expired.erased.isEmpty
        let isStepWanted =
            !compacting.parts.isEmpty || retention.newestErasure != nil
            || retention.lastResult?.outcome == .noMajority
        let all: [(work: RoomShortage.Work, free: UInt64)] = [
            (.archiving, needs.archiving), (needs.step.work, isStepWanted ? needs.step.free : 0),
            (hasErasedRows ? .erasure : .compaction, needs.purge),
            (.catchUp, !isSettled || lacksCompaction(log) ? needs.catchUp : 0),
        ]
        guard let most = all.max(by: { $0.free < $1.free }), !log.hasFree(most.free) else {
            return nil
        }
        return RoomShortage(work: most.work, byteCount: most.free - log.disks.own.free)
    }
}
