import Bytes
import Crypto
import Diagnosis
import Linux
import Records
import SegmentInspection
import SegmentLog
import Transparency

/// What a user names as a backup: a backup, a directory of dated backups (the newest counts), the
/// tar of `backup --pipe`, or a node's directory. Call `close` afterwards.
package struct OpenedBackup {
    package let directory: InspectedDirectory
    /// What the user named.
    package let name: String
    /// The temporary directory with the contents of a tar.
    private let unpacked: String?
    /// Members of a tar that are no part of a backup.
    private(set) var foreignCount = 0

    /// A tar is unpacked below `parent`; by default below $TMPDIR or /var/tmp. `malformed` is the exit
    /// code for a file that is no tar of a backup.
    package init(_ path: String, unpackingIn parent: String? = nil, malformed: ExitCode = .local)
        throws
    {
        name = path
        guard SmallFile.exists(path) else {
            throw CommandFailure(.local, "there is no file or directory \(path)")
        }
        let isDirectory = SmallFile.exists(path + "/.")
        guard !isDirectory else {
            unpacked = nil
            directory = try InspectedDirectory(path)
            return
        }
        var base = parent ?? Environment.value("TMPDIR") ?? "/var/tmp"
        while !SmallFile.exists(base), base != SmallFile.parent(of: base) {
            base = SmallFile.parent(of: base)
        }
        let temporary = "\(base)/.daybook-unpacked-\(Identifier.random())"
        try SmallFile.createDirectory(temporary)
        do {
            foreignCount = try BackupTar.unpack(path, into: temporary, malformed: malformed)
            directory = try InspectedDirectory(temporary)
        } catch {
            try? BackupFiles.remove(temporary)
            throw error
        }
        unpacked = temporary
    }

    /// Removes what was unpacked.
    package func close() {
        if let unpacked { try? BackupFiles.remove(unpacked) }
    }

    /// The directory with the manifest and the segments.
    var filesPath: String { directory.disk.path }
    /// nil for a node's directory, and if the marker is damaged.
    var marker: BackupMarker? { BackupMarker(in: filesPath) }
    /// nil if the backup has none, or its signature is wrong.
    var checkpoint: Checkpoint? { (try? SignedNote.load(from: directory.disk))?.checkpoint }

    /// Refuses a backup whose events before `until` contradict its checkpoint or its tree.
    ///
    /// A segment that does not match its digest is left to the restoration, which names the offset.
    package func validate(until: UInt64?) throws(CommandFailure) {
        guard SmallFile.exists("\(filesPath)/\(BackupMarker.name)") else { return }
        let note: SignedNote?
        let validation: EventValidation
        do throws(DiskError) {
            note = try SignedNote.load(from: directory.disk)
            validation = try EventValidation(directory.disk, isNode: false)
        } catch { throw directory.failure(error) }
        if let note, note.checkpoint == nil {
            throw CommandFailure(
                .refused,
                "\(path(of: TreeCheck.checkpointName)) is not signed with \(TreeCheck.keyName): "
                    + "one of them is damaged. Use another backup, or move `checkpoint` away to "
                    + "restore without verifying the events against it")
        }
        if let root = validation.ownRoot, validation.audit.isUnchecked(root) {
            StandardStream.error.write(
                "warning: \(path(of: TreeCheck.checkpointName)) ends among expired events, so no "
                    + "event was compared with it\n")
        }
        if let until, until <= validation.intactEnd { return }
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
        guard !matchesDigest(unreadable) else {
            throw CommandFailure(
                .refused, "\(path(of: unreadable.file)) is damaged \(unreadable.reason)")
        }
        if let until, until <= unreadable.segment.firstSequence.value {
            StandardStream.error.write(
                "warning: \(path(of: unreadable.file)) is damaged, so the events before it "
                    + "were not compared with the checkpoint\n")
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

    private func matchesDigest(_ unreadable: EventHashes.Unreadable) -> Bool {
        let limit = unreadable.segment.byteCount
        guard let bytes = try? directory.disk.contents(of: unreadable.file, limit: limit) else {
            return false
        }
        let hash = SHA256()
        var hasher = ChunkHasher(hash)
        hasher.update(bytes.span, in: 0..<bytes.count)
        return hasher.finish().root(hash) == unreadable.segment.digest
    }
}
