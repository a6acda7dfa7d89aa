import Bytes
import SegmentLog
import Transparency

/// Writes level 0 of a tree under one layout, and remembers the files that have to be synced.
struct LeafWriter {
    /// Leaves that are copied at once.
    static let batchLeaves: UInt64 = 65_536

    private(set) var layout: LeafLayout?
    private var unsynced: [String] = []

    init(layout: LeafLayout?) { self.layout = layout }

    /// Writes consecutive leaves, from the bound on.
    mutating func write(
        leaves: ArraySlice<TreeNode>, _ overwritten: inout OverwrittenHashes?, to disk: some Disk
    ) throws(DiskError) {
        var rest: ArraySlice<TreeNode> = leaves
        while let first = rest.first?.first {
            let piece = LeafPiece(holding: first, in: layout)
            let count = Int(min(UInt64(rest.count), piece.leaves.upperBound - first))
            var bytes: [UInt8] = []
            for leaf in rest.prefix(count) { leaf.hash.append(to: &bytes) }
            try prepare(piece.file, on: disk)
            try overwritten?.compare(leaves: bytes, from: first, in: piece, on: disk)
            try disk.writeUnsynced([bytes], to: piece.file, at: piece.offset(of: first))
            rest = rest.dropFirst(count)
        }
    }

    /// Appends consecutive nodes that begin at the bound, and moves the bound to their end.
    mutating func write(
        nodes: ArraySlice<TreeNode>, _ overwritten: inout OverwrittenHashes?, to disk: some Disk
    ) throws(DiskError) {
        guard var next = layout, let last = nodes.last else { return }
        precondition(nodes.first?.first == next.bound, "nodes that do not begin at \(next.bound)")
        let bytes: [UInt8] = LeafLayout.encode(nodes)
        if !bytes.isEmpty {
            try prepare(next.nodesFile, on: disk)
            try overwritten?.compare(nodes: bytes, after: next, on: disk)
            try disk.writeUnsynced(
                [bytes], to: next.nodesFile, at: next.nodeCount * LeafLayout.nodeByteCount)
        }
        next.nodeCount += bytes.count / LeafLayout.nodeByteCount
        next.bound = last.end
        layout = next
    }

    /// Moves the bound towards `end` by one batch of nodes from `source`. No node of it spans `end`.
    mutating func copyNodes(
        towards end: UInt64, from source: LeafFiles, _ overwritten: inout OverwrittenHashes?,
        to disk: some Disk
    ) throws(ReadFailure) {
        let start: UInt64 = layout?.bound ?? 0
        let range: Range<UInt64> =
            start..<min(end, (start / Self.batchLeaves + 1) * Self.batchLeaves)
        let nodes: [TreeNode] = try source.nodes(in: range)
        guard nodes.first?.first == range.lowerBound, nodes.last?.end == range.upperBound else {
            throw .corrupt(file: FileName.tree(level: 0), offset: 0, defect: .digest)
        }
        do { try write(nodes: nodes[...], &overwritten, to: disk) } catch { throw .disk(error) }
    }

    /// Moves the bound to `leaf`, where the next node is appended. Leaves before it become nodes, and
    /// nodes from it on are given up.
    mutating func moveBound(
        to leaf: UInt64, pieceHeight: Int, _ overwritten: inout OverwrittenHashes?,
        on disk: some Disk
    ) throws(ReadFailure) {
        let source = LeafFiles(layout: layout, disk)
        var next: LeafLayout = layout ?? LeafLayout(pieceHeight: pieceHeight)
        if leaf < next.bound {
            next.nodeCount = try source.nodeCount(before: leaf, next)
            next.bound = leaf
        }
        layout = next
        while layout?.bound != leaf {
            try copyNodes(towards: leaf, from: source, &overwritten, to: disk)
        }
    }

    /// The files that were written since the last call. Some may be no longer in use.
    mutating func takeUnsynced() -> [String] {
        defer { unsynced = [] }
        return unsynced
    }

    private mutating func prepare(_ file: String, on disk: some Disk) throws(DiskError) {
        if try disk.byteCount(of: file) == nil { try disk.createUnsynced(file) }
        if !unsynced.contains(file) { unsynced.append(file) }
    }
}
