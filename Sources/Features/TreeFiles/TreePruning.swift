import Bytes
import Crypto
import Records
package import SegmentLog
import Transparency

// Invariants:
// - only hashes go that the archive has given up, and only for subtrees that agree with the root
// - new files stand beside the old ones until the head names them, which is the one step that counts
// - nothing is written while the tree has the archive's nodes already

/// Shrinks level 0 of a tree to the nodes that an archive still has, in bounded steps. The tree may
/// grow between them.
package struct TreePruning {
    /// Batches of leaves that one step copies: 32 MiB.
    private static let stepBatches: Int = 16

    private let compactedThrough: LogIndex
    private let oldLayout: LeafLayout?
    /// The tree's size at the last step.
    private var treeSize: UInt64
    /// The first entry of the next segment to compare; nil after the last.
    private var nextIndex: LogIndex? = LogIndex(1)
    /// A segment's nodes through its last run, until the new file has all that precedes them.
    private var pending: [TreeNode] = []
    /// nil until a segment differs from the tree.
    private var writer: LeafWriter?
    /// The new pieces have the leaves before this one.
    private var copied: UInt64 = 0
    private var hasBegun: Bool = false
    package private(set) var isDone: Bool = false
    package private(set) var hasFailed: Bool = false

    package init(_ tree: EventTree, _ archive: Manifest) {
        compactedThrough = archive.compactedThrough
        oldLayout = tree.layout
        treeSize = tree.size
    }

    /// Whether it may go on. If not, another one has to begin.
    package func isCurrent(_ tree: EventTree, _ archive: Manifest) -> Bool {
        archive.compactedThrough == compactedThrough
            && (isDone || tree.layout == oldLayout && tree.size >= treeSize)
    }

    /// Does one step on a tree that is written. After an error it is done, the tree is unchanged, and
    /// its own files are removed.
    package mutating func step(
        _ tree: inout EventTree, _ archive: Manifest, on disk: some Disk
    ) throws(ReadFailure) {
        treeSize = tree.size
        do throws(ReadFailure) {
            if !hasBegun { try Self.removeUnusedFiles(on: disk) }
            hasBegun = true
            if let first = pending.first?.first {
                try appendPending(from: first, on: disk)
            } else if let index = nextIndex {
                try compareSegment(from: index, tree, archive, on: disk)
            } else {
                try finish(&tree, on: disk)
            }
        } catch {
            (isDone, hasFailed) = (true, true)
            // After any other failure of the disk nothing is known about the head.
            if case .disk(let cause) = error, cause.code != DiskError.noSpace { throw error }
            try Self.removeUnusedFiles(on: disk)
            throw error
        }
    }

    /// Removes leaf files that the head does not name, including those left by a crash or a full
    /// disk.
    private static func removeUnusedFiles(on disk: some Disk) throws(ReadFailure) {
        do throws(DiskError) {
            guard let head = try TreeHead.load(from: disk) else { return }
            try disk.removeLeafFiles(unusedBy: head.layout)
        } catch { throw .disk(error) }
    }

    private mutating func compareSegment(
        from index: LogIndex, _ tree: EventTree, _ archive: Manifest, on disk: some Disk
    ) throws(ReadFailure) {
        let start: Int = archive.place(holding: index) ?? archive.segments.count
        guard let segment = archive.segments[start...].first(where: \.hasExpiry),
            segment.firstSequence.value < tree.size
        else { return nextIndex = nil }
        let file: SegmentEvents
        do {
            file = try SegmentEvents(segment.file, byteCount: segment.byteCount, on: disk)
        } catch { throw .disk(error) }
        guard file.digest == segment.digest else {
            throw .corrupt(file: segment.file, offset: 0, defect: .digest)
        }
        var nodes: [TreeNode] = file.nodes
        nodes.removeLast(nodes.reversed().prefix { $0.height == 0 || $0.end > treeSize }.count)
        // Only an application's shorter period leaves expired stubs, and runs end where they begin.
        let isPastRuns: Bool = nodes.isEmpty && file.events.contains { $0.resource == .expired }
        nextIndex = isPastRuns ? nil : segment.lastIndex.next
        guard let first = nodes.first?.first, let end = nodes.last?.end else { return }
        let stored = StoredHashes(disk)
        if end <= oldLayout?.bound ?? 0, try stored.nodes(in: first..<end) == nodes { return }
        let known = VerifiedHashes(stored, root: tree.newestRoot)
        let comparison: NodeComparison = try known.comparison(with: nodes, size: tree.size)
        guard comparison.differences.isEmpty, !comparison.isKnownCoarser else {
            throw .corrupt(file: segment.file, offset: 0, defect: .otherEntries)
        }
        pending = nodes
        guard writer == nil else { return }
        var layout: LeafLayout = oldLayout?.emptied ?? LeafLayout(pieceHeight: tree.pieceHeight)
        layout.generation &+= 1
        writer = LeafWriter(layout: layout)
    }

    private mutating func appendPending(from first: UInt64, on disk: some Disk) throws(ReadFailure)
    {
        guard try copyNodes(upTo: first, on: disk) else { return }
        var overwritten: OverwrittenHashes?
        do { try writer?.write(nodes: pending[...], &overwritten, to: disk) } catch {
            throw .disk(error)
        }
        pending = []
    }

    /// Carries the tree's nodes over unchanged. False if another step is needed to reach `end`.
    private mutating func copyNodes(upTo end: UInt64, on disk: some Disk) throws(ReadFailure)
        -> Bool
    {
        let source = LeafFiles(layout: oldLayout, disk)
        var overwritten: OverwrittenHashes?
        for _ in 0..<Self.stepBatches {
            guard let bound = writer?.layout?.bound, bound < end else { return true }
            try writer?.copyNodes(towards: end, from: source, &overwritten, to: disk)
        }
        return false
    }

    private mutating func finish(_ tree: inout EventTree, on disk: some Disk) throws(ReadFailure) {
        guard try copyNodes(upTo: oldLayout?.bound ?? 0, on: disk), try copyPieces(on: disk) else {
            return
        }
        if let writer {
            try tree.adopt(writer, on: disk)
            try Self.removeUnusedFiles(on: disk)
        }
        isDone = true
    }

    /// Copies the leaves whose piece gets another name. False if another step is needed.
    private mutating func copyPieces(on disk: some Disk) throws(ReadFailure) -> Bool {
        guard let layout = writer?.layout else { return true }
        let source = LeafFiles(layout: oldLayout, disk)
        var overwritten: OverwrittenHashes?
        copied = max(copied, layout.bound)
        for _ in 0..<Self.stepBatches {
            let piece = LeafPiece(holding: copied, in: layout)
            guard copied < treeSize, piece != LeafPiece(holding: copied, in: oldLayout) else {
                return true
            }
            let end: UInt64 = min(
                piece.leaves.upperBound, treeSize, copied + LeafWriter.batchLeaves)
            let leaves: [TreeNode] = try source.nodes(in: copied..<end)
            do { try writer?.write(leaves: leaves[...], &overwritten, to: disk) } catch {
                throw .disk(error)
            }
            copied = end
        }
        return false
    }
}

extension EventTree {
    /// Shrinks level 0 to the nodes that `archive` still has, as far as the tree reaches.
    package mutating func prune(to archive: Manifest, on disk: some Disk) throws(ReadFailure) {
        guard archive.segments.contains(where: \.hasExpiry) else { return }
        try write(to: disk)
        var pruning = TreePruning(self, archive)
        while !pruning.isDone { try pruning.step(&self, archive, on: disk) }
    }
}
