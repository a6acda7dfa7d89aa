import Bytes
package import Records

/// The reasons for which a read may lack events.
package struct MissingEvents: OptionSet, Sendable {
    package static let compacted: MissingEvents = .init(rawValue: 1)
    package static let expired: MissingEvents = .init(rawValue: 2)
    /// Erased after the moment that the read shows.
    package static let erased: MissingEvents = .init(rawValue: 4)
    package static let damaged: MissingEvents = .init(rawValue: 8)

    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }
}

/// Asks a node whether removals affect the range of a `SliceRequest`.
package struct MissingCheck: Equatable, Sendable {
    /// A removed event keeps no start_time. It is taken to have started at most this long after it
    /// was recorded, which allows for a wrong time zone.
    private static let startLeadMicroseconds: Int = 86_400_000_000

    /// The end of the log at the past moment that the read shows; nil for the present.
    package var asOf: Sequence?
    /// False once the reader knows of a compacted revision, which saves the search for another.
    package var seeksCompacted: Bool

    package init(asOf: Sequence? = nil, seeksCompacted: Bool = true) {
        self.asOf = asOf
        self.seeksCompacted = seeksCompacted
    }

    /// Removed events that were recorded before this time do not concern a read with `filter`.
    /// A past answer must be exact or say so, and therefore assumes nothing about start_time.
    package func earliestRecording(for filter: EventFilter) -> Timestamp? {
        guard asOf == nil, let since = filter.since, since.microseconds > 0 else {
            return filter.recordedSince
        }
        return max(
            since.advanced(byMicroseconds: -Self.startLeadMicroseconds),
            filter.recordedSince ?? .absent)
    }

    /// Whether a removal of events that were recorded through `time` may touch the read's period.
    package func isTouched(through time: Timestamp, _ filter: EventFilter) -> Bool {
        earliestRecording(for: filter) ?? .absent <= time
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let end = try cursor.integer(bytes, as: UInt64.self)
        asOf = end == .max ? nil : Sequence(end)
        seeksCompacted = try cursor.integer(bytes, as: UInt8.self) != 0
    }

    func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: asOf?.value ?? .max)
        payload.append(seeksCompacted ? 1 : 0)
    }
}
