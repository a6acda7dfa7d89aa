import CommandLine
import Crypto
import Diagnosis
import Linux
import Records
import SegmentInspection
import SegmentLog
import Transparency
import TreeFiles

/// The cluster's log is not the one that the backup holds. The backup was not changed.
struct HistoryConflict: Error, CustomStringConvertible {
    let reason: String

    var description: String { reason }
}

/// Decides whether a node's segments may enter a backup. Changes nothing.
struct FetchValidation {
    /// This node's files are wrong; those of another node may be right.
    struct BadNode: Error {
        let reason: String
    }

    /// Events of the backup have expired on the node, and the fetched log does not prove that yet.
    struct UnprovenExpiry {
        let file: String
        /// The sequence of the record that a checkpoint must cover; nil if a record is missing.
        let record: UInt64?
    }

    /// The backup's directory, for messages.
    private let name: String
    private let disk: DirectoryDisk
    private let known: Manifest?
    private let tree: TreeRoot?
    /// The tree roots of the backup's checkpoint and the cluster's.
    private let signed: [TreeRoot]
    private let clusterRoot: TreeRoot?

    init(
        _ name: String, on disk: DirectoryDisk, known: Manifest?, checkpoint: SignedNote?
    ) throws(DiskError) {
        self.name = name
        self.disk = disk
        self.known = known
        tree = try EventHashes.storedRoot(on: disk)
        clusterRoot = checkpoint?.checkpoint?.root
        signed = [try SignedNote.load(from: disk), checkpoint].compactMap { $0?.checkpoint?.root }
    }

    /// Refuses a manifest that is not of the same log as the backup's, `known`, or ends before it.
    static func require(_ next: Manifest, continues known: Manifest, named name: String)
        throws(HistoryConflict)
    {
        guard known.clusterID == next.clusterID else {
            throw HistoryConflict(
                reason: "\(name) is a backup of cluster \(known.clusterID), not of this one. A "
                    + "restored cluster is a new one: keep this backup, and use a new directory. If "
                    + "the server has lost its data, bring it back with "
                    + "`daybook restore --replace --keep-tokens --data DIR BACKUP`"
            )
        }
        guard next.lastIndex >= known.lastIndex else {
            throw HistoryConflict(
                reason: "\(name) is ahead of the cluster's log. Keep this backup, which may "
                    + "have events that the cluster lacks, and use a new directory")
        }
        if let own = known.segments.first(where: { !Self.hasSeal(of: $0, next) }) {
            throw HistoryConflict(
                reason:
                    "\(name) diverges from the cluster's history at \(own.file): a node may have "
                    + "been reset to an earlier copy of its files. Nothing was changed. Keep "
                    + "this backup, which may have events that the cluster lacks, and use a "
                    + "new directory"
            )
        }
    }

    /// Before anything is fetched: refuses a manifest that must not replace the backup's.
    /// `isKnownIntact`: whether the backup's segments count as intact without being read.
    func validateHistory(_ next: Manifest, isKnownIntact: Bool) throws {
        guard let known else { return }
        try Self.require(next, continues: known, named: name)
        // A node that has not replaced its files yet would bring expired events back.
        if known.segments.contains(where: \.hasExpiry), known.compactedThrough <= next.lastIndex,
            next.compactedThrough < known.compactedThrough
        {
            throw BackupSource.Failure.lost(
                CommandFailure(.notReady, "no node has finished the compactions that \(name) has"))
        }
        // The log decides what a file of one name holds. Leaves would not show a forged erasure.
        let names: Set<String> = Set(next.segments.map(\.file))
        if let own = known.segments.first(where: { names.contains($0.file) && !next.names($0) }),
            try isKnownIntact || isIntact(known)
        {
            throw BadNode(reason: "its \(own.file) differs from the backup's")
        }
    }

    /// A SEAL stays the same through compactions, and its checksum depends on all entries before. Of
    /// one inside a merged segment only term and sequence can be compared.
    private static func hasSeal(of own: SegmentDescriptor, _ next: Manifest) -> Bool {
        guard let place = next.place(holding: own.lastIndex) else { return false }
        let other: SegmentDescriptor = next.segments[place]
        if other.lastIndex == own.lastIndex { return other.seal == own.seal }
        return other.sealCount > 1 && next.term(at: own.lastIndex) == own.seal.term
            && (other.firstSequence...other.nextSequence).contains(own.nextSequence)
    }

    /// Before the manifest is stored: compares the events with both checkpoints and the tree. Returns
    /// the backup's events that could not be compared, because it ends inside a pruned subtree.
    func validateEvents(_ next: Manifest, fetched: [SegmentDescriptor]) throws -> Range<UInt64>? {
        let hashes = try EventHashes(next, on: disk, fetched: fetched)
        let result: RootBuilder = try validate(hashes, against: tree)
        // An expiry keeps the hashes of the newest checkpoint.
        if let clusterRoot, result.isUnchecked(clusterRoot) {
            throw BadNode(reason: "it has pruned the events at which the newest checkpoint ends")
        }
        let own: TreeRoot? = tree ?? signed.first
        guard let end = result.unchecked.first(where: { $0.root == own }) else { return nil }
        var stored = try EventTree(on: disk)
        guard tree != nil, end.subtreeStart <= stored.size,
            let shorter = try? stored.root(size: end.subtreeStart, on: disk)
        else { return 0..<end.root.size }
        _ = try validate(hashes, against: shorter)
        return end.subtreeStart..<end.root.size
    }

    /// `tree` is a root of the backup's tree.
    private func validate(_ hashes: EventHashes, against tree: TreeRoot?) throws -> RootBuilder {
        let roots = signed + (tree.map { [$0] } ?? [])
        if let tree, let result = hashes.compareUsingTree(with: roots, treeSize: tree.size) {
            return result
        }
        let result: RootBuilder
        do throws(EventHashes.Unreadable) {
            result = try hashes.compare(with: roots)
        } catch {
            guard case .corrupt = error.cause, FetchedFiles.isName(error.file) else { throw error }
            throw BadNode(reason: "its \(error.segment.file) is damaged \(error.reason)")
        }
        let contradicted: [TreeRoot] = result.contradicted
        if let root = contradicted.first(where: signed.contains) {
            throw BadNode(
                reason:
                    "with its files, the first \(root.size) events are not those that were signed"
            )
        }
        guard let root = contradicted.first else { return result }
        guard signed.contains(where: { $0.size >= root.size && !result.isUnchecked($0) }) else {
            throw BadNode(
                reason: "its first \(root.size) events are not those of the backup's tree")
        }
        throw Self.foreignTree(name)
    }

    /// Before a compacted segment replaces the backup's: the log must have a record of its stubs.
    /// Reads the new segments, and those from their compaction on; all of them only if in doubt.
    ///
    /// An expiry needs its record whatever the node's header and state claim, and under the cluster's
    /// checkpoint if there is one. Returns what is lacking for that. The same holds for the files in
    /// `unrecorded`, even if they replace nothing.
    func validateRemovals(
        _ next: Manifest, state: StateTableFile, fetched: [SegmentDescriptor],
        unrecorded: Set<String>
    ) throws -> UnprovenExpiry? {
        let replacing: [SegmentDescriptor] = fetched.filter { (segment: SegmentDescriptor) in
            if unrecorded.contains(segment.file) { return true }
            return segment.firstIndex <= known?.lastIndex ?? .zero && known?.names(segment) == false
        }
        guard let start = replacing.map({ $0.compaction?.compaction ?? .zero }).min() else {
            return nil
        }
        let replaced: Set<String> = Set(replacing.map(\.file))
        let required: StubAccount.Evidence = clusterRoot == nil ? .unsigned : .signed
        var finding: StoreAudit.Finding?
        var unproven: [StubAccount.Segment] = []
        for start in [start, .zero] {
            let audit: StoreAudit = try audit(next, state: state, fetched: fetched) {
                replaced.contains($0.file) || $0.lastIndex >= start
            }
            finding = audit.findings.first { replaced.contains($0.file) }
            unproven = audit.stubs.segments.filter {
                replaced.contains($0.file.name) && $0.expired.count > 0
                    && $0.expired.evidence < required
            }
            if finding == nil, unproven.allSatisfy({ $0.expired.record != nil }) { break }
        }
        if let finding { throw BadNode(reason: "in its \(finding.file) \(finding.reason)") }
        return unproven.max { $0.expired.record ?? .max < $1.expired.record ?? .max }
            .map { UnprovenExpiry(file: $0.file.name, record: $0.expired.record) }
    }

    private func audit(
        _ next: Manifest, state: StateTableFile, fetched: [SegmentDescriptor],
        reading isRead: (SegmentDescriptor) -> Bool
    ) throws(BadNode) -> StoreAudit {
        let temporary: Set<String> = Set(fetched.map(\.file))
        var audit = StoreAudit(
            state: state, of: next, roots: [], signedSize: clusterRoot?.size ?? 0)
        for file in SegmentFiles.archive(next, among: []) {
            guard let segment = file.descriptor, isRead(segment) else { continue }
            let isFetched: Bool = temporary.contains(file.name)
            audit.skip(to: segment.firstSequence)
            audit.read(file, named: isFetched ? FetchedFiles.name(of: segment) : nil, from: disk)
            if isFetched, let damage = audit.unreadable, damage.file == file.name {
                throw BadNode(reason: "its \(file.name) is damaged \(damage.reason)")
            }
        }
        return audit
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
        return (try? hashes.compare(with: roots))?.contradicted.isEmpty ?? false
    }
}
