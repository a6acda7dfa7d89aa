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
/// The output is made, compressed and turned into columns in memory, unless a similar one was. A segment that the
/// policy leaves alone can change too: the run archives the tail, and older segments are then compressed.
struct SegmentForecast<D: Disk> {
    let segment: SegmentDescriptor
    let place: Int
    let isArchived: Bool
    let rules: CompactionRules
    let storage: SettledStorage
    let tables: IndexTables
    let disk: D

    /// The tally has compressed sizes if the input is compressed, like that of a run.
    func run(
        _ compaction: SegmentCompaction<D>, samples: inout ForecastSamples
    ) throws(ReadFailure) -> (SegmentTally, DirectoryBytes) {
        var tally = isArchived ? try compaction.plan() : try compaction.planPrefix()
        let stored = isArchived ? try storedBytes(of: segment.file) : segment.byteCount
        let isCompressed = stored < segment.byteCount
        let getsCompressed = !isCompressed && place < storage.compressedCount
        if isCompressed { tally.inputBytes = stored }
        guard tally.changes || !isArchived || getsCompressed else {
            return (tally, DirectoryBytes())
        }
        // A missing column file of the archive is written with or without the run.
        let oldColumns = isArchived && tally.changes ? try storedBytes(of: segment.columns) : 0
        // Nothing shows how well a segment compresses before it has been compressed once.
        let isScalable: Bool = isArchived && !getsCompressed
        let traits: [Int] = [
            isCompressed ? 1 : 0, segment.byteCount, stored, oldColumns, tally.outputBytes,
            tally.kept, tally.stubs + tally.compacted + tally.erased, tally.expired + tally.pruned,
        ]
        let scaled: OutputSizes? =
            isScalable ? samples.sizes(traits: traits, outputBytes: tally.outputBytes) : nil
        var output: OutputSizes = scaled ?? OutputSizes()
        if scaled == nil {
            output = try measure(
                compaction, changes: tally.changes, compresses: isCompressed || getsCompressed,
                hasColumns: !isArchived || oldColumns > 0)
            if isScalable { samples.add(output, traits: traits, outputBytes: tally.outputBytes) }
        }
        let outputBytes = output.compressedBytes ?? tally.outputBytes
        if isCompressed { tally.outputBytes = outputBytes }
        var change = DirectoryBytes()
        change.segments =
            settled(outputBytes) - (isArchived ? DirectoryBytes.allocated(stored) : stored)
        change.derived = settled(output.columnBytes) - DirectoryBytes.allocated(oldColumns)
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
            derived: Int(share * Double(columns)) + indexChange(OutputSizes(), tally))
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
        _ compaction: SegmentCompaction<D>, changes: Bool, compresses: Bool, hasColumns: Bool
    ) throws(ReadFailure) -> OutputSizes {
        var compressed: CompressedSize? = compresses ? CompressedSize() : nil
        var rows: SegmentRows? = isArchived ? nil : SegmentRows(seed: tables.seed)
        var columns: ColumnSize?
        if let recipe = storage.columns, hasColumns {
            columns = ColumnSize(first: segment.firstSequence, tables: tables, recipe: recipe)
        }
        let made = try compaction.rehearse { piece, firstEntry throws(EntryDefect) in
            if changes { compressed?.append(piece) }
            var start = firstEntry
            while start < piece.count {
                let header = try EntryHeader(verifying: piece.span, at: start)
                try columns?.append(header, in: piece.span, at: start, disk: disk)
                try rows?.append(recordsOf: header, in: piece.span, at: start)
                start += header.byteCount
            }
        }
        // The run keeps an unchanged input, which may compress worse than its rewritten form.
        let pieceBytes = SegmentCompaction<D>.pieceBytes
        for offset in stride(from: 0, to: segment.byteCount, by: pieceBytes)
        where compresses && !changes {
            let count = min(pieceBytes, segment.byteCount - offset)
            do {
                compressed?.append(try disk.read(segment.file, at: offset, count: count))
            } catch { throw .disk(error) }
        }
        return OutputSizes(
            compressedBytes: compressed?.storedByteCount, columnBytes: columns?.finish() ?? 0,
            placesBytes: made.places.encoded.count, treeNodes: made.treeNodes,
            tableBytes: rows?.tableByteCount(
                sequences: segment.firstSequence..<segment.nextSequence, format: .short))
    }

    private func placesChange(_ output: OutputSizes, _ tally: SegmentTally) throws(ReadFailure)
        -> Int
    {
        guard isArchived else { return settled(output.placesBytes) }
        guard tally.expired + tally.pruned > 0 else { return 0 }
        return settled(output.placesBytes)
            - DirectoryBytes.allocated(try storedBytes(of: segment.places))
    }

    /// A compacted revision keeps its row. Other removed ones take their share of the table with them.
    private func indexChange(_ output: OutputSizes, _ tally: SegmentTally) -> Int {
        if let tableBytes = output.tableBytes { return settled(tableBytes) }
        guard
            let table = tables.tables.first(where: { $0.sequences.contains(segment.firstSequence) })
        else { return 0 }
        let sequences = Int(
            clamping: table.sequences.upperBound.value - table.sequences.lowerBound.value)
        let revisions = min(table.rowCount, sequences)
        return -min(tally.expired + tally.erased, revisions) * table.byteCount / max(revisions, 1)
    }

    /// The tree loses the leaves that a pruned run folds into subtrees.
    private func treeChange(_ output: OutputSizes, _ tally: SegmentTally) -> Int {
        let folded =
            Int(segment.nextSequence.value - segment.firstSequence.value) - output.treeNodes
        return -min(folded, tally.expired + tally.pruned) * Digest.byteCount
    }
}
