import CommandLine
import Linux
import Records

// Invariants:
// - a record is written only after the store has accepted all of its files
// - no new backup relies on an object that pruning has noted for deletion

/// Uploads the files of a checked backup that the bucket lacks, and then its record.
struct BucketUpload {
    struct Counts {
        var uploaded: Int = 0
        var uploadedBytes: Int = 0
        var kept: Int = 0
        var readBack: Int = 0
        /// The keys of the objects that were found damaged, and now have a successor.
        var damaged: [String] = []
    }

    /// Each object is read back on one of so many days. A prime also suits weekly backups.
    private static let readBackDays: Int = 29
    /// Keys that are tried for one object while others are in the way. Then the run fails.
    private static let keyAttempts: Int = 20

    private let backups: BucketBackups
    private let directory: String
    private let marker: BackupMarker
    private let readsAll: Bool
    /// The keys that pruning has noted for deletion.
    private let doomed: Set<String>
    private var listing: BucketFiles
    /// The digests of the cluster's last backup, and the store's time of its record.
    private var last: (digests: Set<String>, time: Timestamp)?
    /// The key of each digest that the bucket is known to have.
    private var stored: [String: String] = [:]
    private(set) var counts: Counts = .init()

    /// `readsAll`: whether every object that is already there is read back.
    init(_ directory: String, _ marker: BackupMarker, to backups: BucketBackups, readsAll: Bool)
        throws
    {
        (self.backups, self.directory) = (backups, directory)
        (self.marker, self.readsAll) = (marker, readsAll)
        let (bucket, cluster) = (backups.bucket, marker.clusterID)
        doomed = Set(try UnnamedNote.all(in: bucket, of: cluster).flatMap(\.keys))
        listing = try BucketFiles(bucket, cluster: cluster)
        if let backup = backups.all.last(where: { $0.marker.clusterID == cluster }),
            let record = try bucket.list(backup.place.key).first
        {
            last = (Set(backup.files.flatMap(\.digests)), record.modifiedAt)
        }
    }

    mutating func run() throws -> BucketBackup {
        let names = try SmallFile.names(in: directory).filter {
            BackupFiles.isOwn($0) && $0 != BackupFiles.lock && $0 != BackupMarker.name
        }
        let files = try names.map { try store($0) }
        let backup = try writeRecord(of: files)
        // Another writer may have pruned an object before it could see the record.
        listing = try BucketFiles(backups.bucket, cluster: marker.clusterID)
        let present = Set(listing.objects.map(\.key))
        stored = stored.filter { present.contains($0.value) }
        for file in backup.files where file.digests.contains(where: { stored[$0] == nil }) {
            _ = try store(file.name)
        }
        _ = try backups.bucket.put(backup.place.doneKey, [])
        return backup
    }

    private mutating func store(_ name: String) throws -> BucketBackup.File {
        let limit = BucketBackup.File.partBytes
        var input = try InputFile("\(directory)/\(name)")
        var file = BucketBackup.File(name: name)
        while true {
            var part: [UInt8] = []
            while part.count < limit, try input.read(into: &part, limit: limit - part.count) {}
            guard !part.isEmpty else { return file }
            let digest = BucketBackup.digest(of: part)
            if stored[digest] == nil { stored[digest] = try store(part, digest: digest) }
            file.byteCount += part.count
            file.digests.append(digest)
        }
    }

    /// Returns the key of an object that has the part.
    private mutating func store(_ part: [UInt8], digest: String) throws -> String {
        if let object = listing.object(digest), !doomed.contains(object.key) {
            if object.byteCount == part.count,
                isTrusted(object, digest: digest) || has(part, at: object.key)
            {
                counts.kept += 1
                return object.key
            }
            counts.damaged.append(object.key)
        }
        for attempt in 0..<Self.keyAttempts {
            let key = listing.nextKey(digest, skipping: attempt)
            guard !doomed.contains(key), try backups.bucket.put(key, part) || has(part, at: key)
            else { continue }
            counts.uploaded += 1
            counts.uploadedBytes += part.count
            return key
        }
        throw CommandFailure(
            .refused, "\(backups.bucket.url) has other objects in the place of \(digest)")
    }

    /// Whether the last backup has the object, nobody has written it since, and it is not its day.
    private func isTrusted(_ object: BucketObject, digest: String) -> Bool {
        guard !readsAll, let last, last.digests.contains(digest), object.modifiedAt < last.time
        else { return false }
        let day = (marker.createdSeconds ?? 0) / 86_400
        return (day + (Int(digest.prefix(6), radix: 16) ?? 0)) % Self.readBackDays != 0
    }

    /// An object that cannot be read counts as damaged, because some stores report damage so.
    private mutating func has(_ part: [UInt8], at key: String) -> Bool {
        counts.readBack += 1
        return (try? backups.bucket.get(key, limit: part.count)) == part
    }

    private func writeRecord(of files: [BucketBackup.File]) throws -> BucketBackup {
        let taken = Set(backups.all.map(\.name) + backups.broken.map(\.name))
        let start = Timestamp.now
        for second in 0..<taken.count + Self.keyAttempts {
            let name = Generations.name(at: start.advanced(byMicroseconds: second * 1_000_000))
            let backup = BucketBackup(name: name, marker: marker, files: files)
            if !taken.contains(name), try backups.bucket.put(backup.place.key, backup.encoded) {
                return backup
            }
        }
        throw CommandFailure(.refused, "\(backups.bucket.url) refuses each name for the backup")
    }
}
