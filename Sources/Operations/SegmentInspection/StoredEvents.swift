import Bytes
package import Records

/// One thing that an entry holds for events: a record, or what was left of one or of several.
struct StoredEvent {
    enum Content {
        case record(RecordView)
        case stub(RecordStub)
        case pruned(PrunedRun)
    }

    let sequence: Sequence
    /// Bytes in the entry.
    let byteCount: Int
    let content: Content
}

/// Walks the events of an entry that lies somewhere in a buffer.
struct StoredEvents {
    /// What comes next in the buffer; behind the last event the payload of the entry's kind.
    private(set) var offset: Int
    let end: Int
    private var ordinal = 0
    private let header: EntryHeader

    init(_ header: EntryHeader, at offset: Int) {
        self.header = header
        self.offset = offset + header.bodyRange.lowerBound
        end = offset + header.bodyRange.upperBound
    }

    /// The next one; nil behind the last. `bytes` are the buffer.
    mutating func next(_ bytes: Span<UInt8>) throws(EntryDefect) -> StoredEvent? {
        guard ordinal < header.recordCount else {
            let hasPayload: Bool = header.kind != .events && header.kind != .pruned
            guard hasPayload || offset == end else { throw .record(offset: offset) }
            return nil
        }
        let head = try StoredHead(decoding: bytes, at: offset, end: end)
        let sequence: Sequence = header.firstSequence.advanced(by: ordinal)
        let content: StoredEvent.Content
        guard header.kind != .pruned || head.resource == .pruned else {
            throw .record(offset: offset)
        }
        switch head.resource {
        case .auditEvent, .administration:
            let record = try RecordView(decoding: bytes, at: offset, end: end)
            guard record.revision <= .greatest else { throw .record(offset: offset) }
            content = .record(record)
        case .stub, .erased, .expired:
            content = .stub(try RecordStub(decoding: bytes, in: head.range))
        case .pruned:
            let run = try PrunedRun(decoding: bytes, in: head.range)
            guard run.sequences.lowerBound == sequence, run.count <= header.recordCount - ordinal
            else { throw .record(offset: offset) }
            content = .pruned(run)
        }
        defer {
            offset = head.range.upperBound
            ordinal += head.sequenceCount
        }
        return StoredEvent(sequence: sequence, byteCount: head.range.count, content: content)
    }
}

extension EntryHeader {
    /// Why the events of the entry, which lies at `offset`, cannot be read; nil when they can.
    package func eventDefect(at offset: Int, in bytes: Span<UInt8>) -> EntryDefect? {
        var events = StoredEvents(self, at: offset)
        do throws(EntryDefect) {
            while try events.next(bytes) != nil {}
            return nil
        } catch { return error }
    }
}
