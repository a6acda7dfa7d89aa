/// The conditions that select events for a read. All that are set must hold.
package struct EventFilter: Equatable, Sendable {
    package enum Resources: UInt8, Sendable {
        case auditEvents = 0
        case administration = 1
        case all = 2
        /// All administrative events, and the audit events that meet the conditions.
        case allAdministration = 3
    }

    package var resources: Resources = .auditEvents
    package var uniqueID: [UInt8]?
    package var scriptName: [UInt8]?
    package var hostName: [UInt8]?
    package var fileName: [UInt8]?
    /// Selects events that started at or after this time.
    package var since: Timestamp?
    /// Selects events that started before this time.
    package var untilTime: Timestamp?
    /// Selects running or finished events.
    package var state = State.any
    /// A text to search for in the event's attributes.
    package var search: TextCondition?
    /// Selects only each unique_id's newest revision below this sequence, and no erased ones. The
    /// caller must check its matches against the revision index.
    package var newestBefore: Sequence?
    /// Further attribute values to require or exclude.
    package var values: [AttributeValue] = []
    /// Selects events recorded at or after this time. It also applies to erased and compacted ones.
    package var recordedSince: Timestamp?
    /// Selects events recorded before this time.
    package var recordedUntil: Timestamp?
    /// Exclusive bounds on an event's duration, in microseconds. Running events have no duration.
    package var longerThan: UInt64?
    package var shorterThan: UInt64?
    /// Further conditions; add them with `require`.
    package var query: QueryExpression?
    /// The applications whose events the reader may see.
    package var reach = EventReach.all
    /// Whether to also return `RemovalRow`s, which report removed events. They are filtered only by
    /// `reach`, not by the other conditions.
    package var wantsRemovals: Bool = false

    package enum State: UInt8, Sendable {
        case any = 0
        /// The event has no stop_time.
        case running = 1
        case finished = 2
        /// Both states were required, so no event matches.
        case neither = 3
    }

    package init() {}

    /// The token id in the query's `writtenBy` condition; nil if there is no such condition.
    package var writtenBy: TokenID? {
        for case .writtenBy(let id) in query?.terms ?? [] { return id }
        return nil
    }

    /// The oldest peer protocol version that can encode this filter.
    package var spoken: PeerVersion {
        let texts = [search] + (query?.terms ?? []).map(\.textCondition)
        return texts.contains { $0?.wordEnds.isEmpty == false } ? .v11 : .v10
    }

    /// Whether `time` is within the filter's bounds on the recording time.
    package func accepts(recordedAt time: Timestamp) -> Bool {
        (recordedSince.map { $0 <= time } ?? true) && (recordedUntil.map { time < $0 } ?? true)
    }

    /// Whether the read needs administrative events or removal rows regardless of the time bounds.
    /// If so, those bounds cannot be used to skip parts of the log.
    package var wantsAllAdministration: Bool { resources == .allAdministration || wantsRemovals }

    /// Adds `expression` to the query with AND. Its top-level time conditions also narrow the
    /// filter's time bounds, which are used to skip log entries and to report expired events.
    package mutating func require(_ expression: QueryExpression) {
        var parts: [QueryExpression] = query?.conjuncts ?? []
        for part in expression.conjuncts where !parts.contains(part) {
            parts.append(part)
            if case .term(.started(let range)) = part {
                (since, untilTime) = Self.narrow(since, untilTime, to: range)
            } else if case .term(.recorded(let range)) = part {
                (recordedSince, recordedUntil) = Self.narrow(
                    recordedSince, recordedUntil, to: range)
            }
        }
        query = parts.count > 1 ? .all(parts) : parts.first
    }

    private static func narrow(
        _ since: Timestamp?, _ until: Timestamp?, to range: ClosedRange<Timestamp>
    ) -> (Timestamp?, Timestamp?) {
        let first: Timestamp = max(since ?? .absent, range.lowerBound)
        let end: Timestamp = range.upperBound.advanced(byMicroseconds: 1)
        return (
            first == .absent ? nil : first, end == range.upperBound ? until : min(until ?? end, end)
        )
    }

    /// All conditions on a record as one tree. Resources, reach and `newestBefore` stay outside it.
    package var expression: QueryExpression {
        var parts: [QueryExpression] = []
        let named: [(AttributeValue.Attribute, [UInt8]?)] = [
            (.uniqueID, uniqueID), (.scriptName, scriptName), (.hostName, hostName),
            (.fileName, fileName),
        ]
        for case (let attribute, let value?) in named {
            parts.append(.term(.exact(attribute, value)))
        }
        parts += Self.times(since, untilTime, isRecorded: false)
        parts += Self.times(recordedSince, recordedUntil, isRecorded: true)
        switch state {
        case .any: break
        case .running: parts.append(.not(.term(.finished)))
        case .finished: parts.append(.term(.finished))
        case .neither: parts.append(.any([]))
        }
        if let longerThan {
            parts.append(.duration(QueryComparison.greater.range(longerThan...longerThan)))
        }
        if let shorterThan {
            parts.append(.duration(QueryComparison.less.range(shorterThan...shorterThan)))
        }
        for value in values {
            let term: QueryExpression = .term(.exact(value.attribute, value.value))
            parts.append(value.isExcluded ? .not(term) : term)
        }
        if let search { parts.append(.term(.text(search))) }
        return .all(parts + (query?.conjuncts ?? []))
    }

    private static func times(
        _ since: Timestamp?, _ until: Timestamp?, isRecorded: Bool
    ) -> [QueryExpression] {
        guard since != nil || until != nil else { return [] }
        let first: Int64 = (since ?? .absent).microseconds
        guard let end = until?.microseconds else {
            return [.time(first...Int64.max, isRecorded: isRecorded)]
        }
        return [.time(first < end ? first...(end - 1) : nil, isRecorded: isRecorded)]
    }

    /// Whether the filter matches an erased event, which has no attributes left. `isNamed` is true
    /// if the event was looked up by its unique_id.
    package func acceptsErased(isNamed: Bool) -> Bool {
        reach.acceptsErased && resources != .administration && newestBefore == nil
            && state == .any && search == nil && (uniqueID == nil || isNamed) && scriptName == nil
            && hostName == nil && fileName == nil && since == nil && untilTime == nil
            && values.isEmpty && longerThan == nil && shorterThan == nil
            && (query?.isRecordingPeriod ?? true)
    }
}

/// A condition that an event's attribute equals a value byte for byte, or differs from it.
package struct AttributeValue: Equatable, Sendable {
    /// An attribute that can be compared. The raw value is sent in the peer protocol.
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
    /// Whether events with this value are excluded instead of selected.
    package let isExcluded: Bool

    package init(_ attribute: Attribute, _ value: [UInt8], isExcluded: Bool = false) {
        self.attribute = attribute
        self.value = value
        self.isExcluded = isExcluded
    }
}

extension RecordView {
    /// The byte range of the attribute's value; nil if the record does not have it.
    package func range(of attribute: AttributeValue.Attribute) -> Range<Int>? {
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
