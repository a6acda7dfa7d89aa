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
    private let startColumn: IntegerColumn
    private let durationColumn: IntegerColumn
    private let finished: RowSet
    private let failed: RowSet
    private var starts: [UInt64]
    private var durations: [UInt64]
    /// Begins with the runs that were read last.
    private(set) var runs: [CountedRun]

    /// `size`: the most rows that are read at once.
    init(_ block: ColumnBlock, size: Int) throws(ByteDefect) {
        base = block.base
        startColumn = try block.numbers(.startedAt)
        durationColumn = try block.numbers(.duration)
        finished = try block.rows(with: .finished)
        failed = try block.rows(with: .failed)
        starts = [UInt64](repeating: 0, count: size)
        durations = starts
        runs = [CountedRun](
            repeating: CountedRun(sequenceNumber: 0, start: 0, duration: 0, isFailed: false),
            count: size)
    }

    mutating func read(_ rows: Span<Int32>) {
        startColumn.gather(rows, into: &starts)
        durationColumn.gather(rows, into: &durations)
        Self.fill(&runs, rows, base: base, starts, durations, finished, failed)
    }

    private static func fill(
        _ runs: inout [CountedRun], _ rows: Span<Int32>, base: UInt64, _ starts: [UInt64],
        _ durations: [UInt64], _ finished: RowSet, _ failed: RowSet
    ) {
        var output: MutableSpan<CountedRun> = runs.mutableSpan
        let running: UInt64 = CountedRun.running
        for index in 0..<rows.count {
            let row = Int(rows[index])
            output[index] = CountedRun(
                sequenceNumber: base &+ UInt64(truncatingIfNeeded: row),
                start: IntegerColumn.microseconds(ofNumber: starts[index]),
                duration: finished.contains(row) ? durations[index] : running,
                isFailed: failed.contains(row))
        }
    }
}
