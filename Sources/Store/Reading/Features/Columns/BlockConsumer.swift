import Bytes
import Columns
import PeerWire
import Records

/// Makes the rows of a slice from the matching rows of blocks.
protocol BlockConsumer {
    var hasRoom: Bool { get }

    /// Adds the first of `rows`, and more while there is room. Returns how many; after a defect none.
    mutating func add(_ rows: Span<Int32>, of block: ColumnBlock) throws(ByteDefect) -> Int
    func append(to bytes: inout [UInt8])
}

/// Reads the runs of a block's rows, some at a time.
struct RunBatch {
    private let base: UInt64
    private let starts: IntegerColumn
    private let durations: IntegerColumn
    private let finished: RowSet
    private let failed: RowSet
    /// Begins with the runs that were read last.
    private(set) var runs: [CountedRun]

    /// `size`: the most rows that are read at once.
    init(_ block: ColumnBlock, size: Int) throws(ByteDefect) {
        base = block.base
        starts = try block.numbers(.startedAt)
        durations = try block.numbers(.duration)
        finished = try block.rows(with: .finished)
        failed = try block.rows(with: .failed)
        runs = [CountedRun](
            repeating: CountedRun(sequenceNumber: 0, start: 0, duration: 0, isFailed: false),
            count: size)
    }

    mutating func read(_ rows: Span<Int32>) {
        Self.fill(&runs, rows, base: base, starts, durations, finished, failed)
    }

    private static func fill(
        _ runs: inout [CountedRun], _ rows: Span<Int32>, base: UInt64, _ starts: IntegerColumn,
        _ durations: IntegerColumn, _ finished: RowSet, _ failed: RowSet
    ) {
        var output: MutableSpan<CountedRun> = runs.mutableSpan
        let running: UInt64 = CountedRun.running
        for index in 0..<rows.count {
            let row = Int(rows[index])
            output[index] = CountedRun(
                sequenceNumber: base &+ UInt64(truncatingIfNeeded: row),
                start: IntegerColumn.microseconds(ofNumber: starts[row]),
                duration: finished.contains(row) ? durations[row] : running,
                isFailed: failed.contains(row))
        }
    }
}
