import Bytes
import CommandLine
import Diagnosis
import Linux
import Records
import SegmentLog

/// The room that a backup needs, and the room that it may take. `RestoreRoom` measures with it too.
///
/// The need is an estimate, because segments are compressed as they arrive. So each write checks
/// `reservedBytes` again, which also covers a disk that another program fills meanwhile.
struct BackupRoom {
    /// A leaf hash, and its share of the tree's upper levels.
    private static let treeBytesPerEvent: Double = 33
    /// Manifests, marker, checkpoint, key and directory, in whole blocks.
    static let smallFileBytes: UInt64 = 65_536
    /// Longer than the 30 s between two commits of btrfs. After it the run fails.
    private static let freeingSeconds: Int = 40
    /// Sizes that a server reports are cut to this, so that sums cannot overflow.
    private static let byteLimit: UInt64 = 1 << 56

    /// Bytes that stay free for a node on the same disk; 0 on any other disk.
    let reservedBytes: UInt64
    let isOnServerDisk: Bool
    private let disk: DirectoryDisk
    private let nodes: [StorageView]

    init(_ path: String, cluster: ClusterView) throws {
        disk = try DirectoryDisk(path: path, isReadOnly: true)
        nodes = cluster.nodes.map(\.storage).filter { $0.totalBytes > 0 }
        let (free, total) = (try? disk.room()) ?? (0, 0)
        // Sizes identify a disk from inside containers too. Datasets of one pool agree only in their
        // free bytes. Taking another disk for the node's costs no more than the reserve.
        func hasSameFree(_ node: StorageView) -> Bool {
            max(node.freeBytes, free) - min(node.freeBytes, free) < free / 100
        }
        let shared = nodes.filter { $0.totalBytes == total || hasSameFree($0) }
        // Subvolumes of one disk have identities of their own, and a separate gateway knows none.
        let hasSubvolumes = (try? FileSystemType(of: path))?.isCopyOnWrite == true
        isOnServerDisk =
            if let server = cluster.fileSystem, !hasSubvolumes {
                !shared.isEmpty && server == FileSystemType.identity(of: path)
            } else {
                nodes.contains { $0.totalBytes == total && hasSameFree($0) }
            }
        // A node exactly at its watermark would refuse the next event.
        reservedBytes = min(shared.map(\.watermarkBytes).max() ?? 0, Self.byteLimit) * 6 / 5
    }

    /// nil where the file system does not say.
    var freeBytes: UInt64? {
        guard let room = try? disk.room(), room.total > 0 else { return nil }
        return min(room.free, Self.byteLimit)
    }

    /// Bytes that must be freed before `needed` bytes can be written.
    func shortfall(for needed: UInt64) -> UInt64 {
        guard let free = freeBytes else { return 0 }
        return max(needed + reservedBytes, free) - free
    }

    /// Whether the rest of `needed` fits, after what an interrupted run has copied to `directory`.
    func fits(_ needed: UInt64, resuming directory: String) -> Bool {
        shortfall(for: needed) <= Self.bytes(in: directory, where: FetchedFiles.isName)
    }

    /// XFS, btrfs and ZFS count removed files as free only after a while. Going on without that room
    /// would cost further backups.
    func waitUntilFreed(for needed: UInt64) throws(CommandFailure) {
        for _ in 0..<Self.freeingSeconds * 10 {
            if shortfall(for: needed) == 0 { return }
            Thread.sleep(milliseconds: 100)
        }
        throw failure(needing: needed, advice: "delete snapshots that hold removed backups")
    }

    /// Bytes that the backup in `base` needs to catch up with `archive`. An attempt is worthwhile if
    /// `low` fits. Removals and advice go by `high`, so that they are not in vain.
    func estimate(_ archive: Manifest, base: String?) -> (low: UInt64, high: UInt64) {
        let known = base.flatMap { Manifest(backup: $0) }
        let missing = archive.segments.filter { known?.names($0) != true }
            .map { Double($0.byteCount) }
        let plain = missing.reduce(0, +)
        let events = Double(archive.nextSequence.value) - Double(known?.nextSequence.value ?? 0)
        let fixed = Self.smallFileBytes + Self.bytes(in: base) { $0.hasSuffix(".state") }
        func need(compressedBy ratio: Double) -> UInt64 {
            // One segment at a time may be there uncompressed, as when its copy is resumed.
            let segments = min(plain, plain * ratio + (missing.max() ?? 0))
            // Expired events take room neither in the segments nor in the tree.
            let tree = min(max(events, 0) * Self.treeBytesPerEvent, segments)
            return UInt64(min(max(segments + tree, 0), Double(Self.byteLimit))) + fixed
        }
        // A node's figures can be stale, and the backup's events can be unlike the new ones.
        var ratios = nodes.compactMap { node in
            node.space.map { Double($0.segmentBytes) / Double(max(node.logBytes, 1)) }
        }
        if let known {
            let stored = Self.bytes(in: base) { FileName.segment(named: $0) != nil }
            ratios.append(Double(stored) / known.segments.reduce(1) { $0 + Double($1.byteCount) })
        }
        return (need(compressedBy: ratios.min() ?? 0), need(compressedBy: ratios.max() ?? 1))
    }

    /// Disk space of the directory's files whose names count.
    static func bytes(in directory: String?, where counts: (String) -> Bool) -> UInt64 {
        let files = directory.flatMap { try? DirectoryUsage(path: $0) }?.files ?? [:]
        return files.filter { counts($0.key) }.values.reduce(0, +)
    }

    /// The next estimate, after an attempt ran out of room and was removed.
    func raised(_ needed: UInt64) -> UInt64 {
        let available = max(freeBytes ?? 0, reservedBytes) - reservedBytes
        return needed > available ? needed : available + available / 2
    }

    static func isOutOfSpace(_ error: any Error) -> Bool {
        ((error as? DiskError)?.code ?? (error as? SystemError)?.code) == DiskError.noSpace
    }

    func failure(
        of work: String = "a backup", needing needed: UInt64, advice: String = "use a larger disk"
    ) -> CommandFailure {
        func text(_ bytes: UInt64) -> String { ByteText.text(Int(clamping: bytes)) }
        let start = "No space left for \(work) in \(disk.path)"
        guard let free = freeBytes else {
            return CommandFailure(.local, "\(start). Free some there, or \(advice)")
        }
        let reserve =
            reservedBytes == 0 ? "" : ", \(text(reservedBytes)) must stay free for the server"
        return CommandFailure(
            .local,
            "\(start): it needs about \(text(needed))\(reserve), and the disk has \(text(free)) "
                + "free. Free more than \(text(shortfall(for: needed))) there, or \(advice)")
    }
}
