package import Bytes
import JSON

/// The audit events that a compaction step removed, listed for each kind of reader.
///
/// A range holds no audit event that its audience can still read. It may span any other sequence,
/// so a step usually needs one range for each segment and application.
package struct RemovedRanges: Equatable, Sendable {
    /// Ranges that one step of a compaction lists. Beyond it the step lists nothing, and readers of removals
    /// start again.
    package static let stepLimit: Int = 262_144
    /// Ranges in one removal row, as `size` counts them. A step of a compaction with more writes several rows.
    package static let recordLimit: Int = 1_000
    /// Ranges that each application counts as in a removal row or a step of a compaction.
    private static let audienceSize: Int = 8

    package enum Audience: Hashable, Sendable {
        /// The readers of all applications.
        case all
        case application(slug: [UInt8])
        /// An application by its number, as revisions name it that others wrote.
        case owner(number: UInt16)

        func includes(_ reach: EventReach) -> Bool {
            guard reach.auditEvents == .own else { return self == .all }
            return switch self {
            case .all: false
            case .application(let slug):
                reach.acceptsAuditEvent(foreignOwner: nil, application: slug.span)
            case .owner(let number): number != 0 && number == reach.number
            }
        }
    }

    package struct Group: Equatable, Sendable {
        package let audience: Audience
        /// In ascending order, and never empty.
        package fileprivate(set) var ranges: [ClosedRange<Sequence>]
    }

    package private(set) var groups: [Group] = []

    package init() {}

    /// The room that it takes, counted in ranges.
    package var size: Int { groups.reduce(0) { $0 + Self.audienceSize + $1.ranges.count } }

    /// Adds ranges, in any order.
    package mutating func add(_ ranges: [ClosedRange<Sequence>], for audience: Audience) {
        guard !ranges.isEmpty else { return }
        if let offset = groups.firstIndex(where: { $0.audience == audience }) {
            groups[offset].ranges = Self.union(groups[offset].ranges + ranges)
        } else {
            groups.append(Group(audience: audience, ranges: Self.union(ranges)))
        }
    }

    /// The same sequences in the fewest ranges, in ascending order.
    package static func union(_ ranges: [ClosedRange<Sequence>]) -> [ClosedRange<Sequence>] {
        var joined: [ClosedRange<Sequence>] = []
        for range in ranges.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if let last = joined.last, range.lowerBound.value <= last.upperBound.value + 1 {
                joined[joined.count - 1] = last.lowerBound...max(last.upperBound, range.upperBound)
            } else {
                joined.append(range)
            }
        }
        return joined
    }

    package func ranges(within reach: EventReach) -> [ClosedRange<Sequence>] {
        Self.union(groups.filter { $0.audience.includes(reach) }.flatMap(\.ranges))
    }

    /// Splits it into parts that each fit a removal record.
    package func split() -> [RemovedRanges] {
        var parts: [RemovedRanges] = []
        var room = 0
        for group in groups {
            var rest = group.ranges[...]
            while !rest.isEmpty {
                if room <= Self.audienceSize {
                    parts.append(RemovedRanges())
                    room = Self.recordLimit
                }
                let taken = Array(rest.prefix(room - Self.audienceSize))
                parts[parts.count - 1].add(taken, for: group.audience)
                room -= Self.audienceSize + taken.count
                rest = rest.dropFirst(taken.count)
            }
        }
        return parts
    }

    // MARK: - In a removal record

    /// The JSON array. Lengths take a quarter of the room that sequences would.
    var json: [JSONObject] {
        groups.map { group in
            var object: JSONObject =
                switch group.audience {
                case .all: [:]
                case .application(let slug): ["application": String(decoding: slug, as: UTF8.self)]
                case .owner(let number): ["owner": UInt64(number)]
                }
            object.add("lengths", Self.lengths(of: group.ranges))
            return object
        }
    }

    /// The lengths of gaps and ranges in turn, from sequence 0.
    private static func lengths(of ranges: [ClosedRange<Sequence>]) -> [UInt64] {
        var lengths: [UInt64] = []
        var end: UInt64 = 0
        for range in ranges {
            lengths.append(range.lowerBound.value - end)
            end = range.upperBound.value + 1
            lengths.append(end - range.lowerBound.value)
        }
        return lengths
    }

    /// Returns false unless the lengths describe separate ranges below `limit`, for a new audience.
    mutating func add(lengths: [UInt64], below limit: UInt64, for audience: Audience) -> Bool {
        guard !lengths.isEmpty, lengths.count % 2 == 0,
            !groups.contains(where: { $0.audience == audience })
        else { return false }
        var ranges: [ClosedRange<Sequence>] = []
        var end: UInt64 = 0
        for (offset, length) in lengths.enumerated() {
            guard length <= limit - end, length > 0 || offset == 0 else { return false }
            if offset % 2 == 1 { ranges.append(Sequence(end)...Sequence(end + length - 1)) }
            end += length
        }
        groups.append(Group(audience: audience, ranges: ranges))
        return true
    }

    // MARK: - On the wire

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var room = Self.stepLimit
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let start = cursor.offset
            let audience: Audience
            switch try cursor.integer(bytes, as: UInt8.self) {
            case 0: audience = .all
            case 1:
                let slug = Array(try cursor.text(bytes).utf8)
                guard slug.count <= Limits.applicationBytes else { throw ByteDefect(offset: start) }
                audience = .application(slug: slug)
            case 2: audience = .owner(number: try cursor.integer(bytes))
            default: throw ByteDefect(offset: start)
            }
            let count = Int(try cursor.integer(bytes, as: UInt32.self))
            room -= Self.audienceSize + count
            guard room >= 0 else { throw ByteDefect(offset: start) }
            var lengths: [UInt64] = []
            for _ in 0..<(2 * count) { lengths.append(try cursor.integer(bytes)) }
            guard add(lengths: lengths, below: LogIndex.limit, for: audience) else {
                throw ByteDefect(offset: start)
            }
        }
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: UInt32(groups.count))
        for group in groups {
            switch group.audience {
            case .all: payload.append(0)
            case .application(let slug):
                payload.append(1)
                payload.append(counted: slug)
            case .owner(let number):
                payload.append(2)
                payload.append(littleEndian: number)
            }
            payload.append(littleEndian: UInt32(group.ranges.count))
            for length in Self.lengths(of: group.ranges) { payload.append(littleEndian: length) }
        }
    }
}
