import BugZoo
import Bytes
import Records
import SegmentLog
import Transparency

/// The right edge of a tree: each level's nodes that do not fill a tile yet. Together they make the
/// root.
struct TreeEdge {
    private(set) var levels: [[TreeNode]] = []
    private(set) var size: UInt64 = 0

    init() {}

    /// Loads the edge of a tree of `size` leaves from its files.
    init(size: UInt64, _ stored: StoredHashes) throws(ReadFailure) {
        self.size = size
        while case let shift = 8 * levels.count, case let count = size >> shift, count > 0 {
            let range: Range<UInt64> = ((count >> 8) << 8)..<count
            if levels.isEmpty {
                levels.append(try stored.nodes(in: range))
            } else {
                levels.append(
                    zip(range, try stored.hashes(level: levels.count, range)).map {
                        TreeNode(first: $0 << shift, height: shift, hash: $1)
                    })
            }
        }
        guard levels.first?.last?.end ?? size == size else {
            throw .corrupt(file: FileName.tree(level: 0), offset: 0, defect: .digest)
        }
    }

    func root(_ hash: inout TreeHash) -> TreeRoot {
        TreeRoot(size: size, hash: hash.root(covering: Array(levels.reversed().joined())))
    }

    /// Appends a node that is no higher than a tile. If it begins before the end, it replaces the
    /// nodes under it. `completed` gets each new hash of the levels from 1 up.
    mutating func append(
        _ node: TreeNode, _ hash: inout TreeHash, completed: (_ level: Int, Digest) -> Void
    ) {
        precondition(node.leaves.contains(size), "leaves \(node.leaves) after \(size)")
        if node.first < size { levels[0].removeAll { $0.first >= node.first } }
        size = node.end
        var node: TreeNode = node
        for level in 0..<8 {
            if level == levels.count { levels.append([]) }
            levels[level].append(node)
            if level > 0 { completed(level, node.hash) }
            let height: Int = 8 * (level + 1)
            guard size.trailingZeroBitCount >= height, level < 7 else { return }
            let above: Digest = hash.root(covering: levels[level])
            node = TreeNode(
                first: size - 1 << UInt64(height), height: height,
                hash: PlantedBug.treeTileMisfolded.isPlanted ? node.hash : above)
            levels[level].removeAll(keepingCapacity: true)
        }
    }
}

/// The edge from memory and the rest from the files, so that the newest root does not rest on what a
/// disk gives back.
struct KnownHashes: PrunableHashes {
    let edge: TreeEdge
    let stored: StoredHashes

    func upperHashes(level: Int, _ range: Range<UInt64>) throws(ReadFailure) -> [Digest] {
        let begin: UInt64 = (edge.size >> (8 * level + 8)) << 8
        guard level < edge.levels.count, range.lowerBound >= begin else {
            return try stored.hashes(level: level, range)
        }
        let indexes: Range<Int> = Int(range.lowerBound - begin)..<Int(range.upperBound - begin)
        return edge.levels[level][indexes].map(\.hash)
    }

    /// `range` lies within one tile.
    func nodes(in range: Range<UInt64>) throws(ReadFailure) -> [TreeNode] {
        guard range.lowerBound >= (edge.size >> 8) << 8 else { return try stored.nodes(in: range) }
        return edge.levels.first?.overlapping(range) ?? []
    }
}
