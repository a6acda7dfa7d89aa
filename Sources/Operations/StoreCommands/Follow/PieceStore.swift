import Bytes
import CommandLine
import Diagnosis
import Linux
import Records
import Restoration
import SegmentLog

/// The destination of `backup --follow`: dated backups, each with its pieces.
protocol PieceStore {
    /// A cheap listing that changes whenever a backup is added or removed, also one of another cluster.
    func listing() throws -> [String]
    /// nil if there is no backup, or the newest cannot be read.
    func newest() throws -> Generation?
    /// The pieces that end after the entry `index`.
    func pieces(of backup: Generation, after index: UInt64) throws -> [PieceName]
    /// nil if the piece is gone.
    func read(_ piece: PieceName, of backup: Generation) throws -> [UInt8]?
    /// The piece is durable on return.
    func write(_ piece: TailPiece, after backup: Generation) throws
}

/// While a backup is made, the pieces of the one before grow beyond it, and count as copied. Until
/// the writer has caught up, the newest backup is therefore not the one with the newest events.
extension PieceStore {
    /// The backup that reaches furthest with its pieces, of the same log as the last of `all`.
    func furthest(among all: [Generation]) throws -> Generation? {
        guard var best = all.last else { return nil }
        // The writer moves on within seconds, so only recent backups can reach further.
        let recent = all.filter { $0.marker.clusterID == best.marker.clusterID }.suffix(4)
        guard recent.count > 1 else { return best }
        var end = best.marker.lastIndex
        for backup in recent.reversed() {
            guard let last = try pieces(of: backup, after: end).max(), last.lastIndex > end else {
                continue
            }
            (best, end) = (backup, last.lastIndex)
        }
        return best
    }

    /// The finding for a piece that is missing before the backup's last one. Only names are read.
    func gaps(after backup: Generation, in destination: String) throws -> [Finding] {
        guard try !PieceName.chain(among: pieces(of: backup, after: 0)).isWhole else { return [] }
        let finding = Finding(
            name: "backup-damaged",
            problem: "A piece of \(destination)/\(backup.name) is missing.",
            meaning: "The events from that piece on cannot be restored. While the server runs, "
                + "the command makes a new backup that has them.",
            command: "daybook backup \(ShellWord.quoted(destination))")
        return [finding]
    }

    /// Those of `expired` that can go once the backup with `marker` is stored. The others have pieces
    /// beyond it, and are left to the next run.
    func dispensable(_ expired: [Generation], after marker: BackupMarker) throws -> [Generation] {
        try expired.filter {
            try $0.marker.clusterID != marker.clusterID
                || pieces(of: $0, after: marker.lastIndex).isEmpty
        }
    }
}

/// A piece lies in the directory of its backup.
struct DirectoryPieces: PieceStore {
    let path: String
    /// Tells whether the server shares the disk, and how much must stay free for it.
    var cluster: ClusterView = .init()

    func listing() -> [String] { Generations.list(path).map(\.name) }

    func newest() -> Generation? {
        let all = Generations.list(path)
        return all.last?.name == Generations.newest(in: path) ? all.last : nil
    }

    func pieces(of backup: Generation, after index: UInt64) throws -> [PieceName] {
        let first = PieceName.prefix(index + 1)
        return try SmallFile.names(in: "\(path)/\(backup.name)").filter { $0 > first }
            .compactMap { PieceName($0) }
    }

    func read(_ piece: PieceName, of backup: Generation) throws -> [UInt8]? {
        try SmallFile.read("\(path)/\(backup.name)/\(piece)", limit: TailPiece.byteLimit)
    }

    func write(_ piece: TailPiece, after backup: Generation) throws {
        let disk = try DirectoryDisk(path: "\(path)/\(backup.name)")
        disk.files.reservedBytes = try BackupRoom(path, cluster: cluster).reservedBytes
        do throws(DiskError) {
            try disk.replace("\(piece.name)", with: piece.bytes)
        } catch {
            try? disk.remove("\(piece.name)\(FileName.newSuffix)")
            throw SystemError(call: "write a piece into \(disk.path)", code: error.code)
        }
    }
}

/// The pieces of a backup lie below a prefix of their own.
struct BucketPieces: PieceStore {
    let bucket: Bucket

    func listing() throws -> [String] { try bucket.list("backups/").map(\.key) }

    func newest() throws -> Generation? {
        let backups = try BucketBackups(bucket)
        guard let last = backups.all.last else { return nil }
        let now = Generations.name(at: .now)
        return backups.broken.contains { $0.name > last.name && $0.name <= now }
            ? nil : last.generation
    }

    func pieces(of backup: Generation, after index: UInt64) throws -> [PieceName] {
        let prefix = prefix(of: backup)
        return try bucket.list(prefix, after: prefix + PieceName.prefix(index + 1))
            .compactMap { PieceName(String($0.key.dropFirst(prefix.count))) }
    }

    func read(_ piece: PieceName, of backup: Generation) throws -> [UInt8]? {
        try bucket.get("\(prefix(of: backup))\(piece)", limit: TailPiece.byteLimit)
    }

    func write(_ piece: TailPiece, after backup: Generation) throws {
        if try bucket.put("\(prefix(of: backup))\(piece.name)", piece.bytes) { return }
        guard try read(piece.name, of: backup) == piece.bytes else {
            throw CommandFailure(
                .refused, "\(bucket.url) has other bytes under the name of a piece")
        }
    }

    private func prefix(of backup: Generation) -> String {
        BucketBackup.piecesPrefix(cluster: backup.marker.clusterID, name: backup.name)
    }
}
