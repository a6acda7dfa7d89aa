import Bytes

/// Walks the records of an entry, and the stubs that stand where records were.
package struct StoredRecords {
    package enum Stored {
        case record(RecordView)
        case stub(RecordStub)
    }

    private var offset: Int
    private let end: Int
    private var left: Int
    private var isFirst: Bool
    /// Of the one that `next` gave last.
    package private(set) var sequence: Sequence
    package private(set) var recordedAt: Timestamp

    /// Begins at the first record of the entry that stands at `start` of some bytes.
    package init(_ header: EntryHeader, at start: Int) {
        offset = start + header.bodyRange.lowerBound
        end = start + header.bodyRange.upperBound
        left = header.recordCount
        sequence = header.firstSequence
        recordedAt = header.timestamp
        isFirst = true
    }

    /// The next one; nil behind the last. `bytes` are those that the entry stands in.
    package mutating func next(_ bytes: Span<UInt8>) throws(EntryDefect) -> Stored? {
        guard left > 0 else { return nil }
        if !isFirst {
            sequence = sequence.advanced(by: 1)
            recordedAt = recordedAt.advanced(byMicroseconds: 1)
        }
        isFirst = false
        let head = try StoredHead(decoding: bytes, at: offset, end: end)
        defer {
            offset = head.range.upperBound
            left -= 1
        }
        switch head.resource {
        case .auditEvent, .administration:
            return .record(
                try RecordView(decoding: bytes, at: offset, end: head.range.upperBound))
        case .stub, .erased: return .stub(try RecordStub(decoding: bytes, in: head.range))
        }
    }
}
