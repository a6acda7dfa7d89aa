import BugZoo
import Bytes
package import Crypto
package import Records
package import Transparency

/// Turns what an entry stores into nodes of the tree: a leaf for a record or a stub, and the subtrees
/// of a pruned run.
package struct EntryNodes {
    private var leaf: Leaf

    package init(hash: SHA256 = SHA256()) { leaf = Leaf(hash: hash) }

    /// Appends the nodes of the entry at `start` of `bytes`.
    package mutating func append(
        _ header: EntryHeader, in bytes: Span<UInt8>, at start: Int, to nodes: inout [TreeNode]
    ) throws(EntryDefect) {
        var records = StoredRecords(header, at: start)
        while let stored = try records.next(bytes) { append(stored, records, bytes, to: &nodes) }
    }

    /// `stored` is what `records` gave last.
    mutating func append(
        _ stored: StoredRecords.Stored, _ records: StoredRecords, _ bytes: Span<UInt8>,
        to nodes: inout [TreeNode]
    ) {
        let hash: Digest
        switch stored {
        case .record(let record):
            hash = leaf.hash(
                of: record, in: bytes, sequence: records.sequence, recordedAt: records.recordedAt)
        case .stub where PlantedBug.treeForgetsStubs.isPlanted: hash = TreeHash().empty
        case .stub(let stub): hash = leaf.hash(entry: stub.leafEntry)
        case .pruned(let run): return nodes += run.subtrees.map { TreeNode($0) }
        }
        nodes.append(TreeNode(first: records.sequence.value, height: 0, hash: hash))
    }
}

extension TreeNode {
    package init(_ subtree: Subtree) {
        self.init(first: subtree.first.value, height: subtree.height, hash: subtree.hash)
    }
}
