package import Bytes
package import JSON

/// The events that were given up because their entries are damaged.
package struct DroppedEvents: Equatable, Sendable {
    /// Beyond this many ranges, the last one grows and also covers events that stay.
    package static let rangeLimit: Int = 512

    package private(set) var count: UInt64 = 0
    /// In ascending order.
    package private(set) var ranges: [ClosedRange<Sequence>] = []

    package init() {}

    /// Adds an event that comes after all others.
    package mutating func append(_ sequence: Sequence) {
        count += 1
        cover(sequence...sequence)
    }

    package mutating func append(contentsOf later: DroppedEvents) {
        count += later.count
        for range in later.ranges { cover(range) }
    }

    private mutating func cover(_ range: ClosedRange<Sequence>) {
        guard let last = ranges.last,
            last.upperBound.value + 1 == range.lowerBound.value || ranges.count == Self.rangeLimit
        else { return ranges.append(range) }
        ranges[ranges.count - 1] = last.lowerBound...max(last.upperBound, range.upperBound)
    }

    /// The members `events_dropped` and `dropped_sequences`.
    package var json: JSONObject {
        let sequences: [JSONObject] = ranges.map {
            ["first": $0.lowerBound.value, "last": $0.upperBound.value]
        }
        return ["events_dropped": count, "dropped_sequences": sequences]
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        count = try cursor.integer(bytes)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let first = try cursor.integer(bytes, as: UInt64.self)
            let last = try cursor.integer(bytes, as: UInt64.self)
            guard first <= last, last < LogIndex.limit else {
                throw ByteDefect(offset: cursor.offset - 8)
            }
            ranges.append(Sequence(first)...Sequence(last))
        }
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: count)
        payload.append(littleEndian: UInt32(ranges.count))
        for range in ranges {
            payload.append(littleEndian: range.lowerBound.value)
            payload.append(littleEndian: range.upperBound.value)
        }
    }
}
