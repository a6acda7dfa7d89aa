import Bytes

/// Which events a reader wants; everything given must hold.
package struct EventFilter: Equatable, Sendable {
    package enum Resources: UInt8, Sendable {
        case auditEvents = 0
        case administration = 1
        case all = 2
        /// All administrative events, and the audit events that meet the conditions. Only for
        /// nodes of `PeerVersion.v6`.
        case allAdministration = 3
    }

    package var resources: Resources = .auditEvents
    package var uniqueID: [UInt8]?
    package var scriptName: [UInt8]?
    package var hostName: [UInt8]?
    package var fileName: [UInt8]?
    /// Started at or after this time.
    package var since: Timestamp?
    /// Started before this time.
    package var untilTime: Timestamp?
    /// What is known of an event's end.
    package var state = State.any
    /// A text that some attribute has.
    package var search: TextCondition?
    /// Of each unique_id the newest revision below this sequence alone, and no erased ones. Who
    /// filters by it holds what it found against the index of revisions.
    package var newestBefore: Sequence?
    /// Further values that attributes have, or have not.
    package var values: [AttributeValue] = []
    /// Recorded at or after this time. It holds for what was erased or compacted too.
    package var recordedSince: Timestamp?
    /// Recorded before this time.
    package var recordedUntil: Timestamp?
    /// Microseconds that events lasted longer than, and shorter than. Running ones have no duration.
    package var longerThan: UInt64?
    package var shorterThan: UInt64?
    /// Whose events the reader sees at all.
    package var reach = EventReach.all

    package enum State: UInt8, Sendable {
        case any = 0
        /// Without a stop_time.
        case running = 1
        case finished = 2
        /// Running and finished: nothing is.
        case neither = 3
    }

    package init() {}

    /// The version of the protocol that has words for it.
    package var spoken: PeerVersion {
        let isPlain =
            values.isEmpty && recordedSince == nil && recordedUntil == nil && longerThan == nil
            && shorterThan == nil
        return isPlain ? .v3 : .v5
    }

    /// Whether something that was recorded at this time is wanted, as far as that tells.
    package func accepts(recordedAt time: Timestamp) -> Bool {
        (recordedSince.map { $0 <= time } ?? true) && (recordedUntil.map { time < $0 } ?? true)
    }

    /// Whether administrative events are wanted at any time, so that no part of the log can be
    /// skipped for its times alone.
    package var wantsAllAdministration: Bool { resources == .allAdministration }

    /// Whether `record` (in `bytes`) is wanted, whenever it was recorded.
    package func accepts(_ record: RecordView, in bytes: Span<UInt8>) -> Bool {
        switch resources {
        case .auditEvents: guard record.resource == .auditEvent else { return false }
        case .administration: guard record.resource == .administration else { return false }
        case .allAdministration where record.resource == .administration:
            return reach.accepts(record, in: bytes)
        case .all, .allAdministration: break
        }
        return reach.accepts(record, in: bytes)
            && Self.matches(uniqueID, record.uniqueID, bytes)
            && Self.matches(scriptName, record.scriptName, bytes)
            && Self.matches(hostName, record.hostName, bytes)
            && Self.matches(fileName, record.fileName, bytes)
            && (since.map { $0 <= record.startedAt } ?? true)
            && (untilTime.map { record.startedAt < $0 } ?? true)
            && accepts(state: record) && acceptsDuration(of: record)
            && values.allSatisfy { $0.accepts(record, in: bytes) }
            && (search.map { $0.accepts(record, in: bytes) } ?? true)
    }

    private func accepts(state record: RecordView) -> Bool {
        switch state {
        case .any: true
        case .running: record.stopTime == nil
        case .finished: record.stopTime != nil
        case .neither: false
        }
    }

    private func acceptsDuration(of record: RecordView) -> Bool {
        guard longerThan != nil || shorterThan != nil else { return true }
        guard record.stoppedAt != .absent else { return false }
        let (start, stop) = (record.startedAt.microseconds, record.stoppedAt.microseconds)
        let duration = UInt64(clamping: stop.subtractingReportingOverflow(start).partialValue)
        return (longerThan.map { duration > $0 } ?? true)
            && (shorterThan.map { duration < $0 } ?? true)
    }

    /// Whether an erased event is wanted, of which nothing is known but its place. `isNamed`: it was
    /// looked for by its unique_id.
    package func acceptsErased(isNamed: Bool) -> Bool {
        reach.acceptsErased && resources != .administration && newestBefore == nil
            && state == .any && search == nil && (uniqueID == nil || isNamed) && scriptName == nil
            && hostName == nil && fileName == nil && since == nil && untilTime == nil
            && values.isEmpty && longerThan == nil && shorterThan == nil
    }

    private static func matches(
        _ wanted: [UInt8]?, _ range: Range<Int>, _ bytes: Span<UInt8>
    ) -> Bool {
        guard let wanted else { return true }
        return bytes.equals(wanted.span, in: range)
    }
}

/// A value that an attribute of an event has, byte for byte, or has not.
package struct AttributeValue: Equatable, Sendable {
    /// The number is the wire's.
    package enum Attribute: UInt8, CaseIterable, Sendable {
        case uniqueID = 1
        case scriptName = 2
        case hostName = 3
        case fileName = 4
        case application = 5
        case updatedIn = 6
    }

    package let attribute: Attribute
    package let value: [UInt8]
    /// Events with this value are left out, the others are wanted.
    package let isExcluded: Bool

    package init(_ attribute: Attribute, _ value: [UInt8], isExcluded: Bool = false) {
        self.attribute = attribute
        self.value = value
        self.isExcluded = isExcluded
    }

    func accepts(_ record: RecordView, in bytes: Span<UInt8>) -> Bool {
        let range: Range<Int>? = record.range(of: attribute)
        return (range.map { bytes.equals(value.span, in: $0) } ?? false) != isExcluded
    }
}

extension RecordView {
    /// nil if the record does not have the attribute.
    func range(of attribute: AttributeValue.Attribute) -> Range<Int>? {
        switch attribute {
        case .uniqueID: uniqueID
        case .scriptName: scriptName
        case .hostName: hostName
        case .fileName: fileName
        case .application: application
        case .updatedIn: updatedIn
        }
    }
}
