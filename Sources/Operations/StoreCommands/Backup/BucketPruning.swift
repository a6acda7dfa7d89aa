import CommandLine
import JSON
import Linux
import Records

// Writers hold no lock on a bucket, so pruning takes these steps:
// 1. The record of an expired backup goes, and then its pieces.
// 2. The files and pieces that belong to no record are written into a note.
// 3. A run on the next day deletes those of them that are still unnamed, and the note.
// A writer relies on no noted object, and checks its objects again after it has written its record.

/// A list of objects that no backup named.
struct UnnamedNote {
    static let folder: String = "unnamed/"

    let key: String
    /// Empty if the note is damaged. Its objects are then noted again.
    let keys: [String]

    static func prefix(of cluster: Identifier) -> String { "\(folder)\(cluster)/" }

    static func all(in bucket: Bucket, of cluster: Identifier) throws -> [UnnamedNote] {
        try bucket.list(prefix(of: cluster)).map { object in
            let bytes = try bucket.get(object.key, limit: object.byteCount)
            guard let json = try? JSONAnswer(bytes ?? []),
                json.text("format", json.document.root) == "1"
            else { return UnnamedNote(key: object.key, keys: []) }
            return UnnamedNote(key: object.key, keys: json.texts("objects", json.document.root))
        }
    }
}

/// Removes a bucket's expired backups, and the objects that no backup needs.
struct BucketPruning {
    /// The age at which a note is due. It is less than a day, so that the next night's run counts.
    private static let graceMicroseconds: Int = 20 * 3_600_000_000

    private let bucket: Bucket
    private let now: Timestamp

    init(_ bucket: Bucket, now: Timestamp) { (self.bucket, self.now) = (bucket, now) }

    /// Returns the number of removed backups. `clusters` are those of the writer's own log.
    func remove(_ expired: [Generation], from backups: BucketBackups, clusters: Set<Identifier>)
        throws -> Int
    {
        let kept = backups.all.filter { !expired.contains($0.generation) }
        let oldestKept = kept.filter { clusters.contains($0.marker.clusterID) }.map(\.name).min()
        // A backup without its record goes with its neighbours, or it would keep erased events.
        let broken = backups.broken.filter {
            clusters.contains($0.cluster) && !expired.isEmpty
                && $0.name < oldestKept ?? Generations.name(at: now)
        }
        let places = backups.all.filter { expired.contains($0.generation) }.map(\.place) + broken
        // After an interruption, only a note leads to a cluster that has lost its last record.
        let ending = Set(places.map(\.cluster)).subtracting(kept.map(\.marker.clusterID))
        for cluster in ending.sorted(by: { "\($0)" < "\($1)" }) { try writeNote([], of: cluster) }
        for place in places {
            try bucket.delete(place.doneKey)
            try bucket.delete(place.key)
            let prefix = BucketBackup.piecesPrefix(cluster: place.cluster, name: place.name)
            for piece in try bucket.list(prefix) { try bucket.delete(piece.key) }
        }
        // The note of a cluster whose last backup has gone is still to be carried out.
        let known = Set(backups.all.map(\.marker.clusterID) + backups.broken.map(\.cluster))
        let ended = try bucket.list(UnnamedNote.folder)
            .compactMap { BucketBackups.place(of: $0.key)?.cluster }.filter { !known.contains($0) }
        for cluster in clusters.union(ended).sorted(by: { "\($0)" < "\($1)" }) {
            try sweep(cluster)
        }
        return places.count
    }

    private func sweep(_ cluster: Identifier) throws {
        // The records are read last, so that they cover a backup that is made meanwhile.
        let pieces = try bucket.list("pieces/\(cluster)/")
        let files = try BucketFiles(bucket, cluster: cluster)
        let backups = try BucketBackups(bucket)
        let places = Set(backups.all.map(\.place) + backups.broken)
        let orphans = pieces.map(\.key).filter { key in
            BucketBackups.place(of: key).map(places.contains) == false
        }
        let digests = backups.all.filter { $0.marker.clusterID == cluster }
            .flatMap(\.files).flatMap(\.digests)
        let named = Set(digests.compactMap { files.object($0)?.key })
        try delete(Set(files.objects.map(\.key) + orphans).subtracting(named), of: cluster)
    }

    /// Deletes the objects that a due note has too, and notes those that are in no note.
    private func delete(_ unnamed: Set<String>, of cluster: Identifier) throws {
        let latest = noteKey(of: cluster, after: Self.graceMicroseconds)
        let due = noteKey(of: cluster, after: -Self.graceMicroseconds)
        let notes = try UnnamedNote.all(in: bucket, of: cluster)
        // A note from a wrong clock would never be due, so its objects are noted anew.
        let unnoted = unnamed.subtracting(notes.filter { $0.key <= latest }.flatMap(\.keys))
        if !unnoted.isEmpty { try writeNote(unnoted.sorted(), of: cluster) }
        for note in notes where note.key <= due || note.key > latest {
            for key in note.keys where note.key <= due && unnamed.contains(key) {
                try bucket.delete(key)
            }
            try bucket.delete(note.key)
        }
    }

    private func writeNote(_ keys: [String], of cluster: Identifier) throws {
        let note: JSONObject = ["format": 1, "objects": keys]
        for second in 0..<60 {
            let key = noteKey(of: cluster, after: second * 1_000_000)
            if try bucket.put(key, note.jsonLine) { return }
        }
        throw CommandFailure(.refused, "\(bucket.url) refuses each name for a note")
    }

    private func noteKey(of cluster: Identifier, after microseconds: Int) -> String {
        UnnamedNote.prefix(of: cluster)
            + Generations.name(at: now.advanced(byMicroseconds: microseconds))
    }
}
