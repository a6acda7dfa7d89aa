package import Bytes
import Crypto

/// Hashes of a Merkle tree (RFC 6962, section 2.1). Leaf hashes are `Records.Leaf`'s.
package struct TreeHash {
    /// Hashes of one tile, and how many leaves' hashes make one of the next level
    /// (C2SP tlog-tiles).
    package static let tileWidth = 256

    private var parents: SHA256Batch = .init()

    package init() {}

    /// The root of a tree without leaves.
    package var empty: Digest { SHA256().finishDigest() }

    package mutating func parent(_ left: Digest, _ right: Digest) -> Digest {
        addParent(left, right)
        return parents.takeDigests()[0]
    }

    private mutating func addParent(_ left: Digest, _ right: Digest) {
        parents.bytes.append(1)
        left.append(to: &parents.bytes)
        right.append(to: &parents.bytes)
        parents.endMessage()
    }

    /// The root over hashes of one level, whose number is a power of two.
    package mutating func root(over hashes: [Digest]) -> Digest {
        precondition(
            !hashes.isEmpty && hashes.count & (hashes.count - 1) == 0,
            "a subtree over \(hashes.count) hashes")
        var row = hashes
        while row.count > 1 {
            for left in stride(from: 0, to: row.count, by: 2) {
                addParent(row[left], row[left + 1])
            }
            row = parents.takeDigests()
        }
        return row[0]
    }
}
