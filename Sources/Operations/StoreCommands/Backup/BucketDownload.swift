import Bytes
import CommandLine
import Linux
import Maintenance
import Records
import SegmentLog

/// What a reader wants of a bucket.
package struct DownloadOptions {
    /// Whether a missing or damaged object is only a warning, so that the rest can be salvaged.
    let allowsDamage: Bool
    /// Whether the backups that may know of later erasures and revocations are downloaded too.
    let includesLater: Bool

    package init(allowsDamage: Bool = false, includesLater: Bool = false) {
        (self.allowsDamage, self.includesLater) = (allowsDamage, includesLater)
    }
}

/// Downloads backups of a bucket into a directory, which then looks like one of dated backups.
struct BucketDownload {
    private let bucket: Bucket
    private let root: String
    /// Bytes that stay free on the directory's disk.
    private let reservedBytes: UInt64
    private var listings: [Identifier: BucketFiles] = [:]
    /// The intact files so far by their digests, so that backups share them.
    private var paths: [[String]: String] = [:]

    /// `sparesServer`: whether to leave the room that a server on this disk needs by default.
    init(_ bucket: Bucket, into root: String, sparesServer: Bool) throws {
        (self.bucket, self.root) = (bucket, root)
        let total = try DirectoryDisk(path: root, isReadOnly: true).room().total
        reservedBytes = sparesServer ? RoomBudget(LogSettings()).watermark(total: total) * 6 / 5 : 0
    }

    func path(of backup: BucketBackup) -> String { "\(root)/\(backup.name)" }

    /// Downloads a backup for a reader, and reports each object that is not as it was written.
    mutating func open(
        _ backup: BucketBackup, of backups: BucketBackups, _ options: DownloadOptions
    )
        throws
    {
        let damage = try whole(backup)
        if let first = damage.first, !options.allowsDamage {
            throw CommandFailure(
                .refused,
                first + (damage.count > 1 ? ", and \(damage.count - 1) more" : "")
                    + ". If the server runs, `daybook backup \(ShellWord.quoted(bucket.url)) --verify` "
                    + "uploads it again. Otherwise use another backup from `daybook backup list "
                    + "\(ShellWord.quoted(bucket.url))`, or restore what is left with --drop-damaged"
            )
        }
        for text in damage { Warnings.print("warning: \(text)") }
        if backups.unconfirmed.contains(backup.place) {
            Warnings.print(
                "warning: \(bucket.url)/\(backup.place.doneKey) is missing or damaged, as after an "
                    + "interrupted run. The backup does not need it")
        }
        guard options.includesLater else { return }
        for place in backups.broken where place.name > backup.name {
            Warnings.print(
                "warning: \(bucket.url)/\(place.key) is missing or damaged, so erasures and "
                    + "revocations that only this backup had are not repeated")
        }
        for series in backups.series {
            for later in series.prefix(while: { $0.place != backup.place }) {
                if try whole(later).isEmpty { break }
            }
            // The pieces of an earlier backup can reach further than the newest.
            guard let furthest = try backups.furthest(of: series[0].marker.clusterID),
                !SmallFile.exists(path(of: furthest))
            else { continue }
            _ = try whole(furthest)
        }
    }

    /// Downloads the backup with its pieces. Returns a sentence for each missing or damaged object.
    private mutating func whole(_ backup: BucketBackup) throws -> [String] {
        let damage = try files(of: backup) { _ in true }
        let pieces = try bucket.list(backup.piecesPrefix)
        try requireRoom(for: pieces.reduce(0) { $0 + $1.byteCount })
        for piece in pieces {
            let name = piece.key.dropFirst(backup.piecesPrefix.count)
            guard name.hasSuffix(".piece"), !name.utf8.contains(UInt8(ascii: "/")) else { continue }
            guard let bytes = try bucket.get(piece.key, limit: piece.byteCount) else {
                throw CommandFailure(
                    .notReady, "\(bucket.url)/\(piece.key) was deleted while it was read: try again"
                )
            }
            try write(bytes, to: "\(path(of: backup))/\(name)")
        }
        return damage
    }

    /// Downloads the marker and the wanted files, and checks the other files against the listing.
    mutating func files(of backup: BucketBackup, where isWanted: (BucketBackup.File) -> Bool) throws
        -> [String]
    {
        let cluster = backup.marker.clusterID
        let listing = try listings[cluster] ?? BucketFiles(bucket, cluster: cluster)
        listings[cluster] = listing
        let needed = backup.files.filter { isWanted($0) && paths[$0.digests] == nil }
        try requireRoom(for: needed.reduce(0) { $0 + $1.byteCount })
        try SmallFile.createDirectory(path(of: backup))
        try write(backup.marker.encoded, to: "\(path(of: backup))/\(BackupMarker.name)")
        var damage = backup.files.filter { !isWanted($0) }.flatMap(listing.listedDamage)
        for file in backup.files where isWanted(file) {
            let path = "\(path(of: backup))/\(file.name)"
            if let same = paths[file.digests], (try? Links.link(same, as: path)) != nil { continue }
            let found = try listing.download(file, to: path)
            if found.isEmpty { paths[file.digests] = path }
            damage += found
        }
        return damage
    }

    private func write(_ bytes: [UInt8], to path: String) throws {
        var output = try OutputFile(creating: path)
        try output.write(bytes, 0..<bytes.count)
    }

    private func requireRoom(for byteCount: Int) throws {
        let (free, total) = try DirectoryDisk(path: root, isReadOnly: true).room()
        let needed = UInt64(byteCount) + reservedBytes
        guard total > 0, byteCount > 0, free < needed else { return }
        throw CommandFailure(
            .local,
            "No space left to download from \(bucket.url) into \(ScratchDirectory.place(of: root)): that needs "
                + "\(ByteText.text(Int(clamping: needed))) free, and the disk has "
                + "\(ByteText.text(Int(clamping: free))). Free more there"
                + (reservedBytes == 0 ? "" : ", or name another directory in TMPDIR"))
    }
}
