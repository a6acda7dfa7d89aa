package import Bytes
package import SegmentLog
package import Transparency

/// A tree whose level 0 may be pruned. What needs a hash inside an expired subtree throws
/// `ReadFailure.prunedHash`. Conforming types implement `nodes(in:)`.
package protocol PrunableHashes: TreeHashes where Failure == ReadFailure {
    /// The hashes of a level from 1 up.
    func upperHashes(level: Int, _ range: Range<UInt64>) throws(ReadFailure) -> [Digest]
}

extension PrunableHashes {
    package func hashes(level: Int, _ range: Range<UInt64>) throws(ReadFailure) -> [Digest] {
        guard level == 0 else { return try upperHashes(level: level, range) }
        let found: [TreeNode] = try nodes(in: range)
        guard found.allSatisfy({ $0.height == 0 }) else { throw .prunedHash }
        return found.map(\.hash)
    }

    package func subtree(
        at first: UInt64, height: Int, _ hash: inout TreeHash
    ) throws(ReadFailure) -> Digest {
        let found: [TreeNode] = try nodes(in: first..<(first + 1 << UInt64(height)))
        guard let root = hash.root(of: first, height: height, in: found) else { throw .prunedHash }
        return root
    }
}

extension ReadFailure {
    /// The tree's files are intact, but were made from another log.
    package static let foreignTree = ReadFailure.corrupt(
        file: FileName.treeHead, offset: 0, defect: .otherEntries)

    /// The hash lies inside a subtree of expired events. That is no damage: test for it first.
    package static let prunedHash: ReadFailure = ReadFailure.corrupt(
        file: "\(FileName.treeHead).nodes", offset: 0, defect: .missing)
}
