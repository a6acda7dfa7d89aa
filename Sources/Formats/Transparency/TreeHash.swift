package import Bytes
package import Crypto

/// Hashes of a Merkle tree (RFC 6962, section 2.1). Leaf hashes are `Records.Leaf`'s.
package struct TreeHash {
    /// Hashes of one tile, and how many leaves' hashes make one of the next level
    /// (C2SP tlog-tiles).
    package static let tileWidth = 256

    private let hash: SHA256
    private var bytes: [UInt8] = []

    /// `hash` is used for every node.
    package init(hash: SHA256 = SHA256()) { self.hash = hash }

    /// The root of a tree without leaves.
    package var empty: Digest {
        hash.begin()
        return hash.finishDigest()
    }

    package mutating func parent(_ left: Digest, _ right: Digest) -> Digest {
        bytes.removeAll(keepingCapacity: true)
        bytes.append(1)
        left.append(to: &bytes)
        right.append(to: &bytes)
        hash.begin()
        hash.update(bytes)
        return hash.finishDigest()
    }

    /// The root over hashes of one level, whose number is a power of two.
    package mutating func root(over hashes: [Digest]) -> Digest {
        precondition(
            !hashes.isEmpty && hashes.count & (hashes.count - 1) == 0,
            "a subtree over \(hashes.count) hashes")
        var row = hashes
        while row.count > 1 {
            let half = row.count / 2
            for place in 0..<half { row[place] = parent(row[2 * place], row[2 * place + 1]) }
            row.removeLast(half)
        }
        return row[0]
    }
}
