import Bytes
package import Columns
import Compaction
import Records
import RevisionTables
import SegmentLog

/// How a node stores its archive once a run is over.
package struct SettledStorage: Equatable, Sendable {
    /// So many segments are compressed, from the oldest on.
    package var compressedCount: Int = 0
    /// nil if segments get no column files.
    package var columns: ColumnRecipe?

    package init() {}
}

/// Finds how a run would change the disk space of one segment and of the files derived from it.
///
/// The output is made, compressed and turned into columns in memory, piece by piece. A segment that the
/// policy leaves alone can change too: the run archives the tail, and older segments are then compressed.
struct SegmentForecast<D: Disk> {
    /// The sizes of an output and of the files beside it.
    private struct Output {
        var compressed: CompressedSize?
        var columns: ColumnSize?
        var rows: SegmentRows?
        var placesBytes: Int = 0
        var treeNodes: Int = 0
    }

    let segment: SegmentDescriptor
    let place: Int
    let isArchived: Bool
    let rules: CompactionRules
    let storage: SettledStorage
    let tables: IndexTables
    let disk: D

    /// The tally has compressed sizes if the input is compressed, like that of a run.
    func run(_ compaction: SegmentCompaction<D>) throws(ReadFailure) -> (
        SegmentTally, DirectoryBytes
    ) {
        var tally = isArchived ? try compaction.plan() : try compaction.planPrefix()
        let stored = isArchived ? try storedBytes(of: segment.file) : segment.byteCount
        let isCompressed = stored < segment.byteCount
        let getsCompressed = !isCompressed && place < storage.compressedCount
        if isCompressed { tally.inputBytes = stored }
        guard tally.changes || !isArchived || getsCompressed else {
            return (tally, DirectoryBytes())
        }
        var output = Output()
        if isCompressed || getsCompressed { output.compressed = CompressedSize() }
        if !isArchived { output.rows = SegmentRows(seed: tables.seed) }
        // A missing column file of the archive is written with or without the run.
        let oldColumns = isArchived && tally.changes ? try storedBytes(of: segment.columns) : 0
        if let recipe = storage.columns, !isArchived || oldColumns > 0 {
            output.columns = ColumnSize(
                first: segment.firstSequence, tables: tables, recipe: recipe)
        }
        try measure(compaction, changes: tally.changes, into: &output)
        let outputBytes = output.compressed?.storedByteCount ?? tally.outputBytes
        if isCompressed { tally.outputBytes = outputBytes }
        var change = DirectoryBytes()
        change.segments =
            settled(outputBytes) - (isArchived ? DirectoryBytes.allocated(stored) : stored)
        change.derived =
            settled(output.columns?.finish() ?? 0) - DirectoryBytes.allocated(oldColumns)
        change.derived += try placesChange(output, tally) + indexChange(output, tally)
        change.derived += treeChange(output, tally)
        return (tally, change)
    }

    /// The change by `drop-damaged`, which is taken to compress as well as its input.
    func salvaged(_ tally: SegmentTally) throws(ReadFailure) -> DirectoryBytes {
        let share = Double(tally.outputBytes - tally.inputBytes) / Double(max(tally.inputBytes, 1))
        let (stored, columns) = (
            try storedBytes(of: segment.file), try storedBytes(of: segment.columns)
        )
        return DirectoryBytes(
            segments: Int(share * Double(stored)),
            derived: Int(share * Double(columns)) + indexChange(Output(), tally))
    }

    private func storedBytes(of file: String) throws(ReadFailure) -> Int {
        do { return try disk.storedByteCount(of: file) ?? 0 } catch { throw .disk(error) }
    }

    /// An expiry merges old outputs, so they share their blocks.
    private func settled(_ byteCount: Int) -> Int {
        let isMerged =
            rules.policy == .expire && place > 0 && segment.seal.timestamp < rules.timeBound
        return isMerged ? byteCount : DirectoryBytes.allocated(byteCount)
    }

    private func measure(
        _ compaction: SegmentCompaction<D>, changes: Bool, into output: inout Output
    ) throws(ReadFailure) {
        let made = try compaction.rehearse { piece, firstEntry throws(EntryDefect) in
            if changes { output.compressed?.append(piece) }
            var start = firstEntry
            while start < piece.count {
                let header = try EntryHeader(verifying: piece.span, at: start)
                try output.columns?.append(header, in: piece.span, at: start, disk: disk)
                try output.rows?.append(recordsOf: header, in: piece.span, at: start)
                start += header.byteCount
            }
        }
        (output.placesBytes, output.treeNodes) = (made.places.encoded.count, made.treeNodes)
        guard !changes, output.compressed != nil else { return }
        // The run keeps such an input, which may compress worse than its rewritten form.
        let pieceBytes = SegmentCompaction<D>.pieceBytes
        for offset in stride(from: 0, to: segment.byteCount, by: pieceBytes) {
            let count = min(pieceBytes, segment.byteCount - offset)
            do {
                output.compressed?.append(try disk.read(segment.file, at: offset, count: count))
            } catch { throw .disk(error) }
        }
    }

    private func placesChange(_ output: Output, _ tally: SegmentTally) throws(ReadFailure) -> Int {
        guard isArchived else { return settled(output.placesBytes) }
        guard tally.expired + tally.pruned > 0 else { return 0 }
        return settled(output.placesBytes)
            - DirectoryBytes.allocated(try storedBytes(of: segment.places))
    }

    /// A compacted revision keeps its row. Other removed ones take their share of the table with them.
    private func indexChange(_ output: Output, _ tally: SegmentTally) -> Int {
        if let rows = output.rows {
            return settled(
                rows.tableByteCount(
                    sequences: segment.firstSequence..<segment.nextSequence,
                    format: .short))
        }
        guard
            let table = tables.tables.first(where: { $0.sequences.contains(segment.firstSequence) })
        else { return 0 }
        let sequences = Int(
            clamping: table.sequences.upperBound.value - table.sequences.lowerBound.value)
        let revisions = min(table.rowCount, sequences)
        return -min(tally.expired + tally.erased, revisions) * table.byteCount / max(revisions, 1)
    }

    /// The tree loses the leaves that a pruned run folds into subtrees.
    private func treeChange(_ output: Output, _ tally: SegmentTally) -> Int {
        let folded =
            Int(segment.nextSequence.value - segment.firstSequence.value) - output.treeNodes
        return -min(folded, tally.expired + tally.pruned) * Digest.byteCount
    }
}
