package import Bytes
package import Records

// Invariant: whatever record a segment holds whole, the summary of the segment may match every
// filter that accepts it.

/// What a replay must know of a segment to pass it by. Node-local, rebuilt from the segment.
package struct SegmentSummary: Equatable, Sendable {
    private static let format: UInt32 = 1
    /// Of a segment with expired events: what is known of them follows the sets.
    private static let expiryFormat: UInt32 = 2

    /// The least and the greatest of some times; no times at all at the beginning.
    package struct Times: Equatable, Sendable {
        package private(set) var least = Timestamp(microseconds: .max)
        package private(set) var greatest = Timestamp(microseconds: .min)

        package init() {}

        mutating func insert(_ time: Timestamp) {
            least = min(least, time)
            greatest = max(greatest, time)
        }

        /// nil if some may be and some may not.
        fileprivate func areWithin(_ range: ClosedRange<Timestamp>) -> Bool? {
            if greatest < range.lowerBound || range.upperBound < least { return false }
            return range.contains(least) && range.contains(greatest) ? true : nil
        }

        fileprivate func append(to output: inout [UInt8]) {
            output.append(littleEndian: least.microseconds)
            output.append(littleEndian: greatest.microseconds)
        }

        fileprivate init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
            least = Timestamp(microseconds: try cursor.integer(bytes))
            greatest = Timestamp(microseconds: try cursor.integer(bytes))
        }
    }

    /// When events were recorded, removed ones too.
    package private(set) var recordedAt = Times()
    /// Of audit events alone, as everything below.
    package private(set) var startedAt = Times()
    /// Of those with a stop_time.
    package private(set) var stoppedAt = Times()
    package private(set) var auditEventCount: UInt64 = 0
    package private(set) var administrationCount: UInt64 = 0
    package private(set) var compactedCount: UInt64 = 0
    package private(set) var erasedCount: UInt64 = 0
    /// Expired stubs, and the events of pruned runs.
    package private(set) var expiredCount: UInt64 = 0
    /// The sequence after the last of them, and when that was recorded.
    package private(set) var expiredBefore: Sequence = .zero
    package private(set) var lastExpiredAt: Timestamp = .absent
    private var scriptNames = ValueSet()
    private var hostNames = ValueSet()
    private var fileNames = ValueSet()
    private var writers = ValueSet()

    package init() {}

    // MARK: Taking records

    package mutating func insert(
        _ record: RecordView, in bytes: Span<UInt8>, recordedAt time: Timestamp
    ) {
        recordedAt.insert(time)
        writers.insert(bytes, record.writtenBy)
        guard record.resource == .auditEvent else {
            administrationCount += 1
            return
        }
        auditEventCount += 1
        startedAt.insert(record.startedAt)
        if record.stoppedAt != .absent { stoppedAt.insert(record.stoppedAt) }
        scriptNames.insert(bytes, record.scriptName)
        hostNames.insert(bytes, record.hostName)
        fileNames.insert(bytes, record.fileName)
    }

    package mutating func insert(_ stub: RecordStub) {
        recordedAt.insert(stub.recordedAt)
        switch stub {
        case .compacted: compactedCount += 1
        case .erased: erasedCount += 1
        case .expired:
            insert(expired: stub.sequence..<stub.sequence.advanced(by: 1), through: stub.recordedAt)
        }
    }

    /// Records come in the order of their sequences.
    private mutating func insert(expired sequences: Range<Sequence>, through time: Timestamp) {
        recordedAt.insert(time)
        expiredCount += sequences.upperBound.value - sequences.lowerBound.value
        (expiredBefore, lastExpiredAt) = (sequences.upperBound, time)
    }

    package mutating func insert(
        _ stored: StoredRecords.Stored, in bytes: Span<UInt8>, recordedAt time: Timestamp
    ) {
        switch stored {
        case .record(let record): insert(record, in: bytes, recordedAt: time)
        case .stub(let stub): insert(stub)
        case .pruned(let run):
            recordedAt.insert(time)
            insert(expired: run.sequences, through: run.lastRecordedAt)
        }
    }

    /// Makes the sets as small as what they hold allows. Nothing may be inserted after it.
    package mutating func finish() {
        scriptNames.fold()
        hostNames.fold()
        fileNames.fold()
        writers.fold()
    }

    /// What stands for the segment once `count` of its audit events are stubs: the times and values
    /// of those that went stay in it, which costs a read at worst. nil when it has fewer.
    package func compacting(_ count: Int) -> SegmentSummary? {
        let count = UInt64(count)
        guard count <= auditEventCount else { return nil }
        var next = self
        next.auditEventCount -= count
        next.compactedCount += count
        return next
    }

    // MARK: Asking

    /// False when surely no record of the segment is accepted by `filter`.
    package func mayMatch(_ filter: EventFilter) -> Bool {
        switch filter.resources {
        case .auditEvents: mayMatchAuditEvent(filter)
        case .administration: administrationCount > 0
        case .all, .allAdministration: administrationCount > 0 || mayMatchAuditEvent(filter)
        }
    }

    /// False when surely nothing of the segment was recorded when `filter` wants it, whatever became of
    /// the events since.
    package func mayBeRecorded(for filter: EventFilter) -> Bool {
        (filter.recordedSince.map { $0 <= recordedAt.greatest } ?? true)
            && (filter.recordedUntil.map { recordedAt.least < $0 } ?? true)
    }

    /// False when surely no record came with the token of this id.
    package func mayBeWritten(by writer: [UInt8]) -> Bool { writers.mayContain(writer) }

    private func mayMatchAuditEvent(_ filter: EventFilter) -> Bool {
        auditEventCount > 0 && filter.expression.result(given: result(of:)) != false
    }

    /// What the term is for every audit event of the segment; nil if that is unknown or differs.
    private func result(of term: QueryTerm) -> Bool? {
        switch term {
        case .exact(let attribute, let value):
            guard let values = values(of: attribute) else { return nil }
            return values.mayContain(value) ? values.result { $0 == value } : false
        case .pattern(let attribute, let pattern):
            return values(of: attribute)?.result { pattern.matches($0.span) }
        case .text(let search): return mayMatch(search) ? nil : false
        case .started(let range): return startedAt.areWithin(range)
        case .recorded(let range): return recordedAt.areWithin(range)
        case .duration: return stoppedAt.least <= stoppedAt.greatest ? nil : false
        case .writtenBy(let id): return mayBeWritten(by: Array(id.description.utf8)) ? nil : false
        // A run with an unreadable stop_time has finished too.
        case .word, .member, .outcome, .finished, .alertsSuppressed: return nil
        }
    }

    private func values(of attribute: AttributeValue.Attribute) -> ValueSet? {
        switch attribute {
        case .scriptName: scriptNames
        case .hostName: hostNames
        case .fileName: fileNames
        case .uniqueID, .application, .updatedIn: nil
        }
    }

    /// Of the attributes that a search names, those whose values are known decide; others may hold
    /// anything.
    private func mayMatch(_ search: TextCondition) -> Bool {
        let known: TextCondition.Attributes = [.scriptName, .hostName, .fileName]
        guard search.attributes.isSubset(of: known) else { return true }
        return search.attributes.contains(.scriptName) && scriptNames.mayHold(search)
            || search.attributes.contains(.hostName) && hostNames.mayHold(search)
            || search.attributes.contains(.fileName) && fileNames.mayHold(search)
    }

    // MARK: Bytes

    /// Appends the encoded form, which ends with its checksum.
    package func append(to output: inout [UInt8]) {
        let start = output.count
        output.append(littleEndian: expiredCount > 0 ? Self.expiryFormat : Self.format)
        output.append(littleEndian: UInt32(0))
        for times in [recordedAt, startedAt, stoppedAt] { times.append(to: &output) }
        for count in [auditEventCount, administrationCount, compactedCount, erasedCount] {
            output.append(littleEndian: count)
        }
        for set in [scriptNames, hostNames, fileNames, writers] { set.append(to: &output) }
        if expiredCount > 0 {
            output.append(littleEndian: expiredCount)
            output.append(littleEndian: expiredBefore.value)
            output.append(littleEndian: lastExpiredAt.microseconds)
        }
        output.put(littleEndian: UInt32(output.count + 4 - start), at: start + 4)
        let checksum = CRC32C.checksum(output.span.extracting(start..<output.count))
        output.append(littleEndian: checksum)
    }

    package var encoded: [UInt8] {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return bytes
    }

    /// Reads exactly what `encoded` makes; nil for anything else.
    package init?(_ bytes: [UInt8]) {
        var cursor = ByteCursor(0..<bytes.count)
        do {
            self = try SegmentSummary(&cursor, bytes.span)
            try cursor.finish()
        } catch { return nil }
    }

    /// Reads a summary and goes behind it.
    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let start = cursor.offset
        let format = try cursor.integer(bytes, as: UInt32.self)
        let byteCount = Int(try cursor.integer(bytes, as: UInt32.self))
        guard format == Self.format || format == Self.expiryFormat, byteCount >= 12 else {
            throw ByteDefect(offset: start)
        }
        let rest = try cursor.take(byteCount - 8)
        let end = rest.upperBound - 4
        guard
            bytes.littleEndian(UInt32.self, at: end)
                == CRC32C.checksum(bytes.extracting(start..<end))
        else { throw ByteDefect(offset: end) }
        var fields = ByteCursor(rest.lowerBound..<end)
        recordedAt = try Times(&fields, bytes)
        startedAt = try Times(&fields, bytes)
        stoppedAt = try Times(&fields, bytes)
        auditEventCount = try fields.counter(bytes)
        administrationCount = try fields.counter(bytes)
        compactedCount = try fields.counter(bytes)
        erasedCount = try fields.counter(bytes)
        scriptNames = try ValueSet(&fields, bytes)
        hostNames = try ValueSet(&fields, bytes)
        fileNames = try ValueSet(&fields, bytes)
        writers = try ValueSet(&fields, bytes)
        if format == Self.expiryFormat {
            expiredCount = try fields.counter(bytes)
            expiredBefore = Sequence(try fields.counter(bytes))
            lastExpiredAt = Timestamp(microseconds: try fields.integer(bytes))
            guard expiredCount > 0 else { throw ByteDefect(offset: start) }
        }
        try fields.finish()
    }
}
