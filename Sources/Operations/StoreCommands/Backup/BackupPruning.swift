import Bytes
import Linux
import Records
import SegmentLog

// Invariants:
// - the newest backup is never removed, and no other one unless the newest was just verified
// - no backup is removed that `--keep` asks for
// - backups of an unrelated store are neither counted nor removed
// - nothing is removed for room unless that frees the whole estimated need

/// Chooses the dated backups that go: after a good run, or before it if room is short.
struct BackupPruning {
    /// Backups that `--keep` removes once the new one is there, the oldest first.
    let expired: [Generation]
    /// The number of backups that are too old by the clock, and stay because it may have jumped.
    let heldCount: Int
    /// The number of backups that stay only because they are the last from before a restore.
    let protectedCount: Int
    /// The existing backups of this store, also from before restores.
    let related: [Generation]
    private let protected: [Generation]
    /// `related`, and the backup that is to be made.
    private let planned: [Generation]
    private let now: Timestamp
    private let all: [Generation]
    private let path: String

    /// `all`: the backups in `path` before the one of `archive` is added.
    init(
        _ all: [Generation], in path: String, adding archive: Manifest, to series: BackupSeries,
        _ keeping: Keeping, now: Timestamp
    ) {
        var clusters: Set = [archive.clusterID]
        for generation in all where !clusters.contains(generation.marker.clusterID) {
            if Manifest(backup: "\(path)/\(generation.name)")?.origin == archive.origin {
                clusters.insert(generation.marker.clusterID)
            }
        }
        let related = all.filter { clusters.contains($0.marker.clusterID) }
        let marker = BackupMarker(of: archive, createdAt: now, series: series)
        let planned = related + [Generation(name: "", marker: marker)]
        let protected = series.protected(among: planned, now: now)
        let old = keeping.expired(planned, now: now)
        expired = old.filter { !protected.contains($0) }
        protectedCount = old.count - expired.count
        heldCount = keeping.superfluous(planned, now: now).count - old.count
        (self.related, self.protected) = (related, protected)
        (self.all, self.path, self.planned, self.now) = (all, path, planned, now)
    }

    /// The oldest backups, the expired ones first, whose removal lets `needed` bytes fit. Throws if they must stay.
    func makingRoom(for needed: UInt64, in room: BackupRoom) throws -> [Generation] {
        guard room.freeBytes != nil, let chosen = oldest(freeing: room.shortfall(for: needed)),
            let newest = related.last
        else { throw room.failure(needing: needed) }
        guard try BackupRun.damage(in: "\(path)/\(newest.name)").isEmpty else {
            throw room.failure(
                needing: needed,
                advice: "use a larger disk. Keep the older backups: the newest is damaged")
        }
        if chosen.allSatisfy(expired.contains) { return chosen }
        let fitting = (1...related.count).last { count in
            let removed = Keeping.newest(count).superfluous(planned, now: now)
            return chosen.allSatisfy(removed.contains)
        }
        throw room.failure(
            needing: needed, advice: "keep fewer backups with --keep \(fitting ?? 1) (DAYBOOK_KEEP)"
        )
    }

    /// nil if all that may go do not free that much. A file is freed with its last link.
    private func oldest(freeing byteCount: UInt64) -> [Generation]? {
        let older = related.dropLast().filter { !protected.contains($0) }
        let removable = older.filter(expired.contains) + older.filter { !expired.contains($0) }
        let names = Set(removable.map(\.name))
        var seen = Set<UInt64>()
        func unseenBytes(_ generation: Generation) -> UInt64 {
            let place = "\(path)/\(generation.name)"
            return ((try? SmallFile.names(in: place)) ?? []).filter(BackupFiles.isOwn)
                .compactMap { PathStatus("\(place)/\($0)") }
                .reduce(0) { $0 + (seen.insert($1.inode).inserted ? $1.allocatedBytes : 0) }
        }
        for generation in all where !names.contains(generation.name) { _ = unseenBytes(generation) }
        var freed: UInt64 = 0
        for (index, bytes) in removable.reversed().map(unseenBytes).reversed().enumerated() {
            freed += bytes
            if freed >= byteCount { return Array(removable[...index]) }
        }
        return nil
    }
}
