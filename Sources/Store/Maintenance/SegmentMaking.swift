import BugZoo
import Bytes
import Columns
package import Compaction
import Crypto
package import Records
import RevisionTables
package import SegmentLog
import Transparency

/// One segment that a compaction reads, and the segment in front of it.
package struct CompactionInput: Equatable, Sendable {
    package let segment: SegmentDescriptor
    /// nil in front of the first.
    package let before: SegmentDescriptor?
    /// The segments behind it that go into the same output.
    var merged: [SegmentDescriptor] = []

    var last: SegmentDescriptor { merged.last ?? segment }
    var sequences: Range<Sequence> { segment.firstSequence..<last.nextSequence }

    package init(_ segment: SegmentDescriptor, after before: SegmentDescriptor?) {
        self.segment = segment
        self.before = before
    }
}

/// A compaction's output for one input. It has the input's descriptor if nothing changed.
package struct MadeSegment: Equatable, Sendable {
    package let descriptor: SegmentDescriptor
    package let tally: SegmentTally
    /// nil if it has no stubs.
    package let removals: RemovalRange?
    package let readers: RemovedRanges
    /// More than 1 if it was merged.
    package let inputCount: Int
}

/// The making of one output, and of what stands beside it. Depends on no other output, so several
/// may run at once, each on a thread and a disk of its own.
///
/// One pass verifies the input and writes the output, with the summary and the columns. A scan before
/// it looks for the first change. It reads a compressed input to the end, because that format needs the
/// output's length in advance.
///
/// A node that is the only voter then drops the output from the page cache, reads it, and compares its
/// digest, because no peer could repair it. After a mismatch it keeps the input, and tries again.
///
/// A majority that compacted the same edit would outvote the last true copy. So a node checks its
/// inputs against the manifest, and its outputs against its tree, which doubles or triples the hashing.
/// After a mismatch it records the edit and repairs the input. It also refuses fetched segments that
/// contradict its tree, raises the alarm, and stays behind. Leaves are not compared under rules before
/// 3, or while the tree is damaged or being rebuilt.
package struct SegmentMaking: Sendable {
    let input: CompactionInput
    let rules: CompactionRules
    let superseded: SupersededBits
    /// A file that nobody needs any more, and no other making has.
    let recycled: String?
    /// The root of the node's tree, whose files do not change meanwhile.
    let tree: TreeRoot
    let manifest: Manifest
    /// nil if the output gets no column file. The tables are the manifest's.
    let columns: (tables: IndexTables, recipe: ColumnRecipe)?
    /// Whether the output is read from the disk again, and compared with its digest.
    let readsBack: Bool

    /// Makes the output, its places and its columns, durable on return. Memory is that of
    /// `SegmentCompaction`, and that of one block of columns.
    package func run(on disk: some Disk) throws(ReadFailure) -> MadeSegment {
        var indexer = OutputIndexer(self, on: disk)
        do { return try run(&indexer, on: disk) } catch {
            try indexer.cancel()
            throw error
        }
    }

    private func run<D>(_ indexer: inout OutputIndexer<D>, on disk: D) throws(ReadFailure)
        -> MadeSegment
    {
        let compaction = SegmentCompaction(
            disk: disk, input: input.segment, merging: input.merged, after: input.before,
            rules: rules, superseded: superseded, recycling: recycled)
        let output = try output(of: compaction, &indexer, on: disk)
        let made = MadeSegment(
            descriptor: output.descriptor, tally: output.tally,
            removals: output.removals.hasStubs ? output.removals.range : nil,
            readers: output.readers, inputCount: 1 + input.merged.count)
        guard let written = output.written else { return made }
        let known = KnownLeaves(root: tree, disk: disk)
        if try known.contradicts(output.leaves, as: input.sequences) {
            throw .corrupt(file: input.segment.file, offset: 0, defect: .otherEntries)
        }
        let miswritten = ReadFailure.corrupt(
            file: output.descriptor.file, offset: 0, defect: .miswritten)
        let places: SegmentPlaces
        if let summary = try carriedSummary(output.tally, on: disk) ?? indexer.finishSummary() {
            places = SegmentPlaces(
                digests: written.digests, catalogue: written.catalogue, summary: summary.encoded)
        } else {
            do { places = try output.descriptor.described(after: input.before, on: disk) } catch {
                throw error.isDamage(of: output.descriptor.file) ? miswritten : error
            }
        }
        var stored: Digest? = output.descriptor.digest
        do {
            try disk.createAnew(output.descriptor.places)
            try disk.writeUnsynced([places.encoded], to: output.descriptor.places, at: 0)
            if PlantedBug.outputsNotSynced.isPlanted { return made }
            try disk.sync([output.descriptor.file, output.descriptor.places])
            if readsBack { stored = try disk.readBack(output.descriptor.file) }
        } catch { throw .disk(error) }
        guard stored == output.descriptor.digest else { throw miswritten }
        try indexer.finishColumns(of: output.descriptor)
        return made
    }

    private func output<D>(
        of compaction: SegmentCompaction<D>, _ indexer: inout OutputIndexer<D>, on disk: D
    ) throws(ReadFailure) -> SegmentCompaction<D>.Output {
        do {
            return try compaction.run { bytes, offset throws(ReadFailure) in
                try indexer.take(bytes, at: offset)
            }
        } catch {
            guard rules.policy == .dropDamaged, error.isDamage(of: input.segment.file) else {
                throw error
            }
            return try SegmentSalvage(input: input, manifest: manifest, tree: tree, disk: disk)
                .run(compaction, isWritten: true)
        }
    }

    /// The input's, with other counts: it may match more than it has to, which costs a read at
    /// worst. nil where something was erased or expired, of which no trace may stay, or the input has none.
    private func carriedSummary(
        _ tally: SegmentTally, on disk: some Disk
    ) throws(ReadFailure) -> SegmentSummary? {
        guard tally.erased == 0, tally.redacted == 0, tally.pruned == 0, rules.policy != .expire
        else { return nil }
        let places: SegmentPlaces?
        do {
            places = try SegmentPlaces.load(
                input.segment, after: input.before, from: disk, SHA256())
        } catch { throw .disk(error) }
        return places.flatMap { SegmentSummary($0.summary) }?.compacting(tally.compacted)
    }
}
