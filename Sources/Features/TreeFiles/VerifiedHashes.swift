package import Bytes
package import SegmentLog
package import Transparency

/// The hashes of a tree's files, each checked against a trusted root before it is returned.
///
/// The unfinished tiles of all levels make the root, and a full tile makes one hash of the level
/// above. Tiles are cached, so an instance serves one proof or one segment.
package final class VerifiedHashes: PrunableHashes {
    private struct Tile: Hashable {
        let level: Int
        let number: UInt64
    }

    private static let width = UInt64(TreeHash.tileWidth)

    private let stored: StoredHashes
    private let root: TreeRoot
    private var hash = TreeHash()
    /// The verified tiles of the levels from 1 up.
    private var tiles: [Tile: [Digest]] = [:]
    /// The unfinished tile of level 0; nil until the edge is checked.
    private var lastNodes: [TreeNode]?
    /// The full tiles of level 0 that were read last.
    private var recent: (leaves: Range<UInt64>, nodes: [TreeNode]) = (0..<0, [])

    package init(_ stored: StoredHashes, root: TreeRoot) {
        self.stored = stored
        self.root = root
    }

    /// Throws `corrupt` for hashes that do not lead to the root, or that its tree does not have.
    package func upperHashes(level: Int, _ range: Range<UInt64>) throws(ReadFailure) -> [Digest] {
        guard range.upperBound <= count(at: level) else { throw Self.damage(level, .missing) }
        _ = try loadEdge()
        var found: [Digest] = []
        var next = range.lowerBound
        while next < range.upperBound {
            let tile = try tile(Tile(level: level, number: next / Self.width))
            let start = Int(next % Self.width)
            let count = min(tile.count - start, Int(range.upperBound - next))
            found += tile[start..<(start + count)]
            next += UInt64(count)
        }
        return found
    }

    package func nodes(in range: Range<UInt64>) throws(ReadFailure) -> [TreeNode] {
        guard range.upperBound <= root.size else { throw Self.damage(0, .missing) }
        let last: [TreeNode] = try loadEdge().overlapping(range)
        let start: UInt64 = range.lowerBound / Self.width
        let end: UInt64 = min((range.upperBound + Self.width - 1) / Self.width, count(at: 1))
        guard start < end else { return last }
        let leaves: Range<UInt64> = (start * Self.width)..<(end * Self.width)
        if recent.leaves != leaves {
            let found: [TreeNode] = try stored.nodes(in: leaves)
            for tile in try tileNodes(in: leaves)
            where hash.root(of: tile.first, height: tile.height, in: found) != tile.hash {
                throw Self.damage(0, .digest)
            }
            recent = (leaves, found)
        }
        return recent.nodes.overlapping(range) + last
    }

    private func count(at level: Int) -> UInt64 { root.size >> (8 * level) }

    /// Returns the unfinished tile of level 0.
    private func loadEdge() throws(ReadFailure) -> [TreeNode] {
        if let lastNodes { return lastNodes }
        let edge = try TreeEdge(size: root.size, stored)
        guard edge.root(&hash) == root else { throw Self.damage(0, .digest) }
        for (level, nodes) in edge.levels.enumerated().dropFirst() {
            tiles[Tile(level: level, number: count(at: level) / Self.width)] = nodes.map(\.hash)
        }
        lastNodes = edge.levels.first ?? []
        return edge.levels.first ?? []
    }

    private func tile(_ tile: Tile) throws(ReadFailure) -> [Digest] {
        if let known = tiles[tile] { return known }
        let start = tile.number * Self.width
        let found = try stored.hashes(level: tile.level, start..<(start + Self.width))
        let parent = try hashes(level: tile.level + 1, tile.number..<(tile.number + 1))
        guard parent == [hash.root(over: found)] else { throw Self.damage(tile.level, .digest) }
        tiles[tile] = found
        return found
    }

    private static func damage(_ level: Int, _ defect: LogDefect) -> ReadFailure {
        .corrupt(file: FileName.tree(level: level), offset: 0, defect: defect)
    }
}
