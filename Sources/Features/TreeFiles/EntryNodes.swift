import BugZoo
import Bytes
package import Records
package import Transparency

/// Turns what an entry stores into nodes of the tree: a leaf for a record or a stub, and the subtrees
/// of a pruned run.
package struct EntryNodes {
    private var leaves: LeafBatch = .init()

    package init() {}

    /// Appends the nodes of the entry at `start` of `bytes`, up to a defect.
    package mutating func append(
        _ header: EntryHeader, in bytes: Span<UInt8>, at start: Int, to nodes: inout [TreeNode]
    ) throws(EntryDefect) {
        defer { nodes += leaves.takeSubtrees().lazy.map { TreeNode($0) } }
        var records = StoredRecords(header, at: start)
        while var stored = try records.next(bytes) {
            if PlantedBug.treeForgetsStubs.isPlanted, case .stub = stored {
                stored = .stub(.expired(leafEntry: []))
            }
            leaves.add(stored, of: records, in: bytes)
        }
    }
}

extension TreeNode {
    package init(_ subtree: Subtree) {
        self.init(first: subtree.first.value, height: subtree.height, hash: subtree.hash)
    }
}
