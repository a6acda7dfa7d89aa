import Bytes
import Records
package import SegmentLog
import Transparency

// Invariant: a file's name and an offset determine the hash there. A reader with an outdated layout
// finds a file missing, never other hashes.

/// Where level 0 of a pruned tree is; docs/reference/segment-format.md has the files.
///
/// Before `bound` one file has sorted nodes, and none for a tile that expired whole. From `bound` on
/// the leaves are in pieces, so pruning removes files and copies only the piece at the new bound.
struct LeafLayout: Equatable {
    static let encodedSize: Int = 24
    /// The first leaf, the height and the hash.
    static let nodeByteCount: Int = 9 + Digest.byteCount

    var bound: UInt64 = 0
    var nodeCount: Int = 0
    /// In the name of the nodes' file.
    var generation: UInt32 = 0
    /// A piece ends at a multiple of 2^`pieceHeight` leaves.
    let pieceHeight: Int

    init(pieceHeight: Int) { self.pieceHeight = pieceHeight }

    /// nil for numbers that no tree has.
    init?(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        bound = try cursor.integer(bytes)
        let count: UInt64 = try cursor.integer(bytes)
        generation = try cursor.integer(bytes)
        pieceHeight = Int(try cursor.integer(bytes, as: UInt32.self))
        guard count <= min(bound, UInt64(Int.max / Self.nodeByteCount)),
            (TreeNode.tileHeight...30).contains(pieceHeight)
        else { return nil }
        nodeCount = Int(count)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: bound)
        bytes.append(littleEndian: UInt64(nodeCount))
        bytes.append(littleEndian: generation)
        bytes.append(littleEndian: UInt32(pieceHeight))
    }

    var nodesFile: String { FileName.treeNodes(generation: generation) }

    /// The layout with which a rebuild begins. It overwrites the same files.
    var emptied: LeafLayout {
        var layout: LeafLayout = self
        (layout.bound, layout.nodeCount) = (0, 0)
        return layout
    }

    /// Nodes as their file has them.
    static func encode(_ nodes: some Collection<TreeNode>) -> [UInt8] {
        var bytes: [UInt8] = []
        for node in nodes where node.height < TreeNode.tileHeight {
            bytes.append(littleEndian: node.first)
            bytes.append(UInt8(node.height))
            node.hash.append(to: &bytes)
        }
        return bytes
    }

    /// nil unless it is an aligned subtree below a tile.
    static func decodeNode(_ bytes: Span<UInt8>, at offset: Int) -> TreeNode? {
        let first: UInt64 = bytes.littleEndian(at: offset)
        let height = Int(bytes[offset + 8])
        guard height < TreeNode.tileHeight, first < LogIndex.limit,
            first.trailingZeroBitCount >= height
        else { return nil }
        return TreeNode(first: first, height: height, hash: Digest(bytes, at: offset + 9))
    }
}

/// A file with consecutive leaf hashes.
struct LeafPiece: Equatable {
    let file: String
    /// The leaves that it has when it is full.
    let leaves: Range<UInt64>

    /// The piece with `leaf`, which is not before the bound. A tree that was never pruned has one.
    init(holding leaf: UInt64, in layout: LeafLayout?) {
        guard let layout else {
            (file, leaves) = (FileName.tree(level: 0), 0..<UInt64.max)
            return
        }
        let start: UInt64 = (leaf >> layout.pieceHeight) << layout.pieceHeight
        leaves = max(start, layout.bound)..<(start + 1 << UInt64(layout.pieceHeight))
        file = FileName.treePiece(first: leaves.lowerBound)
    }

    func offset(of leaf: UInt64) -> Int { Int(leaf - leaves.lowerBound) * Digest.byteCount }
}

extension FileName {
    static func treePiece(first: UInt64) -> String { "\(tree(level: 0)).\(first)" }

    static func treeNodes(generation: UInt32) -> String { "\(treeHead).nodes.\(generation)" }

    /// The first leaf in the name of a piece; nil for other names.
    static func treePiece(named name: String) -> UInt64? {
        let first: UInt64? = name.split(separator: ".").last.flatMap { UInt64($0) }
        return first.flatMap { treePiece(first: $0) == name ? $0 : nil }
    }

    static func isTreeNodes(_ name: String) -> Bool {
        let generation: UInt32? = name.split(separator: ".").last.flatMap { UInt32($0) }
        return generation.map(treeNodes(generation:)) == name
    }

    /// Whether it is a file of the tree over all events.
    package static func isTree(_ name: String) -> Bool {
        guard name.hasPrefix(treeHead) else { return false }
        return name == treeHead || (0..<8).contains { name == tree(level: $0) }
            || treePiece(named: name) != nil || isTreeNodes(name)
    }
}

extension Disk {
    /// Removes the files of level 0 that `layout` does not use. `keepsLater` spares pieces that begin
    /// after its bound, which a rebuild may still reach and compare.
    func removeLeafFiles(unusedBy layout: LeafLayout?, keepsLater: Bool = false) throws(DiskError) {
        let unused: [String] = try list().filter { name in
            guard name.hasPrefix(FileName.treeHead) else { return false }
            if name == FileName.tree(level: 0) { return layout != nil }
            if FileName.isTreeNodes(name) { return name != layout?.nodesFile }
            guard let first = FileName.treePiece(named: name) else { return false }
            guard let layout, (layout.bound..<LogIndex.limit).contains(first) else { return true }
            return !keepsLater && LeafPiece(holding: first, in: layout).file != name
        }
        guard !unused.isEmpty else { return }
        // The head is stored by now, so its callers must not take a full disk for a failure.
        do { try remove(unused) } catch { if error.code != DiskError.noSpace { throw error } }
    }
}
