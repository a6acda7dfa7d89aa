import Bytes
package import CommandLine
import Diagnosis
import Linux
import Records
import Restoration
import SegmentInspection
import SegmentLog

/// The room that a restore needs on the disk of its output.
///
/// Only a restore that cannot fit is refused in advance. One that might fit is tried, and gets the
/// same advice if the disk fills up.
package struct RestoreRoom {
    /// The last, partly used blocks of a segment and of its places.
    private static let slackBytesPerSegment: UInt64 = 8_192

    /// The output, or the nearest existing directory above it.
    private let place: String
    /// The directory whose store is replaced; nil for a restore into a new one.
    private let replacedRoot: String?
    /// Bytes of an interrupted attempt, which the restore removes first.
    private let leftoverBytes: UInt64
    /// nil if the disk cannot be examined.
    private let room: BackupRoom?

    package init(output: String, in parent: String, replacing root: String?) {
        place = root == nil && SmallFile.exists(output) ? output : parent
        replacedRoot = root
        leftoverBytes = root == nil ? 0 : BackupRoom.bytes(in: output) { _ in true }
        room = try? BackupRoom(place, cluster: ClusterView())
    }

    /// Opens a backup. A tar is unpacked, or a bucket downloaded, below `parent`, on the output's disk.
    package func open(_ path: String, unpackingIn parent: String, dropsDamaged: Bool) throws
        -> OpenedBackup
    {
        let options = DownloadOptions(allowsDamage: dropsDamaged, includesLater: true)
        do { return try OpenedBackup(path, unpackingIn: parent, options) } catch {
            guard BackupRoom.isOutOfSpace(error), let room, let tar = PathStatus(path) else {
                throw error
            }
            // The disk holds the unpacked backup and the new store at once.
            throw room.failure(
                of: "the restore", needing: room.raised(2 * tar.allocatedBytes),
                advice: "unpack \(path) on another disk, and restore from there")
        }
    }

    /// Throws if the restore cannot fit. Writes nothing.
    package func require(for source: StoreDirectory, until: UInt64?) throws(CommandFailure) {
        // Copy-on-write file systems may compress, so their free bytes set no limit.
        guard let room, (try? FileSystemType(of: place))?.isCopyOnWrite != true,
            let listed = try? RestoredSize(listing: source.disk),
            room.shortfall(for: listed.ampleBytes) > 0, let size = measure(source, until: until)
        else { return }
        let rootReserve = SystemUser.isRoot ? FileSystemType.rootReserveBytes(of: place) : 0
        guard room.shortfall(for: size.leastBytes) > leftoverBytes + rootReserve else { return }
        throw room.failure(
            of: "the restore", needing: neededBytes(size, source),
            advice: "\(otherDisk(for: source)). Nothing was changed")
    }

    /// The message for a restore that has filled the disk, while its files are still there.
    package func exhaustion(by source: StoreDirectory, until: UInt64?) -> String {
        let need = measure(source, until: until).map {
            ": it needs about \(ByteText.text(Int(clamping: neededBytes($0, source))))"
        }
        return "No space left for the restore in \(place)\(need ?? ""). Free more there, or "
            + otherDisk(for: source)
    }

    private func measure(_ source: StoreDirectory, until: UInt64?) -> RestoredSize? {
        try? RestoredSize(
            measuring: source.disk, isNode: !source.isBackup, until: until.map { Sequence($0) })
    }

    private func neededBytes(_ size: RestoredSize, _ source: StoreDirectory) -> UInt64 {
        let tables = BackupRoom.bytes(in: source.disk.path) {
            $0.hasSuffix(".state") || $0.hasSuffix(".places")
        }
        let count = (try? SegmentFiles(disk: source.disk))?.segments.count ?? 0
        return size.ampleBytes + tables + UInt64(count) * Self.slackBytesPerSegment
            + BackupRoom.smallFileBytes
    }

    /// Ends a sentence that begins with "Free more there, or".
    private func otherDisk(for source: StoreDirectory) -> String {
        let repetition = "repeat the command with a new directory on another disk"
        guard let root = replacedRoot else { return repetition }
        let kept = [StoredFile.tlsFolder, StoredFile.targetKeyName, StoredFile.httpsOnlyName]
            .map { "\(root)/\($0)" }.filter { SmallFile.exists($0) }.map { ShellWord.quoted($0) }
        let copy = kept.isEmpty ? "" : "run `cp -a \(kept.joined(separator: " ")) NEW`, "
        let start = "\(copy)and start Daybook on NEW"
        guard let old = try? StoreDirectory(root), !Links.areSame(old.disk.path, source.disk.path)
        else { return "\(repetition) as --data NEW, \(start)" }
        return "\(repetition) as --data NEW, with --old-store \(ShellWord.quoted(root)), \(start). "
            + "`daybook recover \(ShellWord.quoted(root)) --data NEW` then brings back "
            + "the present store's newer events"
    }
}
