import Bytes
import Compaction
import Crypto
import Maintenance
import Records
import SegmentLog
import Transparency
import TreeFiles

/// Rewrites a damaged segment in memory, as the policy `drop-damaged` does on a running node.
///
/// The archive's hashes must lead to the root in `tree`; those of the tail are taken as the node wrote
/// them. A missing hash becomes SHA-256(0x02 ‖ `lost`), which no leaf or inner node can have, so the
/// new tree differs from the old one. Renumbering the later events would break stubs, erasures and the
/// positions of readers.
///
/// A restore still refuses edits. A segment with valid checksums and a wrong digest is not salvaged.
/// The intact events of a damaged one must match the tree, and a salvaged backup must lead to its
/// checkpoint. A stub without a removal record is only a warning if that record may be among the lost
/// events.
struct SegmentRepair<D: Disk> {
    /// A damaged segment that claims more sequences, or 16 times as many entries, is refused.
    private static var sequenceLimit: UInt64 { 1 << 23 }

    private let disk: D
    private let root: TreeRoot
    private let stored: StoredHashes
    /// Replaces a lost leaf hash. Leaves are hashed with the prefix 0 and inner nodes with 1, so it
    /// proves no event.
    private let placeholder: Digest

    init(on disk: D) {
        let hash = SHA256()
        self.disk = disk
        root = ((try? EventTree(on: disk)) ?? EventTree()).newestRoot
        stored = StoredHashes(disk)
        hash.begin()
        hash.update([2] + Array("lost".utf8))
        placeholder = hash.finishDigest()
    }

    /// The first sequence from `start` on whose leaf the tree files lack.
    func endOfLeaves(from start: Sequence) -> Sequence {
        var end = start.value
        while end - start.value < Self.sequenceLimit / 2, leaf(end) != nil { end += 1 }
        return Sequence(end)
    }

    func run(
        _ input: CompactionInput, bytes: [UInt8], of manifest: Manifest
    ) throws(ReadFailure) -> (segment: SegmentDescriptor, bytes: [UInt8], gaps: [LogLoss.Gap]) {
        let segment = input.segment
        let refusal = ReadFailure.corrupt(file: segment.file, offset: 0, defect: .otherEntries)
        guard segment.nextSequence.value - segment.firstSequence.value <= Self.sequenceLimit,
            segment.lastIndex.value - segment.firstIndex.value <= 16 * Self.sequenceLimit
        else { throw refusal }
        let entries = try SegmentSalvage(
            input: input, manifest: manifest, tree: root, disk: disk, fallback: unverifiedLeaves
        ).entries(in: bytes)
        guard matchesTree(entries, in: bytes) else { throw refusal }
        let rules = CompactionRules(
            compaction: segment.compaction?.compaction ?? .zero, generation: segment.generation + 1,
            policy: .dropDamaged, cut: segment.nextSequence, timeBound: segment.seal.timestamp)
        var compactor = Compactor(
            segment, after: input.before, rules: rules, superseded: SupersededBits(words: []),
            mode: .run)
        try compactor.salvage(entries, in: bytes.span)
        let digests = compactor.digests()
        return (compactor.descriptor(digests), compactor.output, gaps(in: entries, segment.file))
    }

    /// The tree's head covers only the archive. Leaves of the tail are taken as the node wrote them.
    private func unverifiedLeaves(of sequences: Range<Sequence>) -> [Subtree] {
        (sequences.lowerBound.value..<sequences.upperBound.value).map { number in
            let hash = sequences.upperBound.value > root.size ? leaf(number) : nil
            return Subtree(first: Sequence(number), height: 0, hash: hash ?? placeholder)
        }
    }

    private func leaf(_ number: UInt64) -> Digest? {
        let hash = try? stored.hashes(level: 0, number..<(number + 1)).first
        return hash == .zero ? nil : hash
    }

    /// The segment's digest no longer vouches for its intact entries, so the tree has to, where it can.
    private func matchesTree(_ entries: [SalvagedEntry], in bytes: [UInt8]) -> Bool {
        let verified = VerifiedHashes(stored, root: root)
        var reader = EntryNodes()
        for case .intact(let entry, let offset) in entries where entry.recordCount > 0 {
            let leaves = entry.firstSequence.value..<entry.nextSequence.value
            guard let known = try? verified.nodes(in: leaves) else { continue }
            var found: [TreeNode] = []
            try? reader.append(entry, in: bytes.span, at: offset, to: &found)
            if !NodeComparison(found: found, known: known).differences.isEmpty { return false }
        }
        return true
    }

    /// A lost SEAL is no gap: the manifest or the next segment says all that a restore needs of it.
    private func gaps(in entries: [SalvagedEntry], _ file: String) -> [LogLoss.Gap] {
        entries.compactMap { found in
            guard case .lost(let entry, let subtrees, _) = found, entry.kind != .seal else {
                return nil
            }
            return LogLoss.Gap(
                file: file, sequences: entry.firstSequence..<entry.nextSequence,
                eventCount: subtrees.count { $0.height == 0 }, lastIndex: entry.index,
                firstLostHash: subtrees.first { $0.hash == placeholder }?.first)
        }
    }
}
