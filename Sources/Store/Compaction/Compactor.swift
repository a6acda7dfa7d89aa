import Bytes
import Crypto
package import Records
package import SegmentLog

// Invariants:
// - the output has the input's entries: same kind, term, index, first sequence, count and time. Only an
//   expiry puts one pruned entry in the place of several
// - each record of the input has a record or a stub in the output, with the same leaf entry, or is a
//   leaf under a subtree of a pruned run
// - the output follows from the input's bytes, the rules and the superseded bits alone
// - what the output's checksums do not say any more (the chain into the next segment) its header says

/// A part of a damaged segment.
package enum SalvagedEntry {
    case intact(EntryHeader, offset: Int)
    /// A pruned entry with the hashes of the events that cannot be read, or a SEAL without a body.
    case lost(EntryHeader, [Subtree], lastRecordedAt: Timestamp)
}

/// Makes the next generation of one archived segment out of its bytes, which come in pieces. An
/// expiry can make one output of several neighbouring segments.
///
/// A plan only counts. When nothing changes, what `run` makes has no use: the output of such a
/// compaction is its input, in the generation that it has.
package struct Compactor {
    package enum Mode: Sendable {
        case plan
        case run
    }

    private let inputs: [SegmentDescriptor]
    /// The place in `inputs` of the one that is being read.
    private var inputPlace: Int = 0
    private var input: SegmentDescriptor { inputs[inputPlace] }
    /// The SEAL in front of the input.
    private var before: EntryHeader?
    private let rules: CompactionRules
    private let mode: Mode
    private var rewriter: EntryRewriter
    /// The pruned entry that later entries may still join. Its runs are in `rewriter`.
    private var pruned: EntryHeader?

    /// Bytes of the input that are read.
    private var offset = 0
    /// Bytes of the next entry as far as they are known.
    package private(set) var neededByteCount = 0
    /// The entry before the next, as it is in the input.
    private var previous: EntryHeader?
    private var isSealed = false
    /// The checksum of the entry before the next, as it is in the output.
    private var previousChecksum: UInt32
    private var hasher = ChunkHasher()
    var tally: SegmentTally { rewriter.tally }
    /// The stubs of the output, old and new.
    var removals: RemovalBitmaps { rewriter.removals }
    var readers: RemovedRanges { rewriter.listing.ranges }
    /// The leaves and pruned subtrees of the output, which the tree must have too. Empty in a plan.
    var leaves: LeafBatch = .init()
    /// Where the entries of the output are, as far as it is made; of no use in a plan.
    package private(set) var catalogue: SegmentCatalogue

    /// Output bytes that are not drained yet. They start at `outputOffset` in the file.
    package private(set) var output: [UInt8] = []
    package private(set) var outputOffset = 0

    /// `before` is the segment in front of the input; nil in front of the first. `merged` are the
    /// segments behind it that go into the same output.
    package init(
        _ input: SegmentDescriptor, merging merged: [SegmentDescriptor] = [],
        after before: SegmentDescriptor?, rules: CompactionRules, superseded: SupersededBits,
        mode: Mode
    ) {
        let inputs: [SegmentDescriptor] = [input] + merged
        precondition(
            inputs.allSatisfy { rules.generation > $0.generation },
            "generation \(rules.generation) of \(input.file)")
        precondition(merged.isEmpty || rules.policy == .expire, "a merge by \(rules.policy)")
        let last: SegmentDescriptor = merged.last ?? input
        self.inputs = inputs
        self.before = before?.seal
        self.rules = rules
        self.mode = mode
        rewriter = EntryRewriter(
            input.firstSequence..<last.nextSequence, rules: rules, superseded: superseded,
            isWriting: mode == .run)
        previous = before?.seal
        previousChecksum = before?.seal.checksum ?? 0
        let sealCount = UInt32(clamping: inputs.reduce(0) { $0 + $1.sealCount })
        let prunes = rules.policy == .expire || rules.policy == .dropDamaged
        catalogue = SegmentCatalogue(
            header: SegmentHeader(
                clusterID: input.clusterID, after: self.before,
                compaction: CompactedHeader(
                    generation: rules.generation, cut: rules.cut, compaction: rules.compaction,
                    sealChecksum: last.seal.checksum,
                    sealCount: prunes || input.hasExpiry ? sealCount : nil)))
    }

    /// Goes on with the next of the merged inputs, after all bytes of this one were taken.
    package mutating func beginNextInput() throws(ReadFailure) {
        guard isSealed else { throw corrupt(at: 0, .unsealed) }
        (before, previous) = (input.seal, input.seal)
        inputPlace += 1
        (offset, neededByteCount, isSealed) = (0, 0, false)
    }

    /// The header of the output.
    private var header: SegmentHeader { catalogue.header }

    /// Reads the whole entries at the beginning of `bytes`, which continue what was read before.
    /// Returns how many bytes that were; the caller brings the rest again, with more behind it: at least
    /// `neededByteCount` in all.
    package mutating func take(_ bytes: Span<UInt8>) throws(ReadFailure) -> Int {
        var read = 0
        let hashed = output.count
        if offset == 0 { read = try takeHeader(bytes) }
        neededByteCount = EntryHeader.encodedSize
        while !isSealed, bytes.count - read >= EntryHeader.encodedSize {
            let byteCount = Int(bytes.littleEndian(UInt32.self, at: read + 4))
            if byteCount <= Limits.entryBytes, byteCount > bytes.count - read {
                neededByteCount = byteCount
                break
            }
            try takeEntry(bytes, at: read)
            guard let previous else { break }
            read += previous.byteCount
        }
        if isSealed, read < bytes.count { throw corrupt(at: read, .bytesAfterSeal) }
        offset += read
        rewriter.tally.inputBytes += read
        let made = output
        hasher.update(made.span, in: hashed..<made.count)
        return read
    }

    /// Makes the whole output of a damaged input, in place of `take`. `entries` follow each other without
    /// a gap, up to the SEAL.
    package mutating func salvage(
        _ entries: [SalvagedEntry], in bytes: Span<UInt8>
    ) throws(ReadFailure) {
        output = header.encoded
        (rewriter.tally.inputBytes, rewriter.tally.outputBytes) = (input.byteCount, output.count)
        // The file changes even if only its header was damaged.
        rewriter.tally.pruned += 1
        do throws(EntryDefect) {
            for entry in entries {
                switch entry {
                case .intact(let entry, let start):
                    _ = try rewriter.judge(entry, bytes, at: start)
                    try rewrite(entry, bytes)
                case .lost(let entry, let subtrees, let lastRecordedAt):
                    rewriter.lose(subtrees, lastRecordedAt: lastRecordedAt)
                    pruned = entry
                    try endPrunedEntry()
                }
            }
        } catch { throw corrupt(at: 0, .entry(error)) }
        isSealed = true
        let made = output
        hasher.update(made.span, in: 0..<made.count)
    }

    /// Whether anything of what was taken so far changes.
    var changes: Bool { tally.changes }

    /// False once a plan has found a change: the run that follows verifies the input.
    var needsInputDigest: Bool { mode == .run || !changes }

    /// Gives up what is in `output`, which the caller has written.
    package mutating func drain() {
        outputOffset += output.count
        output.removeAll(keepingCapacity: true)
    }

    /// Ends it, after all bytes were taken.
    package func finish() throws(ReadFailure) -> SegmentTally {
        guard isSealed else { throw corrupt(at: 0, .unsealed) }
        return tally
    }

    /// The digests of what was made, after `finish`.
    package mutating func digests() -> ChunkDigests { hasher.finish() }

    /// The output's manifest descriptor, with these digests.
    package func descriptor(_ digests: ChunkDigests) -> SegmentDescriptor {
        SegmentDescriptor(
            header: header, seal: input.seal, byteCount: digests.byteCount,
            digest: digests.root(SHA256()), stateTable: input.stateTable)
    }

    // MARK: - Entries

    private mutating func takeHeader(_ bytes: Span<UInt8>) throws(ReadFailure) -> Int {
        let expected = SegmentHeader(
            clusterID: input.clusterID, after: before, compaction: input.compaction)
        let found: SegmentHeader
        do {
            found = try SegmentHeader(verifying: bytes)
        } catch { throw corrupt(at: 0, .header(error)) }
        guard found == expected else {
            throw corrupt(at: 0, .header(.mismatch(found: found, expected: expected)))
        }
        guard inputPlace == 0 else { return expected.byteCount }
        rewriter.tally.outputBytes = SegmentHeader.compactedSize
        if mode == .run { output.append(contentsOf: header.encoded) }
        return expected.byteCount
    }

    private mutating func takeEntry(_ bytes: Span<UInt8>, at start: Int) throws(ReadFailure) {
        let entry: EntryHeader
        do {
            entry = try EntryHeader(verifying: bytes, at: start)
        } catch { throw corrupt(at: start, .entry(error)) }
        guard entry.kind != .pruned || input.hasExpiry,
            entry.asFirst(from: previous?.index.next ?? LogIndex(1)).follows(previous)
        else {
            throw corrupt(
                at: start,
                .discontinuity(found: entry.position, after: previous?.position ?? .zero))
        }
        do throws(EntryDefect) {
            let isInnerSeal: Bool = entry.kind == .seal && inputPlace + 1 < inputs.count
            if try rewriter.judge(entry, bytes, at: start) || isInnerSeal {
                try prune(entry, bytes)
            } else {
                try endPrunedEntry()
                try rewrite(entry, bytes)
            }
        } catch { throw corrupt(at: start, .entry(error)) }
        previous = entry
        if entry.kind == .seal {
            guard entry.index == input.lastIndex, input.generation > 0 || entry == input.seal
            else {
                throw corrupt(
                    at: start,
                    .mismatch(found: entry.position, expected: input.seal.position))
            }
            isSealed = true
        }
    }

    /// Appends the entry that was judged last.
    private mutating func rewrite(_ entry: EntryHeader, _ bytes: Span<UInt8>) throws(EntryDefect) {
        let start = beginEntry()
        let bodyByteCount = try rewriter.rewrite(entry, bytes, to: &output)
        try seal(entry, bodyByteCount: bodyByteCount, at: start)
    }

    /// Lets the pruned entry stand for this one too. It keeps to one term, so that the manifest
    /// tells its term at every index that it covers.
    private mutating func prune(_ entry: EntryHeader, _ bytes: Span<UInt8>) throws(EntryDefect) {
        if let pruned,
            pruned.term != entry.term || rewriter.run.subtreeCount >= PrunedRun.subtreeLimit
                || pruned.recordCount + entry.recordCount > Limits.entryRecords
        {
            try endPrunedEntry()
        }
        var extended: EntryHeader = pruned ?? entry
        extended.kind = .pruned
        extended.index = entry.index
        if pruned != nil { extended.recordCount += entry.recordCount }
        pruned = extended
        try rewriter.prune(entry, bytes)
    }

    private mutating func endPrunedEntry() throws(EntryDefect) {
        guard let entry = pruned.take() else { return }
        let start: Int = beginEntry()
        let body: [UInt8] = rewriter.run.takeRuns()
        if mode == .run { output.append(contentsOf: body) }
        try seal(entry, bodyByteCount: body.count, at: start)
    }

    /// Leaves room for a header, and returns its offset in `output`.
    private mutating func beginEntry() -> Int {
        let start: Int = output.count
        if mode == .run {
            output.append(contentsOf: repeatElement(0, count: EntryHeader.encodedSize))
        }
        return start
    }

    /// Makes the entry that begins at `start` of the output whole: padding, lengths, checksums.
    private mutating func seal(
        _ entry: EntryHeader, bodyByteCount: Int, at start: Int
    ) throws(EntryDefect) {
        let byteCount = EntryHeader.paddedSize(bodyByteCount: bodyByteCount)
        rewriter.tally.outputBytes += byteCount
        guard mode == .run else { return }
        while output.count - start < byteCount { output.append(0) }
        var sealed = entry
        sealed.byteCount = byteCount
        sealed.bodyByteCount = bodyByteCount
        sealed.previousChecksum = previousChecksum
        sealed.seal(into: &output, at: start)
        previousChecksum = sealed.checksum
        catalogue.append(sealed)
        let written: [UInt8] = output
        try leaves.add(sealed, in: written.span, at: start)
    }

    private func corrupt(at place: Int, _ defect: LogDefect) -> ReadFailure {
        .corrupt(file: input.file, offset: offset + place, defect: defect)
    }
}
