package import Bytes
package import Crypto

/// Iterates over the records of a log entry, including the stubs of removed records.
package struct StoredRecords {
    package enum Stored {
        case record(RecordView)
        case stub(RecordStub)
        case pruned(PrunedRun)

        package var isLateStart: Bool {
            switch self {
            case .record(let record): record.isLateStart
            case .stub(let stub): stub.isLateStart
            case .pruned: false
            }
        }

        /// Whether this is an audit event with the content digest `digest`, or its compacted stub.
        package func hasContent(_ digest: Digest, in bytes: Span<UInt8>, _ hash: SHA256) -> Bool {
            switch self {
            case .record(let record) where record.resource == .auditEvent:
                var digests = RecordDigests(hash: hash)
                return digests.digest(of: record, in: bytes) == digest
            case .stub(.compacted(let leafEntry, let content, _, _, _, _)):
                return content.matches(digest, leafEntry: leafEntry, hash)
            case .record, .stub(.erased), .stub(.expired), .pruned: return false
            }
        }
    }

    private var offset: Int
    private let end: Int
    private var left: Int
    /// The number of sequences covered by the item that `next` returned last.
    private var lastCount: Int = 0
    /// The sequence and time of the item that `next` returned last. For a `PrunedRun` of expired
    /// events, they are the first event's sequence and a lower bound on the recording times.
    package private(set) var sequence: Sequence
    package private(set) var recordedAt: Timestamp

    /// Starts at the first record of the entry at byte offset `start`.
    package init(_ header: EntryHeader, at start: Int) {
        offset = start + header.bodyRange.lowerBound
        end = start + header.bodyRange.upperBound
        left = header.recordCount
        sequence = header.firstSequence
        recordedAt = header.timestamp
    }

    /// Returns the next record or stub; nil after the last. `bytes` must contain the entry.
    package mutating func next(_ bytes: Span<UInt8>) throws(EntryDefect) -> Stored? {
        guard left > 0 else { return nil }
        sequence = sequence.advanced(by: lastCount)
        recordedAt = recordedAt.advanced(byMicroseconds: lastCount)
        let head = try StoredHead(decoding: bytes, at: offset, end: end)
        lastCount = head.sequenceCount
        defer {
            offset = head.range.upperBound
            left -= head.sequenceCount
        }
        switch head.resource {
        case .auditEvent, .administration:
            return .record(
                try RecordView(decoding: bytes, at: offset, end: head.range.upperBound))
        case .stub, .erased, .expired:
            return .stub(try RecordStub(decoding: bytes, in: head.range))
        case .pruned:
            let run = try PrunedRun(decoding: bytes, in: head.range)
            guard run.sequences.lowerBound == sequence, run.count <= left else {
                throw .record(offset: offset)
            }
            return .pruned(run)
        }
    }
}
