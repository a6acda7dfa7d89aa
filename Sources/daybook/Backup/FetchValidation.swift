import Crypto
import Linux
import Records
import SegmentInspection
import SegmentLog
import Transparency

/// The cluster's log is not the one that the backup holds. The backup was not changed.
struct HistoryConflict: Error {
    let reason: String
}

/// Decides whether a node's segments may enter a backup. Changes nothing.
struct FetchValidation {
    /// This node's files are wrong; those of another node may be right.
    struct BadNode: Error {
        let reason: String
    }

    /// The backup's directory, for messages.
    private let name: String
    private let disk: DirectoryDisk
    private let known: Manifest?
    private let tree: TreeRoot?
    /// Of the backup's checkpoint and the cluster's.
    private let signed: [TreeRoot]

    init(
        _ name: String, on disk: DirectoryDisk, known: Manifest?, checkpoint: SignedNote?
    ) throws(DiskError) {
        self.name = name
        self.disk = disk
        self.known = known
        tree = try EventHashes.storedRoot(on: disk)
        signed = [try SignedNote.load(from: disk), checkpoint].compactMap { $0?.checkpoint?.root }
    }

    /// Before anything is fetched: refuses a manifest that does not continue the backup's.
    func validateHistory(_ next: Manifest) throws {
        guard let known else { return }
        guard known.clusterID == next.clusterID else {
            throw HistoryConflict(
                reason: "\(name) is a backup of cluster \(known.clusterID), not of this one. A "
                    + "restored cluster is a new one: keep this backup, and use a new directory")
        }
        guard next.lastIndex >= known.lastIndex else {
            throw HistoryConflict(
                reason: "\(name) is ahead of the cluster's log. Keep this backup, which may "
                    + "have events that the cluster lacks, and use a new directory")
        }
        let pairs = zip(known.segments, next.segments)
        // A SEAL stays the same through compactions, and its checksum depends on all entries before.
        if let (own, _) = pairs.first(where: { $0.seal != $1.seal }) {
            throw HistoryConflict(
                reason:
                    "\(name) diverges from the cluster's history at \(own.file): a node may have "
                    + "been reset to an earlier copy of its files. Nothing was changed. Keep "
                    + "this backup, which may have events that the cluster lacks, and use a "
                    + "new directory"
            )
        }
        // The log decides what a file of one name holds. Leaves would not show a forged erasure.
        if let (own, _) = pairs.first(where: { $0.file == $1.file && $0.digest != $1.digest }),
            try isIntact(known)
        {
            throw BadNode(reason: "its \(own.file) differs from the backup's")
        }
    }

    /// Before the manifest is stored: compares the events with both checkpoints and the tree.
    func validateEvents(_ next: Manifest, fetched: [SegmentDescriptor]) throws {
        let hashes = try EventHashes(next, on: disk, fetched: fetched)
        let roots = signed + (tree.map { [$0] } ?? [])
        if let tree, hashes.matchesUsingTree(roots, treeSize: tree.size) { return }
        let contradicted: [TreeRoot]
        do throws(EventHashes.Unreadable) {
            contradicted = try hashes.contradicted(roots)
        } catch {
            guard case .corrupt = error.cause, FetchedFiles.isName(error.file) else { throw error }
            throw BadNode(reason: "its \(error.segment.file) is damaged \(error.reason)")
        }
        if let root = contradicted.first(where: signed.contains) {
            throw BadNode(
                reason:
                    "with its files, the first \(root.size) events are not those that were signed"
            )
        }
        guard let root = contradicted.first else { return }
        guard signed.contains(where: { $0.size >= root.size }) else {
            throw BadNode(
                reason: "its first \(root.size) events are not those of the backup's tree")
        }
        throw Self.foreignTree(name)
    }

    /// Before a compacted segment replaces the backup's: the log must have a record of its stubs.
    /// Reads the new segments, and those from their compaction on; all of them only if in doubt.
    func validateRemovals(
        _ next: Manifest, state: StateTableFile, fetched: [SegmentDescriptor]
    ) throws {
        let replacing: [SegmentDescriptor] = fetched.filter {
            $0.firstIndex <= known?.lastIndex ?? .zero && known?.names($0) == false
        }
        guard let start = replacing.compactMap({ $0.compaction?.compaction }).min() else { return }
        let replaced: Set<String> = Set(replacing.map(\.file))
        let temporary: Set<String> = Set(fetched.map(\.file))
        var finding: StoreAudit.Finding?
        for start in [start, .zero] {
            var audit: StoreAudit = StoreAudit(state: state, of: next, roots: [], signedSize: 0)
            for file in SegmentFiles.archive(next, among: []) {
                guard let segment = file.descriptor,
                    replaced.contains(file.name) || segment.lastIndex >= start
                else { continue }
                let name: String? =
                    temporary.contains(file.name) ? FetchedFiles.name(of: segment) : nil
                audit.skip(to: segment.firstSequence)
                audit.read(file, named: name, from: disk)
            }
            finding = audit.findings.first { replaced.contains($0.file) }
            if finding == nil { return }
        }
        if let finding { throw BadNode(reason: "in its \(finding.file) \(finding.reason)") }
    }

    static func foreignTree(_ name: String) -> CommandFailure {
        CommandFailure(
            .local,
            "the Merkle tree in \(name) does not match the events in its segments. Move the files "
                + "`tree` and `tree.*` elsewhere and run the command again, or use a new directory")
    }

    /// Whether nothing speaks against the backup's own events.
    private func isIntact(_ known: Manifest) throws(DiskError) -> Bool {
        let roots = (signed + (tree.map { [$0] } ?? []))
            .filter { $0.size <= known.nextSequence.value }
        let hashes = try EventHashes(known, on: disk)
        return (try? hashes.contradicted(roots))?.isEmpty ?? false
    }
}
