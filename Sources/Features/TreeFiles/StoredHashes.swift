package import Bytes
package import SegmentLog
package import Transparency

/// The hashes of a tree from its files, while another thread or process may prune them.
package final class StoredHashes: PrunableHashes {
    private var files: LeafFiles
    private var hasLayout: Bool = false

    /// `read`: bytes of a file; fewer at its end, nil when there is no such file.
    package init(
        _ read: @escaping (_ file: String, _ range: Range<Int>) throws(ReadFailure) -> [UInt8]?
    ) {
        files = LeafFiles(layout: nil, read: read)
    }

    package init(_ disk: some Disk) { files = LeafFiles(layout: nil, disk) }

    /// From this leaf on all leaves are there.
    package func prunedBound() throws(ReadFailure) -> UInt64 {
        try loadLayout()
        return files.layout?.bound ?? 0
    }

    package func upperHashes(level: Int, _ range: Range<UInt64>) throws(ReadFailure) -> [Digest] {
        try files.hashes(in: FileName.tree(level: level), range)
    }

    package func nodes(in range: Range<UInt64>) throws(ReadFailure) -> [TreeNode] {
        if !hasLayout { try loadLayout() }
        while true {
            let used: LeafLayout? = files.layout
            do throws(ReadFailure) {
                return try files.nodes(in: range)
            } catch {
                try loadLayout()
                guard files.layout != used else { throw error }
            }
        }
    }

    private func loadLayout() throws(ReadFailure) {
        var bytes: [UInt8]?
        do throws(ReadFailure) {
            bytes = try files.read(FileName.treeHead, 0..<(TreeHead.prunedSize + 1))
        } catch {
            // A tree that was never pruned has no head before its first segment is archived.
            guard case .disk(let cause) = error, cause.isUnreadable
            else { throw error }
        }
        files.layout = bytes.flatMap { TreeHead($0.span) }?.layout
        hasLayout = true
    }
}
