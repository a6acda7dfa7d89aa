import BugZoo
import Bytes
import ClusterClient
import PeerWire
import Records

/// How far one sink has got on this gateway, and the rows that were read for it.
struct SinkCursor: Sendable {
    /// Every selected event before it was delivered or is listed as skipped.
    private(set) var position: Sequence
    /// After what was read.
    private(set) var next: Sequence
    /// Where the log ended when a node last said so.
    private(set) var known: Sequence
    /// The skipped range that the rows are from; nil if they follow `position`.
    private(set) var resend: SkippedRange?
    /// The newest erasure that was known when the rows were requested.
    private(set) var erasedThrough: LogIndex = .zero
    /// The read that is under way.
    var question: ExchangeID?
    /// Whether the last read reached the end of the log and selected nothing.
    private(set) var isIdle: Bool = false
    private var rows: [UInt8] = []
    /// After the rows that are done with.
    private var offset: Int = 0
    /// Where the first restart row begins in `rows`. The cursor never passes it.
    private var restartOffset: Int?

    /// Some of the rows, for one request.
    struct Batch: Sendable {
        /// From the first row's sequence through the last one's.
        let sequences: Range<Sequence>
        let count: Int
        /// Where they end in the cursor's rows.
        fileprivate let end: Int
    }

    init(position: Sequence) {
        self.position = position
        next = position
        known = position
    }

    var hasRows: Bool { offset < rows.count }

    /// Forgets the rows that were not delivered and the read under way, so that they are read again.
    mutating func discardRows() {
        (rows, offset, question, isIdle) = ([], 0, nil, false)
        restartOffset = nil
        if PlantedBug.droppedRowsNotReread.isPlanted, resend == nil, next > position { return }
        next = resend?.sequences.lowerBound ?? position
    }

    /// Turns to a skipped range, or with nil back to new events.
    mutating func turn(to range: SkippedRange?) {
        guard range != resend else { return }
        resend = range
        discardRows()
    }

    mutating func beginRead(_ exchange: ExchangeID, erasedThrough: LogIndex) {
        question = exchange
        self.erasedThrough = erasedThrough
    }

    /// `copyStart` is nil unless the sink gets removals.
    mutating func take(_ slice: Slice, copyStart: CopyStart? = nil) {
        // An administrator who resumed beyond a restart row has declined it, so it is not resent.
        let start = resend == nil ? copyStart : copyStart.map { _ in CopyStart.sequence(.greatest) }
        (rows, offset) = (start?.droppingEarlierRestarts(from: slice.rows) ?? slice.rows, 0)
        restartOffset = start == nil ? nil : CopyStart.restarts(in: rows).first?.lowerBound
        next = min(slice.head.next, resend?.sequences.upperBound ?? .greatest)
        known = max(known, slice.head.end)
        isIdle = rows.isEmpty && resend == nil && next >= known
        if rows.isEmpty || PlantedBug.positionBeforeResponse.isPlanted, resend == nil {
            position = next
        }
    }

    /// Whether the next row tells the receiver to start again.
    var isAtRestart: Bool { restartOffset == offset }

    /// The next rows, `limit` at most. A restart row goes alone.
    func batch(limit: Int) -> (batch: Batch, rows: [UInt8]) {
        let bytes: Span<UInt8> = rows.span
        let firstEnd: Int = bytes.lineFeed(from: offset, end: bytes.count)
        var (count, start, end): (Int, Int, Int) = (1, offset, firstEnd + 1)
        while count < limit, end < restartOffset ?? bytes.count {
            start = end
            end = bytes.lineFeed(from: end, end: bytes.count) + 1
            count += 1
        }
        let first = Sequence(RowSequence(bytes.extracting(offset..<firstEnd)).value)
        let last = Sequence(RowSequence(bytes.extracting(start..<end - 1)).value)
        let batch = Batch(sequences: first..<last.advanced(by: 1), count: count, end: end)
        return (batch, Array(rows[offset..<end]))
    }

    /// The first sequence that is still to be looked at once the batch is done with.
    func sequence(after batch: Batch) -> Sequence {
        batch.end < rows.count ? batch.sequences.upperBound : next
    }

    /// A batch of new events was delivered or is listed as skipped.
    mutating func pass(_ batch: Batch) {
        position = sequence(after: batch)
        offset = batch.end
        if !hasRows { (rows, offset) = ([], 0) }
    }
}
