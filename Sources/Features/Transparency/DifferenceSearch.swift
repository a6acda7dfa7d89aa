package import Bytes

/// Finds the first leaf in which the own tree differs from another one, of which only the root is trusted.
///
/// It asks for the other tree's unfinished tiles, which make the root, and then for one tile of each level
/// below the first hash that differs: at most 15 tiles, whatever the size.
package struct DifferenceSearch: Sendable {
    package struct Tile: Equatable, Sendable {
        package let level: Int
        package let number: UInt64
        package let width: Int

        fileprivate var range: Range<UInt64> { (number << 8)..<(number << 8 + UInt64(width)) }
    }

    package struct Difference: Equatable, Sendable {
        package let leaf: UInt64
        /// nil where the own hash cannot be read.
        package let own: Digest?
        package let other: Digest
    }

    /// The unfinished tiles, from the highest level down, and the hashes of those that came.
    private struct Edge: TreeHashes {
        let tiles: [Tile]
        var found: [[Digest]] = []

        func hashes(level: Int, _ range: Range<UInt64>) -> [Digest] {
            let hashes = found[tiles.count { $0.level > level }]
            return range.map { hashes[Int($0 & 0xFF)] }
        }
    }

    private let root: TreeRoot
    private var edge: Edge
    /// The root of the wanted tile; nil while that is of the edge.
    private var parent: Digest?
    /// nil when the search is over.
    package private(set) var wanted: Tile?
    /// nil at the end where the trees are the same.
    package private(set) var difference: Difference?

    package init(from root: TreeRoot) {
        self.root = root
        let tiles = (0..<8).reversed().map { level in
            let count = root.size >> (8 * level)
            return Tile(level: level, number: count >> 8, width: Int(count & 0xFF))
        }
        edge = Edge(tiles: tiles.filter { $0.width > 0 })
        wanted = edge.tiles.first
    }

    /// Takes the wanted tile. False when it, or one before it, is not of the tree with that root; `wanted`
    /// then says what to ask somebody else.
    package mutating func take(_ bytes: [UInt8], own: some TreeHashes) -> Bool {
        guard let tile = wanted, bytes.count == tile.width * Digest.byteCount else { return false }
        let hashes = (0..<tile.width).map { Digest(bytes.span, at: $0 * Digest.byteCount) }
        var hash = TreeHash()
        if let parent {
            guard hash.root(over: hashes) == parent else { return false }
            descend([tile], [hashes], own)
            return true
        }
        edge.found.append(hashes)
        if edge.found.count < edge.tiles.count {
            wanted = edge.tiles[edge.found.count]
            return true
        }
        guard edge.root(size: root.size, &hash) == root.hash else {
            self = DifferenceSearch(from: root)
            return false
        }
        descend(edge.tiles, edge.found, own)
        return true
    }

    /// Goes on below the first hash that differs; the tiles are in the order of their leaves.
    private mutating func descend(_ tiles: [Tile], _ hashes: [[Digest]], _ own: some TreeHashes) {
        wanted = nil
        for (tile, others) in zip(tiles, hashes) {
            if tile.level == 0, let nodes = try? own.nodes(in: tile.range) {
                return compare(others, of: tile, with: nodes)
            }
            let owns = try? own.hashes(level: tile.level, tile.range)
            guard let place = others.indices.first(where: { owns?[$0] != others[$0] }) else {
                continue
            }
            let number = tile.range.lowerBound + UInt64(place)
            if tile.level == 0 {
                difference = Difference(leaf: number, own: owns?[place], other: others[place])
            } else {
                parent = others[place]
                wanted = Tile(level: tile.level - 1, number: number, width: TreeHash.tileWidth)
            }
            return
        }
    }

    /// The own tree may be pruned there. Then the difference is at the first leaf of a subtree.
    private mutating func compare(_ others: [Digest], of tile: Tile, with own: [TreeNode]) {
        let leaves: [TreeNode] = zip(tile.range, others).map {
            TreeNode(first: $0, height: 0, hash: $1)
        }
        difference = NodeComparison(found: own, known: leaves).differences.first.map {
            Difference(leaf: $0.leaves.lowerBound, own: $0.found, other: $0.expected)
        }
    }

    /// The other tree has pruned the wanted tile. Below the edge, its first leaf stands for the difference.
    package mutating func endAtPrunedTile(own: some TreeHashes) {
        guard let tile = wanted.take(), let parent else { return }
        let owns: [Digest]? = try? own.hashes(
            level: tile.level + 1, tile.number..<(tile.number + 1))
        difference = Difference(leaf: tile.range.lowerBound, own: owns?.first, other: parent)
    }
}
