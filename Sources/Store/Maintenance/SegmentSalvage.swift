import Bytes
package import Compaction
package import Records
import SegmentInspection
package import SegmentLog
package import Transparency
import TreeFiles

// Invariants:
// - an entry is kept exactly if its checksum is valid and it fits between its neighbours
// - lost events keep their hashes from the tree, so the root and all other proofs stay the same
// - the result follows from the file's bytes, the manifest and the root: nodes with the same damage agree

/// Sorts a damaged segment into intact and lost entries, for the policy `drop-damaged` and for restores.
package struct SegmentSalvage<D: Disk> {
    /// The maximum number of subtrees in one pruned entry, which has to stay below
    /// `Limits.entryBytes`.
    private static var subtreeLimit: Int { Limits.entryBytes / 64 }

    let input: CompactionInput
    /// The manifest supplies the terms of lost entries.
    let manifest: Manifest
    let tree: TreeRoot
    let disk: D
    /// Provides the hashes that the tree does not vouch for. Without it, the salvage fails there.
    private let fallback: ((Range<Sequence>) -> [Subtree])?

    package init(
        input: CompactionInput, manifest: Manifest, tree: TreeRoot, disk: D,
        fallback: ((Range<Sequence>) -> [Subtree])? = nil
    ) {
        self.input = input
        self.manifest = manifest
        self.tree = tree
        self.disk = disk
        self.fallback = fallback
    }

    private var segment: SegmentDescriptor { input.segment }

    func run(
        _ compaction: SegmentCompaction<D>, isWritten: Bool
    ) throws(ReadFailure) -> SegmentCompaction<D>.Output {
        let bytes = try readableBytes()
        return try compaction.salvage(entries(in: bytes), in: bytes, isWritten: isWritten)
    }

    /// The intact and lost entries of the file's `bytes`, without a gap up to the SEAL.
    package func entries(in bytes: [UInt8]) throws(ReadFailure) -> [SalvagedEntry] {
        var found: [SalvagedEntry] = []
        var last = input.before?.seal
        var entries = SegmentEntries(bytes.span, file: SegmentFile(segment, after: input.before))
        while let step = entries.next(bytes.span) {
            guard case .entry(let entry, let offset) = step, fits(entry, after: last),
                entry.eventDefect(at: offset, in: bytes.span) == nil
            else { continue }
            if entry.kind != .pruned { found += try lost(after: last, before: entry) }
            found.append(.intact(entry, offset: offset))
            last = entry
        }
        if last?.index != segment.lastIndex {
            found += try lost(after: last, before: segment.seal)
            found.append(.lost(segment.seal, [], lastRecordedAt: segment.seal.timestamp))
        }
        return found
    }

    /// The file, with zeros for what the disk does not give back.
    private func readableBytes() throws(ReadFailure) -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < segment.byteCount {
            let end = min(bytes.count + ChunkDigests.chunkBytes, segment.byteCount)
            do {
                bytes += try disk.read(segment.file, at: bytes.count, count: end - bytes.count)
            } catch {
                guard error.isUnreadable else { throw .disk(error) }
            }
            bytes += repeatElement(0, count: end - bytes.count)
        }
        return bytes
    }

    private func fits(_ entry: EntryHeader, after last: EntryHeader?) -> Bool {
        let (index, sequence) = (last?.index.next ?? LogIndex(1), last?.nextSequence ?? .zero)
        guard (index..<segment.lastIndex.next).contains(entry.index),
            entry.nextSequence <= segment.nextSequence,
            entry.term == manifest.term(at: entry.index),
            (entry.kind == .seal) == (entry.index == segment.lastIndex)
        else { return false }
        // A pruned entry does not say where it begins, so after a gap it becomes part of the gap.
        if entry.kind == .pruned {
            return entry.firstSequence == sequence && entry.term == manifest.term(at: index)
        }
        return entry.index == index
            ? entry.firstSequence == sequence : entry.firstSequence >= sequence
    }

    /// Pruned entries for everything between two intact ones.
    private func lost(
        after last: EntryHeader?, before next: EntryHeader
    ) throws(ReadFailure) -> [SalvagedEntry] {
        var entry = next
        entry.kind = .pruned
        entry.index = last?.index ?? .zero
        entry.firstSequence = last?.nextSequence ?? .zero
        entry.timestamp =
            last.map { $0.timestamp.advanced(byMicroseconds: $0.recordCount) }
            ?? Timestamp(microseconds: 0)
        var subtrees = try hashes(of: entry.firstSequence..<next.firstSequence)[...]
        var found: [SalvagedEntry] = []
        while entry.index.next < next.index {
            var taken: [Subtree] = []
            entry.recordCount = 0
            while let subtree = subtrees.first, taken.count < Self.subtreeLimit,
                entry.recordCount + subtree.count <= Limits.entryRecords
            {
                taken.append(subtrees.removeFirst())
                entry.recordCount += subtree.count
            }
            entry.index = entry.index.next
            entry.term = manifest.term(at: entry.index)
            while subtrees.isEmpty, entry.index.next < next.index,
                manifest.term(at: entry.index.next) == entry.term
            {
                entry.index = entry.index.next
            }
            entry.timestamp = min(entry.timestamp, next.timestamp)
            found.append(.lost(entry, taken, lastRecordedAt: next.timestamp))
            entry.firstSequence = entry.nextSequence
            entry.timestamp = entry.timestamp.advanced(byMicroseconds: entry.recordCount)
        }
        guard subtrees.isEmpty else { throw unsalvageable }
        return found
    }

    private func hashes(of sequences: Range<Sequence>) throws(ReadFailure) -> [Subtree] {
        guard !sequences.isEmpty else { return [] }
        do { return try verifiedHashes(of: sequences) } catch {
            guard let fallback, error.isCorrupt || error.isUnreadable else { throw error }
            return fallback(sequences)
        }
    }

    private func verifiedHashes(of sequences: Range<Sequence>) throws(ReadFailure) -> [Subtree] {
        let leaves = sequences.lowerBound.value..<sequences.upperBound.value
        let nodes = try VerifiedHashes(StoredHashes(disk), root: tree).nodes(in: leaves)
        guard nodes.first?.first == leaves.lowerBound, nodes.last?.end == leaves.upperBound else {
            throw unsalvageable
        }
        return nodes.map { Subtree(first: Sequence($0.first), height: $0.height, hash: $0.hash) }
    }

    private var unsalvageable: ReadFailure {
        .corrupt(file: segment.file, offset: 0, defect: .otherEntries)
    }
}
