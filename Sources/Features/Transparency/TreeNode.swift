package import Bytes

/// The root of a complete subtree: the 2^`height` leaves from `first` on. A leaf has height 0.
package struct TreeNode: Equatable, Sendable {
    /// The height of the node above one tile.
    package static let tileHeight: Int = 8

    /// A multiple of 2^`height`.
    package let first: UInt64
    package let height: Int
    package let hash: Digest

    package init(first: UInt64, height: Int, hash: Digest) {
        self.first = first
        self.height = height
        self.hash = hash
    }

    /// The leaf after its last one.
    package var end: UInt64 { first + 1 << UInt64(height) }
    package var leaves: Range<UInt64> { first..<end }
}

extension [TreeNode] {
    /// The index of the first node that ends after `leaf`. The nodes are sorted and do not overlap.
    package func index(endingAfter leaf: UInt64) -> Int {
        var (low, high): (Int, Int) = (0, count)
        while low < high {
            let middle: Int = (low + high) / 2
            if self[middle].end > leaf { high = middle } else { low = middle + 1 }
        }
        return low
    }

    /// The nodes that have a leaf of `range`.
    package func overlapping(_ range: Range<UInt64>) -> [TreeNode] {
        guard !range.isEmpty else { return [] }
        return Array(
            self[index(endingAfter: range.lowerBound)...].prefix { $0.first < range.upperBound })
    }
}

extension TreeHash {
    /// The hash of a subtree from sorted nodes; nil unless some of them cover exactly its leaves.
    package mutating func root(of first: UInt64, height: Int, in nodes: [TreeNode]) -> Digest? {
        let end: UInt64 = first + 1 << UInt64(height)
        var next: UInt64 = first
        let covering = nodes[nodes.index(endingAfter: first)...].prefix { node in
            guard node.first == next, node.end <= end else { return false }
            next = node.end
            return true
        }
        let stack = joined(covering)
        return next == end && stack.count == 1 ? stack[0].hash : nil
    }

    /// The root of the tree whose leaves these sorted nodes cover, from the first on.
    package mutating func root(covering nodes: [TreeNode]) -> Digest {
        var stack = joined(nodes[...])
        var root: Digest = stack.popLast()?.hash ?? empty
        while let left = stack.popLast() { root = parent(left.hash, root) }
        return root
    }

    /// Joins all siblings. Nodes of one height that fill a subtree are hashed together.
    private mutating func joined(_ nodes: ArraySlice<TreeNode>) -> [TreeNode] {
        var stack: [TreeNode] = []
        var rest = nodes
        while let first = rest.first {
            // The subtree must not grow past its left neighbour.
            let room = min(max((stack.last?.height ?? .max) - first.height, 0), TreeNode.tileHeight)
            let alike = rest.prefix(1 << room).prefix { $0.height == first.height }.count
            let levels = Int.bitWidth - 1 - alike.leadingZeroBitCount
            let hash = root(over: rest.prefix(1 << levels).map(\.hash))
            push(
                TreeNode(first: first.first, height: first.height + levels, hash: hash),
                onto: &stack)
            rest = rest.dropFirst(1 << levels)
        }
        return stack
    }

    /// Joins siblings, so that the heights on the stack fall.
    private mutating func push(_ node: TreeNode, onto stack: inout [TreeNode]) {
        var node: TreeNode = node
        while let left = stack.last, left.height == node.height {
            stack.removeLast()
            node = TreeNode(
                first: left.first, height: left.height + 1, hash: parent(left.hash, node.hash))
        }
        stack.append(node)
    }
}
