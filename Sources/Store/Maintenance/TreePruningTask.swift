import Records
import SegmentLog
import TreeFiles

extension Maintainer {
    /// Does one step towards a tree that has only the archive's nodes; true if more are needed.
    ///
    /// A full disk, or files that contradict each other, end it until the next sweep: an unpruned tree
    /// is only larger, and the scrubber reports what is wrong.
    mutating func pruneTree() throws(ReadFailure) -> Bool {
        guard manifest.segments.contains(where: \.hasExpiry) else { return false }
        var tree: EventTree = try openTree()
        // Its rebuild takes the archive's nodes anyway.
        guard tree.size > 0, !tree.isRebuilding else { return false }
        var pruning: TreePruning =
            treePruning.flatMap { $0.isCurrent(tree, manifest) ? $0 : nil }
            ?? TreePruning(tree, manifest)
        guard !pruning.isDone else { return false }
        defer { treePruning = pruning }
        do throws(ReadFailure) {
            try pruning.step(&tree, manifest, on: disk)
            if self.tree != nil { self.tree = tree }
        } catch {
            guard error.isCorrupt || error.isUnreadable || error.isNoSpace else { throw error }
        }
        return !pruning.isDone
    }

    /// The end of a sweep, which tries again what has failed.
    mutating func beginPruningTree() throws(ReadFailure) -> CompactionTaskReport {
        if treePruning?.hasFailed ?? false { treePruning = nil }
        return try pruneTree() ? .pruningTree : .swept
    }
}
