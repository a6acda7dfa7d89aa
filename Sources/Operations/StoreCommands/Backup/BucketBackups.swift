import CommandLine
import Linux
package import Records
import Restoration

/// The dated backups in a bucket, as one listing found them.
package struct BucketBackups {
    /// The place of a backup's record. An empty object beside it shows when the record is lost.
    struct Place: Hashable {
        static let doneSuffix: String = ".done"

        let cluster: Identifier
        let name: String

        var key: String { "backups/\(cluster)/\(name)" }
        var doneKey: String { key + Self.doneSuffix }
    }

    package let bucket: Bucket
    /// The backups whose records are intact, the oldest first.
    package let all: [BucketBackup]
    /// The backups whose records are missing or damaged.
    let broken: [Place]
    /// The backups whose runs have not reached their last step.
    let unconfirmed: Set<Place>
    /// The backup that the URL names; nil if it names the whole destination.
    let named: String?

    package var isEmpty: Bool { all.isEmpty && broken.isEmpty }

    /// The URL may end with the name of one backup.
    package init(_ url: String) throws {
        let whole = try Bucket(url)
        let last = String(whole.url.split(separator: "/").dropFirst(2).last ?? "")
        guard Generations.isDated(last) else {
            try self.init(whole)
            return
        }
        try self.init(Bucket(String(whole.url.dropLast(last.count + 1))), named: last)
    }

    package init(_ bucket: Bucket, named: String? = nil) throws {
        let objects = try bucket.list("backups/")
        let sizes = Dictionary(objects.map { ($0.key, $0.byteCount) }) { first, _ in first }
        let places = Set(objects.compactMap { Self.place(of: $0.key) }).sorted { $0.key < $1.key }
        var (all, broken) = ([BucketBackup](), [Place]())
        for place in places {
            let isReadable = sizes[place.key] ?? .max <= BucketBackup.limit
            if isReadable, let bytes = try bucket.get(place.key, limit: BucketBackup.limit),
                let backup = try BucketBackup(bytes), backup.place == place
            {
                all.append(backup)
            } else {
                broken.append(place)
            }
        }
        self.all = all.sorted { $0.generation.order < $1.generation.order }
        (self.bucket, self.broken, self.named) = (bucket, broken, named)
        unconfirmed = Set(places.filter { sizes[$0.doneKey] != 0 })
    }

    /// The backup to which a key below `backups/` or `pieces/` belongs.
    static func place(of key: String) -> Place? {
        let parts = key.split(separator: "/").map(String.init)
        guard parts.count > 2, let cluster = Identifier(parts[1]) else { return nil }
        let suffix = parts[2].hasSuffix(Place.doneSuffix) ? Place.doneSuffix.count : 0
        let name = String(parts[2].dropLast(suffix))
        return Generations.isDated(name) ? Place(cluster: cluster, name: name) : nil
    }

    /// The named backup, or else the newest, unless the pieces of an earlier one reach further.
    /// Nobody gets an older one in place of a broken one.
    package func chosen() throws -> BucketBackup {
        let backup = all.last { named == nil || $0.name == named }
        let lost = broken.last { named == nil ? $0.name > backup?.name ?? "" : $0.name == named }
        if let lost {
            throw CommandFailure(
                .refused,
                "\(bucket.url)/\(lost.key), the record of a backup, is missing or damaged."
                    + (all.last.map { " The newest intact record is that of \(url(of: $0))" } ?? "")
            )
        }
        guard let backup else {
            throw CommandFailure(
                .local, "\(bucket.url) has no backup\(named.map { " " + $0 } ?? "")")
        }
        return named == nil ? try furthest(of: backup.marker.clusterID) ?? backup : backup
    }

    /// The cluster's backup that reaches furthest with its pieces.
    package func furthest(of cluster: Identifier) throws -> BucketBackup? {
        let own = all.filter { $0.marker.clusterID == cluster }
        let found = try BucketPieces(bucket: bucket).furthest(among: own.map(\.generation))
        return own.first { $0.generation == found }
    }

    /// The end of the backup's last piece; nil if it has none. The other pieces are not checked.
    package func end(of backup: BucketBackup) throws -> (nextSequence: UInt64, time: Timestamp)? {
        let store = BucketPieces(bucket: bucket)
        guard let name = try store.pieces(of: backup.generation, after: 0).max() else { return nil }
        guard let bytes = try store.read(name, of: backup.generation),
            let last = try? TailPiece(bytes, named: name).last
        else {
            throw CommandFailure(.refused, "\(bucket.url)/\(backup.piecesPrefix)\(name) is damaged")
        }
        return (last.nextSequence.value, last.timestamp)
    }

    /// The URL that names one backup.
    package func url(of backup: BucketBackup) -> String { "\(bucket.url)/\(backup.name)" }

    /// The backups of each cluster, the newest first.
    var series: [[BucketBackup]] {
        Dictionary(grouping: all.reversed(), by: \.marker.clusterID).values
            .sorted { $0[0].name > $1[0].name }
    }
}

extension BucketBackup {
    var place: BucketBackups.Place { .init(cluster: marker.clusterID, name: name) }
}

extension BackupMarker {
    /// The marker of the newest backup in a directory or a bucket; nil if there is no backup.
    package static func newest(at destination: String) throws -> BackupMarker? {
        if Bucket.isURL(destination) { return try BucketBackups(destination).all.last?.marker }
        guard case .found(let found) = try StoreLayout(destination) else { return nil }
        return BackupMarker(in: found.disk.path)
    }
}
