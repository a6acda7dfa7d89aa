import BugZoo
import Bytes
package import Records
package import SegmentLog
package import Transparency

// Invariants:
// - the tree is a function of the log: a hash that is in a file never changes, but may be pruned
// - its head names nothing that is not durable; what lies behind that is written again
// - after a write the head has the layout of level 0, because readers take it from there

/// The Merkle tree over all events of the log, in files beside it: made from committed entries, and made
/// again from them when it is missing or damaged.
///
/// Every hash is checked against the root in memory before it is served.
///
/// A leaf follows from its record or stub, but stays here until the event expires. On a single node it
/// is the only second copy: with it, `drop-damaged` keeps the root, the neighbours of a lost chunk keep
/// their proofs, and the scrubber names an edited event. Rejected:
/// - No leaves for stubs: one lost stub would leave up to 255 intact events of its tile without a
///   proof, and `drop-damaged` without a hash for the gap.
/// - Only the subtrees that cover each entry or chunk: a damaged segment's tiles could not be served,
///   and an edit would be traced to a subtree, not an event. Each proof would decompress and hash
///   records. An event that is alone in its entry needs its leaf anyway.
/// - Parity in place of the leaves: it restores only as many leaves as it has hashes, and a whole file
///   can be lost.
/// - Stubs that rely on the tree's leaf: a damaged tree could not be rebuilt from the log, and a
///   segment could not be verified alone.
package struct EventTree {
    /// The last entry whose events are leaves.
    package private(set) var lastIndex: LogIndex = .zero
    /// Level 0 of a pruned tree is in pieces of 2^`pieceHeight` leaves, 32 MiB each. A tree keeps the
    /// value with which it was first pruned.
    var pieceHeight: Int = 20
    private var edge: TreeEdge = .init()
    /// The nodes of level 0 that are not in a file yet.
    private var unwrittenNodes: [TreeNode] = []
    /// The same for the hashes of the levels from 1 up.
    private var unwritten: [[UInt8]] = []
    private var leaves: LeafWriter = .init(layout: nil)
    /// The layout in the head on the disk, once `knowsHead`.
    private var storedLayout: LeafLayout?
    private var knowsHead: Bool = false
    private var entryNodes: EntryNodes = .init()
    private var hash: TreeHash = .init()
    /// nil unless it is rebuilt in place of a tree whose root is known.
    private var overwritten: OverwrittenHashes?

    /// Leaves: the sequence of the next event.
    package var size: UInt64 { edge.size }
    var layout: LeafLayout? { leaves.layout }

    /// It has not reached the size of the tree that it replaces.
    package var isRebuilding: Bool { size < overwritten?.root.size ?? 0 }

    /// From memory.
    package var newestRoot: TreeRoot {
        var hash: TreeHash = hash
        return edge.root(&hash)
    }

    /// A tree without leaves; what is in the files is written again.
    package init() {}

    /// Gives up all leaves, so that they are taken from the log again.
    package mutating func beginRebuild() {
        let former: OverwrittenHashes =
            overwritten ?? OverwrittenHashes(root: newestRoot, layout: layout)
        self = EventTree()
        overwritten = former
    }

    /// The wrong hashes that a rebuild has replaced, once it has reached the former size. None if it
    /// has led to another root: then the events differ, and the files may have been right.
    package mutating func takeRepairs(on disk: some Disk) throws(ReadFailure) -> Alterations {
        guard let former = overwritten, size >= former.root.size else { return Alterations() }
        overwritten = nil
        guard !former.wrong.isEmpty,
            try rootUnlessPruned(size: former.root.size, on: disk) == former.root
        else { return Alterations() }
        return former.wrong
    }

    /// Goes on with the files of `disk`; begins anew where they cannot be read, or are not what their head
    /// says.
    package init(on disk: some Disk) throws(DiskError) {
        guard let head = try TreeHead.load(from: disk) else { return }
        overwritten = OverwrittenHashes(root: head.root, layout: head.layout)
        do throws(ReadFailure) {
            let edge = try TreeEdge(size: head.root.size, StoredHashes(disk))
            guard edge.root(&self.hash) == head.root || PlantedBug.treeHeadAhead.isPlanted else {
                return
            }
            (lastIndex, self.edge, overwritten) = (head.lastIndex, edge, nil)
            (leaves, storedLayout, knowsHead) = (LeafWriter(layout: head.layout), head.layout, true)
        } catch {
            if case .disk(let error) = error, !error.isUnreadable { throw error }
        }
    }

    /// Whether the entry is the next one of the log that this tree was made from. The tree may end
    /// among the entries that a pruned one stands for.
    private func isContinued(by header: EntryHeader) -> Bool {
        guard header.kind == .pruned else {
            return header.index == lastIndex.next && header.firstSequence.value == size
        }
        return header.index > lastIndex && header.firstSequence.value <= size
            && size <= header.nextSequence.value
    }

    /// Takes the events of the committed entry behind the last one, which stands at `start` of `bytes`.
    package mutating func append(
        _ header: EntryHeader, in bytes: Span<UInt8>, at start: Int
    ) throws(EntryDefect) {
        precondition(isContinued(by: header), "entry \(header.index) behind \(lastIndex)")
        var nodes: [TreeNode] = []
        try entryNodes.append(header, in: bytes, at: start, to: &nodes)
        for node in nodes where node.end > size { append(node) }
        lastIndex = header.index
    }

    /// Takes what it lacks of a sealed segment.
    package mutating func append(
        _ file: String, byteCount: Int, _ header: SegmentHeader, on disk: some Disk
    ) throws(ReadFailure) {
        var walk = try SegmentWalk(disk, file: file, byteCount: byteCount, expected: header)
        while let step = try walk.next() { try append(step, of: walk) }
    }

    /// Takes the entry that the walk has come to, unless it has it already.
    package mutating func append<D>(_ step: SegmentWalk<D>.Step, of walk: SegmentWalk<D>)
        throws(ReadFailure)
    {
        guard step.header.index > lastIndex else { return }
        guard isContinued(by: step.header) else { throw .foreignTree }
        let window = walk.window
        do { try append(step.header, in: window.span, at: step.range.lowerBound) } catch {
            throw walk.corrupt(.entry(error))
        }
    }

    /// Takes the rest of the archived segment that it lacks first; false when it has the whole archive.
    package mutating func appendNext(
        of archive: Manifest, on disk: some Disk
    ) throws(ReadFailure) -> Bool {
        guard let place = archive.place(holding: lastIndex.next) else { return false }
        let segment = archive.segments[place]
        try append(
            segment.file, byteCount: segment.byteCount,
            segment.header(after: place > 0 ? archive.segments[place - 1] : nil), on: disk)
        return true
    }

    /// A node that begins before the end replaces the nodes under it.
    mutating func append(_ node: TreeNode) {
        while let last = unwrittenNodes.last, last.first >= node.first {
            unwrittenNodes.removeLast()
        }
        unwrittenNodes.append(node)
        edge.append(node, &hash) { level, completed in
            if level > unwritten.count { unwritten.append([]) }
            completed.append(to: &unwritten[level - 1])
        }
    }

    /// Writes what is new, for readers. It is durable only if level 0 has got another layout.
    package mutating func write(to disk: some Disk) throws(ReadFailure) {
        try writeFiles(to: disk)
        if layout != storedLayout { try store(on: disk) }
    }

    private mutating func writeFiles(to disk: some Disk) throws(ReadFailure) {
        do throws(DiskError) {
            if !knowsHead {
                (storedLayout, knowsHead) = (try TreeHead.load(from: disk)?.layout, true)
                leaves = LeafWriter(layout: storedLayout?.emptied)
            }
            try writeUpperLevels(to: disk)
        } catch { throw .disk(error) }
        let prunedCount: Int = unwrittenNodes.lastIndex { $0.height > 0 }.map { $0 + 1 } ?? 0
        if prunedCount > 0 {
            try leaves.moveBound(
                to: unwrittenNodes[0].first, pieceHeight: pieceHeight, &overwritten, on: disk)
        }
        do throws(DiskError) {
            try leaves.write(nodes: unwrittenNodes[..<prunedCount], &overwritten, to: disk)
            try leaves.write(leaves: unwrittenNodes[prunedCount...], &overwritten, to: disk)
        } catch { throw .disk(error) }
        unwrittenNodes = []
    }

    private mutating func writeUpperLevels(to disk: some Disk) throws(DiskError) {
        for (level, new) in zip(1..., unwritten) where !new.isEmpty {
            let file = FileName.tree(level: level)
            let offset: Int = Int(size >> (8 * UInt64(level))) * Digest.byteCount - new.count
            if try disk.byteCount(of: file) == nil { try disk.createUnsynced(file) }
            try overwritten?.compare(new, level: level, at: offset, on: disk)
            try disk.writeUnsynced([new], to: file, at: offset)
            unwritten[level - 1] = []
        }
    }

    /// The root that the tree had with its first `size` leaves. All of it is written.
    ///
    /// An earlier root comes from the files and is held against the newest, which is in memory: damage there
    /// throws, and does not pass for other events. Throws `prunedHash` for a size inside an expired subtree.
    package mutating func root(
        size: UInt64, on disk: some Disk
    ) throws(ReadFailure) -> TreeRoot {
        precondition(size <= self.size, "a root of \(size) leaves, with \(self.size)")
        let newest: TreeRoot = newestRoot
        guard size < self.size else { return newest }
        let hashes = KnownHashes(edge: edge, stored: StoredHashes(disk))
        let root = try hashes.root(size: size, &hash)
        let path = try hashes.consistency(from: size, to: self.size, &hash)
        guard
            TreeProof.isConsistent((size, root), with: (self.size, newest.hash), path: path, &hash)
        else { throw .corrupt(file: FileName.tree(level: 0), offset: 0, defect: .digest) }
        return TreeRoot(size: size, hash: root)
    }

    /// The same, but nil for a size inside an expired subtree.
    package mutating func rootUnlessPruned(
        size: UInt64, on disk: some Disk
    ) throws(ReadFailure) -> TreeRoot? {
        do throws(ReadFailure) {
            return try root(size: size, on: disk)
        } catch {
            guard error == .prunedHash else { throw error }
            return nil
        }
    }

    /// Makes all of it durable: a start goes on from here.
    package mutating func store(on disk: some Disk) throws(ReadFailure) {
        try writeFiles(to: disk)
        let head = TreeHead(lastIndex: lastIndex, root: newestRoot, layout: layout)
        let upper: [String] = edge.levels.indices.dropFirst().map { FileName.tree(level: $0) }
        let files: [String] = leaves.takeUnsynced() + upper
        do throws(DiskError) {
            if !PlantedBug.treeHeadAhead.isPlanted { try disk.sync(files) }
            try disk.replace(FileName.treeHead, with: head.encoded)
            if layout != storedLayout {
                try disk.removeLeafFiles(unusedBy: layout, keepsLater: true)
            }
        } catch { throw .disk(error) }
        storedLayout = layout
    }

    /// Switches to level 0 as `pruned` has written it. Durable on return; unchanged after an error.
    mutating func adopt(_ pruned: LeafWriter, on disk: some Disk) throws(ReadFailure) {
        var next: EventTree = self
        // Pieces that stay may not be synced yet.
        try next.store(on: disk)
        next.leaves = pruned
        try next.store(on: disk)
        self = next
    }
}
