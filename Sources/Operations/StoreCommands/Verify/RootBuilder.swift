import Bytes
import Crypto
import SegmentLog
import Transparency
import TreeFiles

/// Folds leaves into a Merkle root (RFC 6962, section 2.1), and compares it at the expected sizes.
struct RootBuilder {
    /// An expected root whose size lies inside a pruned subtree. It is neither proven nor false.
    struct Unchecked {
        let root: TreeRoot
        /// The subtree's first leaf: the greatest smaller size that has a root.
        let subtreeStart: UInt64
    }

    /// Leaves whose hashes are read from a stored tree at once.
    private static let batchSize: UInt64 = 4_096

    private(set) var size: UInt64 = 0
    private(set) var unchecked: [Unchecked] = []
    /// One complete subtree for each bit of `size`, the largest first.
    private var subtrees: [Digest] = []
    /// Roots that were not reached yet, the smallest last.
    private var pending: [TreeRoot]
    private var mismatched: [TreeRoot] = []
    private var hash = TreeHash()

    init(expecting roots: [TreeRoot]) {
        pending = roots.sorted { $0.size > $1.size }
        compare()
    }

    var isDone: Bool { pending.isEmpty }
    /// Roots that differ, or that have more leaves than were appended.
    var contradicted: [TreeRoot] { mismatched + pending }

    func isUnchecked(_ root: TreeRoot) -> Bool { unchecked.contains { $0.root == root } }

    /// Takes the first `count` leaves from the upper levels of a stored tree. False if they end inside
    /// a pruned subtree.
    mutating func skip(_ count: UInt64, using stored: StoredHashes) throws(ReadFailure) -> Bool {
        for level in (1..<8).reversed() {
            let height: Int = 8 * level
            let range: Range<UInt64> = (size >> height)..<(count >> height)
            guard !range.isEmpty else { continue }
            for node in try stored.hashes(level: level, range) { append(node, height: height) }
        }
        return try append(upTo: count, from: stored)
    }

    /// Takes the leaves before `end` from a stored tree. False if they begin or end inside a pruned
    /// subtree.
    mutating func append(upTo end: UInt64, from stored: StoredHashes) throws(ReadFailure) -> Bool {
        while size < end {
            let nodes: [TreeNode] = try stored.nodes(in: size..<min(end, size + Self.batchSize))
            guard nodes.first?.first == size else { return false }
            for node in nodes { append(node.hash, height: node.height) }
        }
        return size == end
    }

    /// Appends a leaf, or a complete subtree of 2^`height` leaves.
    mutating func append(_ node: Digest, height: Int = 0) {
        let end: UInt64 = size + 1 << height
        while let expected = pending.last, expected.size < end {
            unchecked.append(Unchecked(root: pending.removeLast(), subtreeStart: size))
        }
        var node = node
        for _ in 0..<(~(size >> height)).trailingZeroBitCount {
            node = hash.parent(subtrees.removeLast(), node)
        }
        subtrees.append(node)
        size = end
        compare()
    }

    private mutating func compare() {
        while let expected = pending.last, expected.size == size {
            pending.removeLast()
            var root = subtrees.last ?? hash.empty
            for left in subtrees.dropLast().reversed() { root = hash.parent(left, root) }
            if root != expected.hash { mismatched.append(expected) }
        }
    }
}
