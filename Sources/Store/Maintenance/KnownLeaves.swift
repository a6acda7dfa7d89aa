import Bytes
import Records
import SegmentLog
import Transparency
import TreeFiles

/// Uses a node's Merkle tree to check the events in files that are about to replace its own.
struct KnownLeaves<D: Disk> {
    /// The tree's newest root, from memory.
    let root: TreeRoot
    let disk: D

    /// Whether `subtrees` leave out some of `sequences`, or the tree has other events. What the tree
    /// lacks, or has in damaged files, is not compared.
    func contradicts(_ subtrees: [Subtree], as sequences: Range<Sequence>) throws(ReadFailure)
        -> Bool
    {
        var next: Sequence = sequences.lowerBound
        for subtree in subtrees {
            guard subtree.first == next else { return true }
            next = subtree.sequences.upperBound
        }
        guard next == sequences.upperBound else { return true }
        let comparison: NodeComparison? = try unlessDamaged { hashes throws(ReadFailure) in
            try hashes.comparison(with: subtrees.map { TreeNode($0) }, size: root.size)
        }
        return comparison?.differences.isEmpty == false
    }

    /// The first event of the fetched files that the tree contradicts. Segments that replace none
    /// of `archive` are not read.
    func contradiction(
        in fetched: [SegmentDescriptor], replacing archive: Manifest
    ) throws(ReadFailure) -> Alteration? {
        for segment in fetched
        where archive.place(holding: segment.firstIndex) != nil
            && segment.firstSequence.value < root.size
        {
            let file: SegmentEvents
            do {
                file = try SegmentEvents(
                    FetchedFiles.name(of: segment), byteCount: segment.byteCount, on: disk)
            } catch { throw .disk(error) }
            // Damage since the fetch is this node's, and is repaired like any other.
            guard file.digest == segment.digest else { continue }
            let differences: [NodeComparison.Difference]? = try unlessDamaged {
                hashes throws(ReadFailure) in
                try file.compare(as: segment, with: hashes, size: root.size).differences
            }
            if let first = differences?.first { return Alteration(.archive, first) }
        }
        return nil
    }

    private func unlessDamaged<Value>(
        _ read: (VerifiedHashes) throws(ReadFailure) -> Value
    ) throws(ReadFailure) -> Value? {
        do throws(ReadFailure) {
            return try read(VerifiedHashes(StoredHashes(disk), root: root))
        } catch {
            guard error.isCorrupt || error.isUnreadable else { throw error }
            return nil
        }
    }
}

extension Alteration {
    /// A subtree of expired events differs at its first sequence.
    init(_ kind: Kind, _ difference: NodeComparison.Difference) {
        self.init(
            kind, at: Sequence(difference.leaves.lowerBound), found: difference.found,
            expected: difference.expected)
    }
}
