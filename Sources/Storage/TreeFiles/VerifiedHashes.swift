package import Bytes
package import SegmentLog
package import Transparency

/// The hashes of a tree's files, each checked against a trusted root before it is returned.
///
/// The unfinished tiles of all levels make the root, and a full tile makes one hash of the level
/// above. Tiles are cached, so an instance serves one proof or one segment.
package final class VerifiedHashes: TreeHashes {
    private struct Tile: Hashable {
        let level: Int
        let number: UInt64
    }

    private static let width = UInt64(TreeHash.tileWidth)

    private let stored: StoredHashes
    private let root: TreeRoot
    private var hash = TreeHash()
    private var tiles: [Tile: [Digest]] = [:]
    private var hasEdge = false

    package init(_ stored: StoredHashes, root: TreeRoot) {
        self.stored = stored
        self.root = root
    }

    /// Throws `corrupt` for hashes that do not lead to the root, or that its tree does not have.
    package func hashes(level: Int, _ range: Range<UInt64>) throws(ReadFailure) -> [Digest] {
        guard range.upperBound <= count(at: level) else { throw Self.damage(level, .missing) }
        if !hasEdge { try loadEdge() }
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

    private func count(at level: Int) -> UInt64 { root.size >> (8 * level) }

    private func loadEdge() throws(ReadFailure) {
        var edge: [[Digest]] = []
        while case let count = count(at: edge.count), count > 0 {
            let start = count / Self.width * Self.width
            edge.append(start < count ? try stored.hashes(level: edge.count, start..<count) : [])
        }
        let known = KnownHashes(edge: edge, size: root.size, stored: stored)
        guard try known.root(size: root.size, &hash) == root.hash else {
            throw Self.damage(0, .digest)
        }
        for (level, hashes) in edge.enumerated() {
            tiles[Tile(level: level, number: count(at: level) / Self.width)] = hashes
        }
        hasEdge = true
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
