package import Bytes
import Crypto
package import Records
package import SegmentLog
package import Transparency

/// The hashes of the events in one segment file, as far as its checksums are valid.
package struct SegmentEvents {
    /// An event, or a subtree of a pruned run.
    package struct Event {
        package let node: TreeNode
        package let resource: Resource
        /// SHA-256 of its stored bytes, with an omitted content digest restored; zeros unless it was asked for, and for a run.
        package let stored: Digest

        package var isStub: Bool { resource != .auditEvent && resource != .administration }
    }

    package private(set) var events: [Event] = []
    /// The same, as the tree has them.
    package private(set) var nodes: [TreeNode] = []
    package private(set) var removals: [RecordedRemoval] = []
    /// The digest of the file; nil unless all of it was read, up to its SEAL.
    package private(set) var digest: Digest?

    /// Reads the first `byteCount` bytes of `file`. Throws only for errors that are no damage.
    package init(
        _ file: String, byteCount: Int, on disk: some Disk, hashesStoredBytes: Bool = false
    ) throws(DiskError) {
        do throws(ReadFailure) {
            try read(file, byteCount, disk, hashesStoredBytes)
        } catch {
            if case .disk(let error) = error, !error.isUnreadable { throw error }
        }
    }

    /// The stored item that covers this sequence; nil if there is none.
    package subscript(sequence: Sequence) -> Event? {
        let index: Int = nodes.index(endingAfter: sequence.value)
        return index < events.count && nodes[index].first <= sequence.value ? events[index] : nil
    }

    /// Compares what it has of `segment` with the first `size` leaves of a tree. An event that it
    /// lacks differs with a hash of zeros, and stands for those that are missing after it.
    package func compare(
        as segment: SegmentDescriptor, with tree: VerifiedHashes, size: UInt64
    ) throws(ReadFailure) -> (differences: [NodeComparison.Difference], isTreeCoarser: Bool) {
        let first: UInt64 = min(segment.firstSequence.value, size)
        let end: UInt64 = min(segment.nextSequence.value, size)
        let found: [TreeNode] = nodes.overlapping(first..<end)
        let comparison: NodeComparison = try tree.comparison(with: found, size: size)
        var differences: [NodeComparison.Difference] = comparison.differences
        let missing: UInt64 = found.first?.first == first ? found[found.count - 1].end : first
        if missing < end, let known = try tree.nodes(in: missing..<(missing + 1)).first {
            differences.append(
                NodeComparison.Difference(
                    leaves: missing..<(missing + 1), found: .zero, expected: known.hash))
        }
        return (differences, comparison.isKnownCoarser)
    }

    private mutating func read(
        _ file: String, _ byteCount: Int, _ disk: some Disk, _ hashesStoredBytes: Bool
    ) throws(ReadFailure) {
        let hash = SHA256()
        var leaves = LeafBatch()
        var contents: [(resource: Resource, digest: Digest)] = []
        defer {
            nodes = leaves.takeSubtrees().map { TreeNode($0) }
            events = zip(nodes, contents).map {
                Event(node: $0, resource: $1.resource, stored: $1.digest)
            }
        }
        var walk = try SegmentWalk(
            disk, file: file, byteCount: byteCount, expected: nil, hashing: true)
        while let step = try walk.next() {
            let window: [UInt8] = walk.window
            var records = StoredRecords(step.header, at: step.range.lowerBound)
            do throws(EntryDefect) {
                while let stored = try records.next(window.span) {
                    leaves.add(stored, of: records, in: window.span)
                    contents += Self.contents(of: stored, window, hashesStoredBytes ? hash : nil)
                }
                if step.header.kind == .compactDone {
                    let entry = try Entry(verifying: Array(window[step.range]))
                    removals += try RecordedRemoval.all(in: entry)
                }
            } catch { throw walk.corrupt(.entry(error)) }
        }
        digest = walk.digests().root(hash)
    }

    /// One for each node of `stored`.
    private static func contents(
        of stored: StoredRecords.Stored, _ window: [UInt8], _ hash: SHA256?
    ) -> Repeated<(resource: Resource, digest: Digest)> {
        let resource: Resource
        var digest: Digest = .zero
        switch stored {
        case .record(let record):
            resource = record.resource
            if let hash {
                var digests = RecordDigests(hash: hash)
                digest = Digest(hash.hash(digests.restored(record, in: window.span)))
            }
        case .stub(let stub):
            resource = stub.resource
            if let hash {
                var bytes: [UInt8] = []
                stub.append(to: &bytes)
                digest = Digest(hash.hash(bytes))
            }
        case .pruned(let run): return repeatElement((.pruned, .zero), count: run.subtrees.count)
        }
        return repeatElement((resource, digest), count: 1)
    }
}
