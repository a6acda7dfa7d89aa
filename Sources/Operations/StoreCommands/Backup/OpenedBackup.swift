import Bytes
package import CommandLine
import Crypto
import Diagnosis
import Linux
import Records
import Restoration
import SegmentInspection
import SegmentLog
import Transparency

/// A backup opened for reading: a backup, a directory of dated backups (the newest counts),
/// a bucket, the tar of `backup --pipe`, or a node's directory. Call `close` afterwards.
package struct OpenedBackup {
    package let directory: StoreDirectory
    /// The path as the user gave it.
    package let name: String
    /// The bucket's backups and the chosen one; nil for a directory or a tar.
    package private(set) var remote: (backups: BucketBackups, backup: BucketBackup)?
    /// The temporary directory with what was unpacked or downloaded.
    private let scratch: ScratchDirectory?
    /// Members of a tar that are no part of a backup.
    private(set) var foreignCount = 0

    /// A tar is unpacked, and a bucket's backup downloaded, below `parent` or else a temporary
    /// directory. `malformed` is the exit code for a file that is no tar of a backup.
    package init(
        _ path: String, unpackingIn parent: String? = nil, malformed: ExitCode = .local,
        _ options: DownloadOptions = .init()
    ) throws {
        if Bucket.isURL(path) {
            try self.init(BucketBackups(path), in: parent, options)
        } else {
            try self.init(file: path, in: parent, malformed: malformed)
        }
    }

    private init(_ backups: BucketBackups, in parent: String?, _ options: DownloadOptions) throws {
        let backup = try backups.chosen()
        let scratch = try ScratchDirectory(in: parent)
        do {
            var download = try BucketDownload(
                backups.bucket, into: scratch.path, sparesServer: parent == nil)
            try download.open(backup, of: backups, options)
            var contents = try StoreDirectory(download.path(of: backup))
            contents.origin = backups.url(of: backup)
            directory = contents
        } catch {
            scratch.remove()
            throw error
        }
        (name, self.scratch) = (backups.url(of: backup), scratch)
        remote = (backups, backup)
    }

    private init(file path: String, in parent: String?, malformed: ExitCode) throws {
        name = path
        guard SmallFile.exists(path) || BackupLocation.absentMount(for: path) != nil else {
            throw CommandFailure(.local, "there is no file or directory \(path)")
        }
        let isDirectory = SmallFile.exists(path + "/.") || !SmallFile.exists(path)
        guard !isDirectory else {
            scratch = nil
            directory = try StoreDirectory(path)
            return
        }
        let scratch = try ScratchDirectory(in: parent)
        do {
            foreignCount = try BackupTar.unpack(path, into: scratch.path, malformed: malformed)
            var contents = try StoreDirectory(scratch.path)
            contents.origin = path
            directory = contents
        } catch {
            scratch.remove()
            throw error
        }
        self.scratch = scratch
    }

    /// Removes what was unpacked or downloaded.
    package func close() { scratch?.remove() }

    /// The directory with the manifest and the segments.
    var filesPath: String { directory.disk.path }
    /// nil for a node's directory, and if the marker is damaged.
    var marker: BackupMarker? { BackupMarker(in: filesPath) }
    /// nil if the backup has none, or its signature is wrong.
    var checkpoint: Checkpoint? { (try? SignedNote.load(from: directory.disk))?.checkpoint }

    /// Refuses a backup whose events before `until` contradict its checkpoint or its tree. Returns the
    /// number of events that were found to lead to a signed checkpoint.
    ///
    /// A segment that does not match its digest is left to the restoration, which names the offset.
    package func validate(until: UInt64?) throws(CommandFailure) -> UInt64 {
        guard directory.isBackup else { return 0 }
        let note: SignedNote?
        let validation: EventValidation
        do throws(DiskError) {
            note = try SignedNote.load(from: directory.disk)
            validation = try EventValidation(directory.disk, isNode: false)
        } catch { throw directory.failure(error) }
        try judge(validation, note: note, until: until)
        let audit = validation.audit
        // A piece's checkpoint counts only if the backup's key has signed it too, or the backup has none.
        let newest = SignedNote.newest(in: validation.pieces).map {
            SignedNote(note: $0.note, key: note?.key ?? $0.key)
        }
        let roots = [newest, note].compactMap { $0?.checkpoint?.root }
            .filter { $0 == note?.checkpoint?.root || $0 == validation.ownRoot }
        return roots.first { !audit.contradicted.contains($0) && !audit.isUnchecked($0) }?.size ?? 0
    }

    private func judge(_ validation: EventValidation, note: SignedNote?, until: UInt64?)
        throws(CommandFailure)
    {
        let tree = try? EventHashes.storedRoot(on: directory.disk)
        if let note, note.checkpoint == nil { try reportUnsignedCheckpoint(hasTree: tree != nil) }
        if let root = validation.ownRoot, validation.audit.isUnchecked(root) {
            StandardStream.error.write(
                "warning: \(path(of: TreeCheck.checkpointName)) ends among expired events, so no "
                    + "event was compared with it\n")
        }
        if let until, until <= validation.intactEnd { return }
        if needsSalvage(validation, until: until),
            let log = try? ClosedLog(on: directory.disk, isNode: false)
        {
            let roots = [validation.ownRoot, tree].compactMap { $0 }
            return try validate(log, against: roots, until: until, isSigned: note != nil)
        }
        if let finding = validation.audit.findings.first, validation.audit.contradicted.isEmpty,
            validation.unreadable == nil
        {
            return try refuse(finding, isSigned: note != nil)
        }
        if let report = validation.reports.first {
            let end = validation.intactEnd
            throw CommandFailure(
                .refused,
                "\(name) contradicts its own checkpoint or tree: \(path(of: report.file)): "
                    + "\(report.damage.first?.reason ?? ""). Nothing was restored. Use another backup"
                    + (end > 0 ? ", or --until \(end) to restore only the earlier events" : ""))
        }
        guard let unreadable = validation.unreadable else {
            guard let finding = validation.audit.unreadable,
                until ?? .max > finding.firstSequence
            else { return }
            throw CommandFailure(.refused, "\(path(of: finding.file)) is damaged \(finding.reason)")
        }
        guard !unreadable.segment.matches(unreadable.file, on: directory.disk) else {
            throw CommandFailure(
                .refused, "\(path(of: unreadable.file)) is damaged \(unreadable.reason)")
        }
        if let until, until <= unreadable.segment.firstSequence.value {
            StandardStream.error.write(
                "warning: \(path(of: unreadable.file)) is damaged, so the events before it "
                    + "were not compared with the checkpoint\n")
        }
    }

    /// Warns if the tree can take the place of the checkpoint, and refuses otherwise.
    private func reportUnsignedCheckpoint(hasTree: Bool) throws(CommandFailure) {
        let text =
            "\(path(of: TreeCheck.checkpointName)) is not signed with \(TreeCheck.keyName): "
            + "one of them is damaged"
        guard hasTree else {
            throw CommandFailure(
                .refused,
                "\(text). Use another backup, or move `checkpoint` away to restore without "
                    + "verifying the events against it")
        }
        StandardStream.error.write(
            "warning: \(text), so the events are compared only with the backup's unsigned tree\n")
    }

    /// Whether damage kept `validation` from checking all that the restore will take over.
    private func needsSalvage(_ validation: EventValidation, until: UInt64?) -> Bool {
        if let damaged = validation.audit.unreadable {
            return until ?? .max > damaged.firstSequence
        }
        guard let last = try? Manifest.load(from: directory.disk, SHA256())?.segments.last else {
            return true
        }
        return (try? StateTableFile.load(last, from: directory.disk, SHA256())) == nil
    }

    /// Checks what is left of a damaged backup. The tree's hashes stand for the lost events.
    private func validate(
        _ log: ClosedLog, against roots: [TreeRoot], until: UInt64?, isSigned: Bool
    ) throws(CommandFailure) {
        let lacksHashes = log.loss.firstLostHash != nil
        var audit = StoreAudit(
            state: log.state, of: log.manifest, roots: lacksHashes && !isSigned ? [] : roots,
            signedSize: checkpoint?.root.size ?? 0)
        audit.lost = log.loss.gaps.map(\.sequences).filter { !$0.isEmpty }
        for file in log.segments {
            audit.read(
                file, bytes: try? log.bytes(of: file, on: directory.disk), from: directory.disk)
            guard let found = audit.unreadable else { continue }
            throw CommandFailure(.refused, "\(path(of: found.file)) is damaged \(found.reason)")
        }
        guard audit.contradicted.isEmpty else {
            throw CommandFailure(
                .refused,
                lacksHashes
                    ? "\(name) has lost events and their hashes, so the others cannot be verified. Use "
                        + "another backup, or move `checkpoint` away and restore with --drop-damaged"
                    : "\(name) is damaged, and the rest contradicts its own checkpoint or tree. "
                        + "Nothing was restored. Use another backup")
        }
        if let finding = audit.findings.first, until ?? .max > finding.firstSequence {
            try refuse(finding, isSigned: isSigned)
        }
        if let first = audit.unprovenRemovals.first?.firstSequence {
            StandardStream.error.write(
                "warning: some removed events, from sequence \(first) on, match no removal record. "
                    + "The damage can explain that, but an edit cannot be ruled out\n")
        }
    }

    /// The leaves are right, but something beside them is false. Without a checkpoint it only warns:
    /// after a disaster, an edited backup may be the only one.
    private func refuse(_ finding: StoreAudit.Finding, isSigned: Bool) throws(CommandFailure) {
        let text: String = "\(path(of: finding.file)): \(finding.reason)"
        guard isSigned else { return StandardStream.error.write("warning: \(text)\n") }
        throw CommandFailure(
            .refused,
            "\(name) contradicts its own checkpoint: \(text). Nothing was restored. Use another "
                + "backup, or --until \(finding.firstSequence) to restore only the earlier events, "
                + "or move `checkpoint` away to restore it as it is")
    }

    /// A file of the backup, for messages.
    private func path(of file: String) -> String { "\(name)/\(directory.prefix)\(file)" }
}
