import Bytes
import Records
import Transparency

/// The root of the tree over some leaves as RFC 6962 defines it, made anew from all of them.
enum TreeCheck {
    static func root(_ leaves: ArraySlice<Digest>, _ hash: inout TreeHash) -> Digest {
        guard leaves.count > 1 else { return leaves.first ?? hash.empty }
        var half = 1
        while half * 2 < leaves.count { half *= 2 }
        let middle = leaves.startIndex + half
        let left = root(leaves[..<middle], &hash)
        return hash.parent(left, root(leaves[middle...], &hash))
    }
}
