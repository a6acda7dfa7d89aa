import Bytes
import CommandLine
import Linux
import Records
import Restoration
import SegmentInspection
import SegmentLog
import Transparency
import TreeFiles

/// `daybook verify DIR --key KEY`: whether a log still has the events that it signed once.
enum TreeCheck {
    /// Where a backup keeps the newest checkpoint that it covers.
    static let checkpointName = "checkpoint"
    /// And the key that it is signed with. Whoever checks a log uses a copy from elsewhere.
    static let keyName = "log.vkey"

    /// Checks the files of the tree against each other.
    static func treeReports(on disk: DirectoryDisk) throws(DiskError) -> [FileReport] {
        let check = try TreeFileCheck(on: disk)
        return check.files.map { file in
            let isDamaged = check.damaged.contains(file.name)
            return FileReport(
                file.name, file.byteCount, "the tree over all events",
                isDamaged ? [Damage(0..<0, "not what the tree's other files say")] : [])
        }
    }

    /// Whether a backup's checkpoint fits its key.
    static func noteReports(on disk: DirectoryDisk) throws(DiskError) -> [FileReport] {
        guard let note = try disk.smallFile(checkpointName) else { return [] }
        guard let key = try disk.smallFile(keyName) else {
            return [FileReport(keyName, 0, "the log's key", [Damage(0..<0, "missing")])]
        }
        let known = SignedNote.key(in: key)
        let isGood = known.map { key in
            (try? Checkpoint(note: String(decoding: note, as: UTF8.self), signedBy: key)) != nil
        }
        var reports: [FileReport] = []
        reports.append(
            FileReport(
                keyName, key.count, "the log's key",
                isGood == nil ? [Damage(0..<key.count, "no key")] : []))
        reports.append(
            FileReport(
                checkpointName, note.count, "what was signed",
                isGood == false ? [Damage(0..<note.count, "not signed with \(keyName)")] : []))
        return reports
    }

    /// The note of `--checkpoint`, or else that of the backup `tree`. Without `--tree`, the newest one
    /// in that backup's pieces counts.
    static func note(
        _ arguments: Arguments, of tree: OpenedBackup
    ) throws -> (name: String, bytes: [UInt8]) {
        let given: String? = arguments.value("checkpoint")
        if given == nil, arguments.value("tree") == nil, tree.directory.isBackup,
            let newest = try tree.pieces().checkpoint
        {
            return (
                "\(tree.name)/\(tree.directory.prefix)\(newest.file)",
                Array(newest.signed.note.utf8)
            )
        }
        let path: String = given ?? "\(tree.filesPath)/\(checkpointName)"
        let name: String = given ?? "\(tree.name)/\(tree.directory.prefix)\(checkpointName)"
        guard SmallFile.exists(path) else { throw missingCheckpoint(given, tree) }
        return (name, try SmallFile.read(path, limit: Checkpoint.longestNote))
    }

    private static func missingCheckpoint(_ given: String?, _ tree: OpenedBackup) -> any Error {
        if let given { return CommandFailure(.local, "--checkpoint: there is no file \(given)") }
        let advice: String =
            "Give a backup with --tree DIR, or a copy of /tlog/checkpoint with --checkpoint FILE"
        guard SmallFile.exists("\(tree.filesPath)/\(FileName.identity)") else {
            return CommandFailure(
                .local, "the backup \(tree.name) has no checkpoint to verify with --key. \(advice)")
        }
        return UsageError(
            "--key needs a signed checkpoint, and the data directory \(tree.name) has none. \(advice)"
        )
    }

    /// Says which events of `directory` keep it from leading to `root`. The leaves of `tree` serve only
    /// to name them, and only if they lead to that root themselves.
    ///
    /// `end`: the sequence after the directory's last event; nil if a file is damaged.
    static func differences(
        of directory: StoreDirectory, end: UInt64?, from root: TreeRoot, tree: OpenedBackup
    ) throws(CommandFailure) -> String {
        let events: String = Counted.text(Int(clamping: root.size), "event")
        let unnamed: String = "CHANGED  the first \(events) are not those that were signed"
        let missing: Range<UInt64> = min(end ?? root.size, root.size)..<root.size
        let short: String =
            "MISSING  of the checkpoint's \(events) it lacks \(SequenceList([missing]).text): "
            + "it is older than the checkpoint, or was cut off\n         "
        let hashes = StoredHashes(tree.directory.disk)
        guard EventHashes.leaves(of: hashes, leadTo: root) else {
            guard missing.isEmpty else {
                return short
                    + "Its events were not compared: give a backup with that checkpoint as --tree"
            }
            return unnamed + ", and the tree in \(tree.name) is not the one that was signed"
        }
        var comparison = TreeComparison(size: root.size, hashes: hashes)
        do throws(DiskError) {
            for segment in try SegmentFiles(disk: directory.disk).segments {
                let bytes: [UInt8] =
                    try SegmentBytes.contents(of: segment, on: directory.disk) ?? []
                do throws(ReadFailure) {
                    try comparison.compare(bytes.span, from: segment.headerByteCount)
                } catch { return unnamed + ", and the tree in \(tree.name) cannot be read" }
            }
        } catch { throw directory.failure(error) }
        comparison.finish()
        guard !comparison.changed.isEmpty else {
            return "CHANGED  the first \(events) cannot be proven, because their files are damaged"
        }
        if comparison.changed == [missing] {
            return short + "The events that it has are those that were signed"
        }
        return "CHANGED  of the first \(events) these are not those that were signed:"
            + SequenceList(comparison.changed).words.map { "\n  " + $0 }.joined()
    }
}

extension LogKey {
    /// The value of `--key`.
    init(flag text: String) throws(UsageError) {
        guard let key = LogKey(text) else {
            let hint: String =
                SmallFile.exists(text)
                ? ". To read it from that file, use --key \"$(cat \(ShellWord.quoted(text)))\"" : ""
            throw UsageError(
                "--key takes the log's public key from /tlog/vkey, not \"\(text)\"\(hint)")
        }
        self = key
    }
}
