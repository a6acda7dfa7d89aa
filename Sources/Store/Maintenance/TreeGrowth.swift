package import Records
import RevisionTables
package import SegmentLog
package import Transparency
import TreeFiles

/// The state of the Merkle tree after a `growTree` task.
package struct TreeReport: Equatable, Sendable {
    /// The last entry whose events are leaves.
    package let lastIndex: LogIndex
    package let root: TreeRoot
    /// The tree's roots at the requested sizes.
    package let roots: [TreeRoot]
    /// Those sizes that lie inside a subtree of expired events, and have no root any more.
    package var prunedSizes: [UInt64] = []
    /// Why it has no more; nil when all that was handed over is in it.
    package let failure: ReadFailure?
    /// The wrong hashes that a rebuild, which has just ended, found in the tree's files.
    package let repaired: Alterations
}

extension Maintainer {
    /// Takes committed entries into the tree, and says which roots it had with some numbers of leaves.
    /// Archived entries come first, one segment at a time, then the `entries` after them. `anew`: what
    /// the tree has is not right.
    mutating func growTree(
        with entries: [Place], roots sizes: [UInt64], anew: Bool
    ) throws(ReadFailure) -> TreeReport {
        var failure: ReadFailure?
        if anew {
            var former: EventTree = tree ?? EventTree()
            former.beginRebuild()
            (tree, treePruning) = (former, nil)
        }
        do throws(ReadFailure) {
            try grow(with: entries)
        } catch {
            // Damage is for those to mend who find it in the log, and room may come back.
            guard error.isCorrupt || error.isUnreadable || error.isNoSpace else { throw error }
            failure = error
            tree = error == .foreignTree ? EventTree() : nil
        }
        var tree = try openTree()
        self.tree = nil
        var roots: [TreeRoot] = []
        var prunedSizes: [UInt64] = []
        var repaired = Alterations()
        do throws(ReadFailure) {
            for size in sizes where size <= tree.size {
                let root: TreeRoot? = try tree.rootUnlessPruned(size: size, on: disk)
                if let root { roots.append(root) } else { prunedSizes.append(size) }
            }
            repaired = try tree.takeRepairs(on: disk)
        } catch {
            // The tree's own files are damaged: it is made again.
            guard error.isCorrupt || error.isUnreadable else { throw error }
            failure = error
            tree.beginRebuild()
            (roots, prunedSizes, treePruning) = ([], [], nil)
        }
        self.tree = tree
        return TreeReport(
            lastIndex: tree.lastIndex, root: tree.newestRoot, roots: roots,
            prunedSizes: prunedSizes,
            failure: failure,
            repaired: repaired)
    }

    private mutating func grow(with entries: [Place]) throws(ReadFailure) {
        self.tree = try openTree()
        // Appending a run would turn all the leaves before it into nodes, expired ones too.
        if self.tree?.lastIndex ?? .zero < manifest.lastIndex, try pruneTree() { return }
        var tree = try openTree()
        self.tree = nil
        if try tree.appendNext(of: manifest, on: disk) {
            try tree.store(on: disk)
        } else {
            let reader = LogReader(disk: disk)
            for place in entries where place.header.index == tree.lastIndex.next {
                let entry = try reader.read(place)
                do { try tree.append(entry.header, in: entry.bytes.span, at: 0) } catch {
                    throw .corrupt(file: place.file, offset: place.offset, defect: .entry(error))
                }
            }
            try tree.write(to: disk)
        }
        self.tree = tree
    }

    /// Reads a sealed segment once, for its places, its index rows and the tree.
    ///
    /// The tree has all events of a segment before the manifest names it, unless it is being made for an
    /// archive that is there already.
    mutating func read(
        _ segment: SealedSegment, rows: inout SegmentRows?
    ) throws(ReadFailure) -> (SegmentPlaces, seal: EntryHeader, grown: EventTree?) {
        var growing = tree?.lastIndex ?? .zero >= manifest.lastIndex ? tree.take() : nil
        let described = try SegmentPlaces.make(
            of: FileName.segment(segment.header.firstIndex), byteCount: segment.byteCount,
            header: segment.header, on: disk, rows: &rows
        ) { step, walk throws(ReadFailure) in
            do throws(ReadFailure) { try growing?.append(step, of: walk) } catch {
                guard error == .foreignTree else { throw error }
                (tree, growing) = (EventTree(), nil)
            }
        }
        return (described.0, described.seal, growing)
    }

    /// Makes the tree from `read` durable. Without room, it is read from its files again.
    mutating func adopt(_ grown: consuming EventTree) throws(ReadFailure) {
        do {
            try grown.store(on: disk)
            tree = grown
        } catch {
            guard error.isNoSpace else { throw error }
        }
    }

    func openTree() throws(ReadFailure) -> EventTree {
        if let tree { return tree }
        do { return try EventTree(on: disk) } catch { throw .disk(error) }
    }
}
