package import Bytes

/// Checking what a log says of its tree, with nothing of that tree at hand
/// (RFC 9162, sections 2.1.3.2 and 2.1.4.2).
package enum TreeProof {
    /// Whether `path` leads from a leaf to the root of the tree of this size.
    package static func isIncluded(
        _ leafHash: Digest, at leaf: UInt64, size: UInt64, root: Digest, path: [Digest],
        _ hash: inout TreeHash
    ) -> Bool {
        guard leaf < size else { return false }
        var (place, last) = (leaf, size - 1)
        var node = leafHash
        for sibling in path {
            guard last > 0 else { return false }
            if place & 1 == 1 || place == last {
                node = hash.parent(sibling, node)
                while place & 1 == 0, place > 0 { (place, last) = (place >> 1, last >> 1) }
            } else {
                node = hash.parent(node, sibling)
            }
            (place, last) = (place >> 1, last >> 1)
        }
        return last == 0 && node == root
    }

    /// Whether the tree of `size` leaves goes on from the one that had `old`.
    package static func isConsistent(
        _ old: (size: UInt64, root: Digest), with new: (size: UInt64, root: Digest),
        path: [Digest], _ hash: inout TreeHash
    ) -> Bool {
        guard old.size > 0, old.size < new.size else {
            let isSame = old.size == 0 ? old.root == hash.empty : old == new
            return path.isEmpty && isSame
        }
        var path = path[...]
        if old.size & (old.size - 1) == 0 { path = ([old.root] + path)[...] }
        guard let first = path.popFirst() else { return false }
        var (place, last) = (old.size - 1, new.size - 1)
        while place & 1 == 1 { (place, last) = (place >> 1, last >> 1) }
        var (oldRoot, newRoot) = (first, first)
        for sibling in path {
            guard last > 0 else { return false }
            if place & 1 == 1 || place == last {
                oldRoot = hash.parent(sibling, oldRoot)
                newRoot = hash.parent(sibling, newRoot)
                while place & 1 == 0, place > 0 { (place, last) = (place >> 1, last >> 1) }
            } else {
                newRoot = hash.parent(newRoot, sibling)
            }
            (place, last) = (place >> 1, last >> 1)
        }
        return last == 0 && oldRoot == old.root && newRoot == new.root
    }
}
