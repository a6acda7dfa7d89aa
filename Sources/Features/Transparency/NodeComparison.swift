package import Bytes

/// Compares two sorted lists of nodes of one tree, of which either may be pruned further.
///
/// Where their heights differ, the smaller nodes are joined and compared with the larger one. Leaves
/// that only one list has are not compared, and neither is a node that the other list covers in part.
package struct NodeComparison {
    package struct Difference: Equatable, Sendable {
        package let leaves: Range<UInt64>
        package let found: Digest
        package let expected: Digest

        package init(leaves: Range<UInt64>, found: Digest, expected: Digest) {
            self.leaves = leaves
            self.found = found
            self.expected = expected
        }
    }

    /// In the order of their leaves.
    package private(set) var differences: [Difference] = []
    /// `known` lacks hashes that `found` has.
    package private(set) var isKnownCoarser: Bool = false

    package init(found: [TreeNode], known: [TreeNode]) { add(found: found, known: known) }

    fileprivate mutating func add(found: [TreeNode], known: [TreeNode]) {
        var hash = TreeHash()
        var (foundIndex, knownIndex): (Int, Int) = (0, 0)
        while foundIndex < found.count, knownIndex < known.count {
            let (node, other): (TreeNode, TreeNode) = (found[foundIndex], known[knownIndex])
            if node.end <= other.first {
                foundIndex += 1
            } else if other.end <= node.first {
                knownIndex += 1
            } else if node.height >= other.height {
                let expected: Digest? =
                    node.height == other.height
                    ? other.hash : hash.root(of: node.first, height: node.height, in: known)
                note(node.leaves, found: node.hash, expected: expected)
                foundIndex += 1
            } else {
                isKnownCoarser = true
                let joined: Digest? = hash.root(of: other.first, height: other.height, in: found)
                note(other.leaves, found: joined, expected: other.hash)
                knownIndex += 1
            }
        }
    }

    private mutating func note(_ leaves: Range<UInt64>, found: Digest?, expected: Digest?) {
        guard let found, let expected, found != expected else { return }
        differences.append(Difference(leaves: leaves, found: found, expected: expected))
    }
}

extension TreeHashes {
    /// Leaves whose nodes are read at once.
    private static var batchLeaves: UInt64 { 65_536 }

    /// Compares sorted nodes, none higher than a tile, with the first `size` leaves of this tree. The
    /// node of a whole tile is compared with level 1, so the leaves under it are not read.
    package func comparison(with found: [TreeNode], size: UInt64) throws(Failure) -> NodeComparison
    {
        var comparison = NodeComparison(found: [], known: [])
        var rest: ArraySlice<TreeNode> = found[..<found.index(endingAfter: size)]
        while let head = rest.first {
            let isTile: Bool = head.height == TreeNode.tileHeight
            let limit: UInt64 = (head.first / Self.batchLeaves + 1) * Self.batchLeaves
            let batch: [TreeNode] = Array(
                rest.prefix { $0.first < limit && ($0.height == TreeNode.tileHeight) == isTile })
            let range: Range<UInt64> = head.first..<batch[batch.count - 1].end
            comparison.add(
                found: batch, known: try isTile ? tileNodes(in: range) : nodes(in: range))
            rest = rest.dropFirst(batch.count)
        }
        return comparison
    }

    /// The nodes above the tiles of `range`, which begins and ends at a tile's boundary.
    package func tileNodes(in range: Range<UInt64>) throws(Failure) -> [TreeNode] {
        let tiles: Range<UInt64> = (range.lowerBound >> 8)..<(range.upperBound >> 8)
        return zip(tiles, try hashes(level: 1, tiles)).map {
            TreeNode(first: $0 << 8, height: TreeNode.tileHeight, hash: $1)
        }
    }
}
