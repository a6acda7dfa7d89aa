package import Bytes

/// Where the hashes of a tree are found.
///
/// Hash n of level L is the root over the leaves from n·256^L up to (n + 1)·256^L; it is there once
/// all of these are. A pruned tree has all levels from 1 up, but in place of some leaves only the nodes
/// above them.
package protocol TreeHashes {
    associatedtype Failure: Error

    func hashes(level: Int, _ range: Range<UInt64>) throws(Failure) -> [Digest]

    /// The lowest nodes that have a leaf of `range`, sorted. None is higher than a tile.
    func nodes(in range: Range<UInt64>) throws(Failure) -> [TreeNode]

    /// The hash of a subtree that is lower than a tile.
    func subtree(at first: UInt64, height: Int, _ hash: inout TreeHash) throws(Failure) -> Digest
}

extension TreeHashes {
    /// The default implementation, for a tree that has all its leaves.
    package func nodes(in range: Range<UInt64>) throws(Failure) -> [TreeNode] {
        zip(range, try hashes(level: 0, range)).map { TreeNode(first: $0, height: 0, hash: $1) }
    }

    /// The default implementation, for a tree that has all its leaves.
    package func subtree(
        at first: UInt64, height: Int, _ hash: inout TreeHash
    ) throws(Failure) -> Digest {
        hash.root(over: try hashes(level: 0, first..<(first + 1 << UInt64(height))))
    }

    /// The root of the tree's first `size` leaves.
    package func root(
        size: UInt64, _ hash: inout TreeHash
    ) throws(Failure) -> Digest {
        size == 0 ? hash.empty : try root(of: 0..<size, &hash)
    }

    /// The proof that a leaf is in the tree of this size (RFC 6962, section 2.1.1), the hash beside
    /// the leaf first.
    package func inclusion(
        of leaf: UInt64, size: UInt64, _ hash: inout TreeHash
    ) throws(Failure) -> [Digest] {
        precondition(leaf < size, "leaf \(leaf) of \(size)")
        var path: [Digest] = []
        var range = 0..<size
        while range.upperBound - range.lowerBound > 1 {
            let split = range.split
            if leaf < split {
                path.append(try root(of: split..<range.upperBound, &hash))
                range = range.lowerBound..<split
            } else {
                path.append(try root(of: range.lowerBound..<split, &hash))
                range = split..<range.upperBound
            }
        }
        return path.reversed()
    }

    /// The proof that the tree of `size` leaves goes on from its first `old` ones (section 2.1.2).
    package func consistency(
        from old: UInt64, to size: UInt64, _ hash: inout TreeHash
    ) throws(Failure) -> [Digest] {
        precondition(old <= size, "a tree of \(size) goes on from \(old)")
        guard old > 0, old < size else { return [] }
        var path: [Digest] = []
        var range = 0..<size
        while range.upperBound != old {
            let split = range.split
            if old <= split {
                path.append(try root(of: split..<range.upperBound, &hash))
                range = range.lowerBound..<split
            } else {
                path.append(try root(of: range.lowerBound..<split, &hash))
                range = split..<range.upperBound
            }
        }
        // The verifier already has the old root, so the proof omits it.
        if range.lowerBound > 0 { path.append(try root(of: range, &hash)) }
        return path.reversed()
    }

    /// The roots of the subtrees of a tree of `size` leaves that have none of the run, from left to right:
    /// together with its leaves they make the tree's root (`RunProof`).
    package func outside(
        of run: Range<UInt64>, size: UInt64, _ hash: inout TreeHash
    ) throws(Failure) -> [Digest] {
        precondition(run.upperBound <= size && size > 0, "leaves \(run) of \(size)")
        var hashes: [Digest] = []
        var waiting = [0..<size]
        while let range = waiting.popLast() {
            if range.isOutside(run) {
                hashes.append(try root(of: range, &hash))
            } else if range.count > 1 {
                waiting += [range.split..<range.upperBound, range.lowerBound..<range.split]
            }
        }
        return hashes
    }

    private static func greatestPower(upTo count: UInt64) -> UInt64 {
        1 << (63 - UInt64(count.leadingZeroBitCount))
    }

    /// The root of a subtree of the tree: whole ones from left to right, each smaller than the one before.
    private func root(
        of range: Range<UInt64>, _ hash: inout TreeHash
    ) throws(Failure) -> Digest {
        var parts: [Digest] = []
        var start = range.lowerBound
        while start < range.upperBound {
            let count = Self.greatestPower(upTo: range.upperBound - start)
            let height = count.trailingZeroBitCount
            let first = start >> (height / 8 * 8)
            if height < TreeNode.tileHeight {
                parts.append(try subtree(at: first, height: height, &hash))
            } else {
                let hashes = try hashes(level: height / 8, first..<(first + 1 << (height % 8)))
                parts.append(hash.root(over: hashes))
            }
            start += count
        }
        var root = parts.removeLast()
        while let left = parts.popLast() { root = hash.parent(left, root) }
        return root
    }
}
