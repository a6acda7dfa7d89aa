import Crypto
import Linux
import Records
import SegmentLog

/// The dated backups of one cluster in a directory. Each restore begins the next series.
///
/// Series are ordered by number, because a restored log can be shorter and clocks can be wrong.
///
/// Two clusters are related if their first segments name the same cluster, which restores preserve.
/// Only related backups count for `--keep`, and a new series links the segments whose digests agree.
struct BackupSeries: Equatable, Sendable {
    /// Days for which a new series keeps the last backup of each earlier one, whatever `--keep` says.
    /// It may have events that the restore left out.
    static let graceDays: Int = 7
    static let first: BackupSeries = .init(number: 1, beganAt: nil)

    let number: UInt32
    /// nil for the first series.
    let beganAt: Timestamp?

    /// The series to which a backup of `archive` belongs. Throws if it must not become the newest
    /// of `generations`: only a restore brings in a new cluster.
    static func choose(
        for archive: Manifest, after generations: [Generation], in path: String, named name: String,
        now: Timestamp
    ) throws(HistoryConflict) -> BackupSeries {
        guard let newest = generations.last else { return .first }
        let marker = newest.marker
        if marker.clusterID == archive.clusterID { return marker.series }
        let other = Manifest(backup: "\(path)/\(newest.name)")
        let mayFollow: Bool
        if let own = generations.last(where: { $0.marker.clusterID == archive.clusterID }) {
            // A copy that was restored for a drill must not lock out the original.
            let known = Manifest(backup: "\(path)/\(own.name)")
            if let known { try FetchValidation.require(archive, continues: known, named: name) }
            mayFollow =
                known != nil
                && other?.segments.contains { $0.clusterID == archive.clusterID } == true
        } else {
            // A new host backs up its empty store until the restore takes that store's place.
            let firstSeal = archive.segments.first { $0.clusterID == archive.clusterID }?.seal
            let isLater = firstSeal.map { RFC3339.text($0.timestamp) > marker.createdAt } ?? true
            mayFollow =
                archive.origin != archive.clusterID && (other?.origin == archive.origin || isLater)
        }
        guard mayFollow, marker.series.number < .max else {
            throw HistoryConflict(
                reason:
                    "\(name) is a backup of cluster \(marker.clusterID), which this server does "
                    + "not continue. Nothing was changed. If the server has lost its data, "
                    + "bring it back with `daybook restore --replace --keep-tokens --data DIR "
                    + "BACKUP`. Otherwise use a new directory"
            )
        }
        return BackupSeries(number: marker.series.number + 1, beganAt: now)
    }

    /// The backups of earlier series that must not be removed yet. `generations` has the oldest first.
    func protected(among generations: [Generation], now: Timestamp) -> [Generation] {
        let start = now.advanced(byMicroseconds: -Self.graceDays * 86_400 * 1_000_000)
        guard let beganAt, beganAt > start else { return [] }
        return zip(generations, generations.dropFirst())
            .filter { $0.marker.clusterID != $1.marker.clusterID }.map(\.0)
    }
}

extension Manifest {
    /// The manifest of the backup in this directory; nil if it is missing or unreadable.
    init?(backup path: String) {
        guard let disk = try? DirectoryDisk(path: path, isReadOnly: true),
            let manifest = try? Manifest.load(from: disk, SHA256())
        else { return nil }
        self = manifest
    }

    /// The cluster that began the log. It stays the same through all restores.
    var origin: Identifier { segments.first?.clusterID ?? clusterID }
}

extension StoreDirectory {
    /// Whether one cluster began both logs. False if a manifest cannot be read.
    package func hasOrigin(of other: StoreDirectory) -> Bool {
        let origin = Manifest(backup: disk.path)?.origin
        return origin != nil && origin == Manifest(backup: other.disk.path)?.origin
    }
}

extension SegmentDescriptor {
    /// Whether the file can be read, and has this segment's digest.
    func matches(_ file: String, on disk: DirectoryDisk) -> Bool {
        guard let bytes = try? disk.contents(of: file, limit: byteCount) else { return false }
        let hash = SHA256()
        var hasher = ChunkHasher()
        hasher.update(bytes.span, in: 0..<bytes.count)
        return hasher.finish().root(hash) == digest
    }
}
