import Bytes
import Records
import SegmentLog
import Transparency
import TreeFiles

/// What a node's tree says of the events in files that are about to replace its own.
struct KnownLeaves<D: Disk> {
    let tree: EventTree
    let disk: D

    /// Checked against the root. nil if the tree does not reach so far, or its files are damaged.
    func leaves(of segment: SegmentDescriptor) throws(ReadFailure) -> [Digest]? {
        var tree: EventTree = tree
        guard tree.size >= segment.nextSequence.value else { return nil }
        do throws(ReadFailure) {
            let root: TreeRoot = try tree.root(size: tree.size, on: disk)
            return try VerifiedHashes(StoredHashes(disk), root: root).hashes(
                level: 0, segment.firstSequence.value..<segment.nextSequence.value)
        } catch {
            guard error.isCorrupt || error.isUnreadable else { throw error }
            return nil
        }
    }

    /// The first event of the fetched files that the tree contradicts. Segments that replace none
    /// of `archive` are not read.
    func contradiction(
        in fetched: [SegmentDescriptor], replacing archive: Manifest
    ) throws(ReadFailure) -> Alteration? {
        for segment in fetched where archive.place(holding: segment.firstIndex) != nil {
            guard let leaves = try leaves(of: segment) else { continue }
            let file: SegmentEvents
            do {
                file = try SegmentEvents(
                    FetchedFiles.name(of: segment), byteCount: segment.byteCount, on: disk)
            } catch { throw .disk(error) }
            // Damage since the fetch is this node's, and is repaired like any other.
            guard file.digest == segment.digest else { continue }
            for (offset, leaf) in leaves.enumerated() {
                let sequence: Sequence = segment.firstSequence.advanced(by: offset)
                let found: Digest = file[sequence]?.leaf ?? .zero
                guard found != leaf else { continue }
                return Alteration(.archive, at: sequence, found: found, expected: leaf)
            }
        }
        return nil
    }
}
