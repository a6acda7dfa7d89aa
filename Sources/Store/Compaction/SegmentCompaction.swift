import Bytes
import Crypto
package import Records
package import SegmentLog

/// Compacts one segment file on disk.
///
/// Memory use is at most twice `pieceBytes` plus twice the longest entry, and 1 MiB for hashing.
/// The output gets a new file name, which the manifest lists only once the output replaces the input. A partial output
/// left by a crash is deleted at the next attempt or the next start.
///
/// A compressed input gives a compressed output. An uncompressed output overwrites an obsolete
/// segment file if one is available, because allocating and freeing disk blocks delays log flushes
/// longer than overwriting them does.
package struct SegmentCompaction<D: Disk> {
    /// The bytes read, and roughly written, at a time; more for a longer entry. A posted event
    /// waits for at most one or two such disk operations.
    package static var pieceBytes: Int { 256 * 1_024 }

    /// Gets the output in buffers of whole entries, each with its offset in the file. It may start again
    /// at offset 0, where the segment's header precedes the entries.
    package typealias Observer = ([UInt8], Int) throws(ReadFailure) -> Void

    /// The result of compacting one segment.
    package struct Output: Sendable {
        /// The output's descriptor, or the input's if nothing changed.
        package let descriptor: SegmentDescriptor
        /// The output's chunk digests and entry offsets; nil if nothing changed.
        package let written: (digests: ChunkDigests, catalogue: SegmentCatalogue)?
        /// The compaction's counts. Sizes are as stored on this node's disk, after compression.
        package let tally: SegmentTally
        package let removals: RemovalBitmaps
        package let readers: RemovedRanges
        /// The Merkle leaf hashes of the output.
        package let leaves: [Subtree]
    }

    private let disk: D
    private let input: SegmentDescriptor
    private let merged: [SegmentDescriptor]
    private let before: SegmentDescriptor?
    private let rules: CompactionRules
    private let superseded: SupersededBits
    private let recycled: String?

    /// `before` is the segment preceding the input, if any. `recycled` is an unused file that the
    /// output may overwrite. The `merged` segments follow the input into the same output.
    package init(
        disk: D, input: SegmentDescriptor, merging merged: [SegmentDescriptor] = [],
        after before: SegmentDescriptor?,
        rules: CompactionRules, superseded: SupersededBits, recycling recycled: String? = nil
    ) {
        self.disk = disk
        self.input = input
        self.merged = merged
        self.before = before
        self.rules = rules
        self.superseded = superseded
        self.recycled = recycled
    }

    /// Reads and verifies the input, and counts the changes that a compaction would make. Writes
    /// nothing.
    package func plan() throws(ReadFailure) -> SegmentTally {
        var compactor = compactor(.plan)
        try read(into: &compactor) { _ throws(ReadFailure) in true }
        return try compactor.finish()
    }

    /// Like `plan`, for a segment that may still grow: reads `byteCount` bytes, and expects no
    /// SEAL.
    package func planPrefix() throws(ReadFailure) -> SegmentTally {
        var compactor = compactor(.plan)
        try read(into: &compactor, limit: input.byteCount) { _ throws(ReadFailure) in true }
        return compactor.tally
    }

    /// Compacts a segment, sealed or not, without writing to disk. `take` gets the output in
    /// buffers of whole entries, with the offset of each buffer's first entry. Returns the output's
    /// offset index (with an empty summary) and its number of Merkle tree nodes.
    package func rehearse(
        _ take: ([UInt8], Int) throws(EntryDefect) -> Void
    ) throws(ReadFailure) -> (places: SegmentPlaces, treeNodes: Int) {
        var compactor = compactor(.run)
        try read(into: &compactor, limit: input.byteCount) { compactor throws(ReadFailure) in
            do throws(EntryDefect) {
                try take(
                    compactor.output, compactor.outputOffset == 0 ? SegmentHeader.compactedSize : 0)
            } catch { throw .corrupt(file: input.file, offset: 0, defect: .entry(error)) }
            compactor.drain()
            return true
        }
        let places = SegmentPlaces(
            digests: compactor.digests(), catalogue: compactor.catalogue, summary: [])
        return (places, compactor.leaves.takeSubtrees().count)
    }

    /// Writes the compacted segment, unless nothing would change. The caller must sync the file to
    /// make it durable. Throws `corrupt` if the input does not match its digest.
    package func run(observe: Observer = { _, _ in }) throws(ReadFailure) -> Output {
        let savedBytes: Int = try savedByteCount()
        // First scan for changes. Stop at the first one unless the input is compressed: compressing
        // the output requires its total length in advance.
        var search = compactor(.plan)
        try read(into: &search, checksDigest: true) { search throws(ReadFailure) in
            savedBytes > 0 || !search.changes
        }
        guard search.changes else {
            var tally: SegmentTally = try search.finish()
            tally.inputBytes -= savedBytes
            tally.outputBytes = tally.inputBytes
            return Output(
                descriptor: input, written: nil, tally: tally,
                removals: search.removals, readers: search.readers, leaves: [])
        }
        let file = FileName.segment(input.firstIndex, generation: rules.generation)
        let compressed =
            savedBytes > 0
            ? try writeCompressed(file, byteCount: search.finish().outputBytes, observe) : nil
        var compactor: Compactor =
            if let compressed { compressed.compactor } else { try writeUncompressed(file, observe) }
        var tally: SegmentTally = try compactor.finish()
        let digests = compactor.digests()
        precondition(
            digests.byteCount == tally.outputBytes,
            "\(file) has \(digests.byteCount) bytes instead of \(tally.outputBytes)")
        tally.inputBytes -= savedBytes
        tally.outputBytes = compressed?.storedByteCount ?? tally.outputBytes
        return Output(
            descriptor: compactor.descriptor(digests),
            written: (digests, compactor.catalogue), tally: tally, removals: compactor.removals,
            readers: compactor.readers, leaves: compactor.leaves.takeSubtrees())
    }

    /// Builds a replacement for a damaged segment from the `entries` recovered from its `bytes`.
    /// Writes the file only if `isWritten` is true.
    package func salvage(
        _ entries: [SalvagedEntry], in bytes: [UInt8], isWritten: Bool
    ) throws(ReadFailure) -> Output {
        var compactor = compactor(.run)
        try compactor.salvage(entries, in: bytes.span)
        let digests = compactor.digests()
        let descriptor = compactor.descriptor(digests)
        do throws(DiskError) {
            if isWritten {
                try disk.createAnew(descriptor.file)
                try disk.writeUnsynced([compactor.output], to: descriptor.file, at: 0)
            }
        } catch { throw .disk(error) }
        return Output(
            descriptor: descriptor, written: (digests, compactor.catalogue), tally: compactor.tally,
            removals: compactor.removals, readers: compactor.readers,
            leaves: compactor.leaves.takeSubtrees())
    }

    /// Writes the output compressed. Returns nil and leaves no file if compression saves no space.
    private func writeCompressed(
        _ file: String, byteCount: Int, _ observe: Observer
    ) throws(ReadFailure) -> (compactor: Compactor, storedByteCount: Int)? {
        var writer: CompressedWriter<D>
        do {
            guard let begun = try CompressedWriter(file, byteCount: byteCount, on: disk) else {
                return nil
            }
            writer = begun
            if let recycled { try disk.remove(recycled) }
        } catch { throw .disk(error) }
        let compactor = try make(observe) { bytes, _ throws(DiskError) in try writer.append(bytes) }
        precondition(
            compactor.outputOffset == byteCount,
            "\(file) has \(compactor.outputOffset) bytes instead of the planned \(byteCount)")
        do {
            guard let stored = try writer.finish() else { return nil }
            try writer.commit()
            return (compactor, stored)
        } catch { throw .disk(error) }
    }

    private func writeUncompressed(_ file: String, _ observe: Observer) throws(ReadFailure)
        -> Compactor
    {
        var isRecycled = false
        do {
            if let recycled, try disk.byteCount(of: recycled) != nil {
                try disk.reuseUnsynced(recycled, as: file)
                isRecycled = true
            } else {
                try disk.createAnew(file)
            }
        } catch { throw .disk(error) }
        let compactor = try make(observe) { bytes, offset throws(DiskError) in
            try disk.writeUnsynced([bytes], to: file, at: offset)
        }
        do {
            if isRecycled { try disk.cutUnsynced(file, byteCount: compactor.outputOffset) }
        } catch { throw .disk(error) }
        return compactor
    }

    /// Runs the compaction, passing each output buffer and its file offset to `write`.
    private func make(
        _ observe: Observer, write: ([UInt8], Int) throws(DiskError) -> Void
    ) throws(ReadFailure) -> Compactor {
        func flush(_ compactor: inout Compactor) throws(ReadFailure) {
            do { try write(compactor.output, compactor.outputOffset) } catch { throw .disk(error) }
            try observe(compactor.output, compactor.outputOffset)
            compactor.drain()
        }
        var compactor = compactor(.run)
        try read(into: &compactor, checksDigest: true) { compactor throws(ReadFailure) in
            if compactor.output.count >= Self.pieceBytes { try flush(&compactor) }
            return true
        }
        if !compactor.output.isEmpty { try flush(&compactor) }
        return compactor
    }

    /// The bytes that compression saves in the input files.
    private func savedByteCount() throws(ReadFailure) -> Int {
        var saved: Int = 0
        for segment in [input] + merged {
            let stored: Int?
            do { stored = try disk.storedByteCount(of: segment.file) } catch { throw .disk(error) }
            saved += max(segment.byteCount - (stored ?? segment.byteCount), 0)
        }
        return saved
    }

    private func compactor(_ mode: Compactor.Mode) -> Compactor {
        Compactor(
            input, merging: merged, after: before, rules: rules, superseded: superseded, mode: mode)
    }

    /// Feeds the input files to `compactor` piece by piece, until `continues` returns false.
    private func read(
        into compactor: inout Compactor, limit: Int = .max, checksDigest: Bool = false,
        continues: (inout Compactor) throws(ReadFailure) -> Bool
    ) throws(ReadFailure) {
        for (place, segment) in ([input] + merged).enumerated() {
            if place > 0 { try compactor.beginNextInput() }
            guard try read(segment, into: &compactor, limit, checksDigest, continues) else {
                return
            }
        }
    }

    /// Feeds one file to `compactor`. Returns false if `continues` stopped it.
    private func read(
        _ input: SegmentDescriptor, into compactor: inout Compactor, _ limit: Int,
        _ checksDigest: Bool, _ continues: (inout Compactor) throws(ReadFailure) -> Bool
    ) throws(ReadFailure) -> Bool {
        var offset = 0
        var hasher = ChunkHasher()
        while offset < input.byteCount {
            // After a long entry, also read the next header, which says how much to read next.
            let count = max(
                Self.pieceBytes, compactor.neededByteCount + EntryHeader.encodedSize)
            let piece: [UInt8]
            do {
                piece = try disk.read(input.file, at: offset, count: min(count, limit - offset))
            } catch { throw .disk(error) }
            // A short read means that the file is truncated.
            guard piece.count >= compactor.neededByteCount else {
                throw .corrupt(file: input.file, offset: offset, defect: .unsealed)
            }
            let taken: Int = try compactor.take(piece.span)
            if checksDigest, compactor.needsInputDigest { hasher.update(piece.span, in: 0..<taken) }
            offset += taken
            guard try continues(&compactor) else { return false }
        }
        if checksDigest, compactor.needsInputDigest, hasher.finish().root(SHA256()) != input.digest
        {
            throw .corrupt(file: input.file, offset: 0, defect: .digest)
        }
        return true
    }
}
