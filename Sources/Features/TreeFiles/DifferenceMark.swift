import Records
package import SegmentLog
package import Transparency

/// The file that keeps a node from serving, also after a restart, while its events are not those of a
/// majority. It has the majority's root, in the layout of the tree's head.
package enum DifferenceMark {
    /// Durable on return.
    package static func store(_ root: TreeRoot, on disk: some Disk) throws(DiskError) {
        try disk.replace(
            FileName.difference, with: TreeHead(lastIndex: .zero, root: root, layout: nil).encoded)
    }

    /// nil without a mark, and where it is damaged: the running node then compares again.
    package static func root(on disk: some Disk) throws(DiskError) -> TreeRoot? {
        try disk.contents(of: FileName.difference).flatMap { TreeHead($0.span) }?.root
    }
}
