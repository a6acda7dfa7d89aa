import Bytes
import Crypto
import Linux
import Records
import Restoration
import SegmentInspection
import SegmentLog
import Transparency
import TreeFiles

/// A signed checkpoint and the log's key, as a backup stores them.
struct SignedNote {
    let note: [UInt8]
    let key: [UInt8]

    /// nil if the backup has none.
    static func load(from disk: DirectoryDisk) throws(DiskError) -> SignedNote? {
        guard let note = try disk.smallFile(TreeCheck.checkpointName) else { return nil }
        return SignedNote(note: note, key: try disk.smallFile(TreeCheck.keyName) ?? [])
    }

    /// nil if none of the pieces has one.
    static func newest(in pieces: PieceChain?) -> SignedNote? {
        guard let signed = pieces?.checkpoint?.signed else { return nil }
        return SignedNote(note: Array(signed.note.utf8), key: Array(signed.key.utf8))
    }

    /// The key in a backup's `log.vkey`; nil if the file is damaged.
    static func key(in bytes: [UInt8]) -> LogKey? {
        guard bytes.count <= Checkpoint.longestNote else { return nil }
        return LogKey(String(decoding: bytes.prefix { $0 != 0x0A }, as: UTF8.self))
    }

    /// nil if the note or the key is damaged. A host without Ed25519 takes the note at its word.
    var checkpoint: Checkpoint? {
        let text = String(decoding: note, as: UTF8.self)
        guard let key = Self.key(in: key) else { return nil }
        do throws(Checkpoint.Defect) {
            return try Checkpoint(note: text, signedBy: key)
        } catch {
            let lines = text.split(separator: "\n")
            guard error == .unverifiable, lines.count > 2, let size = UInt64(lines[1]),
                let hash = Base64.decode(String(lines[2])), hash.count == Digest.byteCount
            else { return nil }
            return Checkpoint(
                origin: String(lines[0]), root: TreeRoot(size: size, hash: Digest(hash)))
        }
    }
}

/// Compares the events in a directory with its own tree, checkpoint and removal records.
///
/// Digests do not protect a backup from a node's writer, who can recompute them. So the leaves are
/// folded into a Merkle root, which is compared with the backup's tree, the backup's checkpoint and the
/// cluster's. An intact segment is never replaced by one of the same name, because a forged erasure
/// keeps its leaf.
///
/// Expired events replace the backup's only with this proof:
/// - The SEALs at which both archives end a segment are equal. Inside a merged segment, only term and
///   sequence can be compared.
/// - Leaves and subtrees lead to the cluster's checkpoint, and to the root of the backup's tree. If
///   that tree ends inside a subtree, the root at the subtree's start is compared.
/// - A removal record has the segment's `expired` digest, and a checkpoint covers that record.
///
/// A backup sends its anchors before the SEAL, or their entries would give every later run a segment to
/// copy. `verify` also demands that no pruned run is newer than the latest time bound of all removal
/// records, because digests are cumulative, and a later expiry can have a longer period.
struct EventValidation {
    /// Files that contradict the tree, the checkpoint or the records.
    private(set) var reports: [FileReport] = []
    /// A damaged segment that prevented the comparison with the roots.
    private(set) var unreadable: EventHashes.Unreadable?
    /// If something is wrong: the events before this sequence are known to be unchanged.
    private(set) var intactEnd: UInt64 = 0

    /// The result of one pass over the events.
    let audit: StoreAudit
    /// The root of the newest checkpoint of a backup and its pieces, if that fits the key beside it.
    let ownRoot: TreeRoot?
    /// nil for a node.
    let pieces: PieceChain?

    /// Reads all segments. Tree and checkpoint are read before the manifest, so that a running node
    /// or backup cannot get them ahead of it. `trusted` is the root of the caller's own checkpoint.
    init(_ disk: DirectoryDisk, isNode: Bool, trusted: TreeRoot? = nil) throws(DiskError) {
        let signed = isNode ? nil : try SignedNote.load(from: disk)?.checkpoint?.root
        let tree = try EventHashes.storedRoot(on: disk)
        let own = [signed, tree].compactMap { $0 }
        let pieces = isNode ? nil : try PieceChain(on: disk)
        let newer = SignedNote.newest(in: pieces)
        let newerRoot = newer?.checkpoint?.root
        (self.pieces, ownRoot) = (pieces, newerRoot ?? signed)
        audit = try StoreAudit.run(
            on: disk, pieces: pieces, roots: own + [newerRoot, trusted].compactMap { $0 },
            signedSize: (trusted ?? newerRoot ?? signed)?.size ?? 0)
        if audit.unreadable != nil || audit.contradicted.contains(where: own.contains) {
            try locate(on: disk, isNode: isNode, signed: signed, tree: tree)
        } else if newer != nil, let pieces, newerRoot.map(audit.contradicted.contains) ?? true {
            let reason =
                newerRoot.map { "the first \($0.size) events do not lead to its checkpoint" }
                ?? "its checkpoint is not signed with its key"
            reports = [
                FileReport(pieces.checkpoint?.file ?? "", 0, "piece", [Damage(0..<0, reason)])
            ]
            intactEnd = pieces.firstSequence.value
        }
        let findings = audit.findings
        guard let first = findings.first?.firstSequence else { return }
        intactEnd = reports.isEmpty && unreadable == nil ? first : min(intactEnd, first)
        for finding in findings where !reports.contains(where: { $0.file == finding.file }) {
            reports.append(finding.report)
        }
    }

    /// Finds the files and events that make the roots differ.
    private mutating func locate(
        on disk: DirectoryDisk, isNode: Bool, signed: TreeRoot?, tree: TreeRoot?
    ) throws(DiskError) {
        guard let manifest = try Manifest.load(from: disk, SHA256()) else { return }
        let hashes = try EventHashes(manifest, on: disk)
        guard !isNode else {
            // A node's tree also covers the tail, so its root says nothing about the archive.
            if let tree { try compareLeaves(hashes, with: tree, on: disk) }
            return
        }
        var contradicted: [TreeRoot] = []
        do throws(EventHashes.Unreadable) {
            contradicted = try hashes.compare(with: [signed, tree].compactMap { $0 }).contradicted
            if contradicted.isEmpty { return }
        } catch { unreadable = error }
        if let tree, Self.isSigned(tree, by: signed, on: disk) {
            try compareLeaves(hashes, with: tree, on: disk)
        }
        if let unreadable { intactEnd = min(intactEnd, unreadable.segment.firstSequence.value) }
        guard reports.isEmpty, let first = contradicted.first else { return }
        let isSigned = signed.map(contradicted.contains) ?? false
        let size = isSigned ? signed?.size ?? 0 : first.size
        intactEnd = isSigned ? 0 : signed?.size ?? 0
        let reason = "the backup's first \(size) events do not lead to this root"
        reports = [
            FileReport(
                isSigned ? TreeCheck.checkpointName : FileName.treeHead, 0,
                isSigned ? "what was signed" : "the tree over all events", [Damage(0..<0, reason)])
        ]
    }

    private static func isSigned(
        _ tree: TreeRoot, by signed: TreeRoot?, on disk: DirectoryDisk
    ) -> Bool {
        guard let signed else { return true }
        var hash = TreeHash()
        return signed.size <= tree.size
            && (try? StoredHashes(disk).root(size: signed.size, &hash)) == signed.hash
    }

    private mutating func compareLeaves(
        _ hashes: EventHashes, with tree: TreeRoot, on disk: DirectoryDisk
    ) throws(DiskError) {
        guard try TreeFileCheck(on: disk).damaged.isEmpty else { return }
        let differences = hashes.differencesFromTree(before: tree.size)
        intactEnd = differences.first?.sequences.first?.lowerBound ?? tree.size
        reports = differences.map { file, sequences in
            let list = SequenceList(sequences).text
            let reason = "these events differ from the tree over all events: \(list)"
            return FileReport(file, 0, "segment", [Damage(0..<0, reason)])
        }
    }
}
