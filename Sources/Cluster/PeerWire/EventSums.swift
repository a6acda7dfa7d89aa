package import Bytes
package import Records

/// Totals over many events, in place of their rows: the form `sums`, which `Aggregate` replaces
/// from `PeerVersion.v6` on.
package struct EventSums: Equatable, Sendable {
    /// The attributes by which events are grouped.
    package static let attributes: [AttributeValue.Attribute] = [
        .scriptName, .hostName, .fileName, .application, .updatedIn,
    ]
    /// Values of one attribute. What has further ones is added up in one.
    package static let valueLimit = 100_000
    /// Bytes of the values of one attribute; the same happens.
    package static let valueBytes = 16 * 1_024 * 1_024
    /// Every time zone's clocks are a multiple of it ahead of UTC: hours and days anywhere are sums of these.
    package static let quarterMicroseconds: Int64 = 900 * 1_000_000

    /// The totals of one group of events.
    package struct Sum: Equatable, Sendable {
        package var count: UInt64 = 0
        /// Without a stop_time.
        package var running: UInt64 = 0
        /// The total duration of the finished runs. Frames carry the low 64 bits: see `exactCount`.
        package var microseconds: UInt128 = 0
        package var longest: UInt64 = 0
        package var longestAt = Sequence.zero

        package init() {}

        package var hasFinished: Bool { count > running }

        /// How many events of at most this one's longest duration a frame can sum without wrapping.
        package var exactCount: UInt64 { .max / max(longest, 1) }

        package static func += (left: inout Sum, right: Sum) {
            if right.hasFinished, !left.hasFinished || right.longest > left.longest {
                (left.longest, left.longestAt) = (right.longest, right.longestAt)
            }
            left.count &+= right.count
            left.running &+= right.running
            left.microseconds &+= right.microseconds
        }
    }

    package private(set) var total = Sum()
    /// One for each of `attributes`.
    package private(set) var values = attributes.map { _ in ValueSums() }
    /// Events by the quarter of an hour since 1970 in which they started.
    package private(set) var quarters: [Int64: UInt64] = [:]

    package init() {}

    /// Adds an event; `facts`: where what `EventFacts.append` wrote is.
    package mutating func add(
        _ facts: Range<Int>, of bytes: Span<UInt8>, at place: EventPlace
    ) throws(ByteDefect) {
        var cursor = ByteCursor(facts)
        let duration = try cursor.integer(bytes, as: UInt64.self)
        var sum = Sum()
        sum.count = 1
        if duration == .max {
            sum.running = 1
        } else {
            sum.microseconds = UInt128(duration)
            (sum.longest, sum.longestAt) = (duration, place.sequence)
        }
        total += sum
        for attribute in values.indices {
            values[attribute].add(sum, to: try cursor.counted(bytes), of: bytes)
        }
        guard place.startedAt != .absent else { return }
        let quarter = place.startedAt.microseconds.flooringDivision(by: Self.quarterMicroseconds)
        quarters[quarter, default: 0] += 1
    }

    package init(_ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(0..<bytes.count)
        total = try Sum(&cursor, bytes)
        for attribute in values.indices {
            values[attribute] = try ValueSums(&cursor, bytes)
        }
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let quarter: Int64 = try cursor.integer(bytes)
            quarters[quarter] = try cursor.integer(bytes)
        }
        try cursor.finish()
    }

    package func append(to bytes: inout [UInt8]) {
        total.append(to: &bytes)
        for sums in values { sums.append(to: &bytes) }
        bytes.append(littleEndian: UInt32(quarters.count))
        for (quarter, count) in quarters.sorted(by: { $0.key < $1.key }) {
            bytes.append(littleEndian: quarter)
            bytes.append(littleEndian: count)
        }
    }

    /// Writes what sums need to know of an event.
    package static func appendFacts(
        _ record: RecordView, in bytes: Span<UInt8>, to output: inout [UInt8]
    ) {
        output.append(littleEndian: CountedRun.duration(of: record))
        for range in [
            record.scriptName, record.hostName, record.fileName, record.application,
            record.updatedIn ?? 0..<0,
        ] {
            output.append(littleEndian: UInt32(range.count))
            output.append(bytes.extracting(range))
        }
    }
}

/// Sums by the values of one attribute.
package struct ValueSums: Equatable, Sendable {
    private struct Row: Equatable {
        /// The value's byte range in `text`.
        let value: Range<Int>
        var sum: EventSums.Sum
    }

    /// Row indexes, keyed by the value's checksum. A collision takes the next key.
    private var places: [UInt64: Int] = [:]
    private var rows: [Row] = []
    /// All values, so that none has memory of its own.
    private var text: [UInt8] = []
    /// The combined totals of the values beyond the limits.
    package private(set) var others = EventSums.Sum()

    package init() {}

    /// In the order in which they came.
    package var all: [(value: String, sum: EventSums.Sum)] {
        rows.map { (String(decoding: text[$0.value], as: UTF8.self), $0.sum) }
    }

    mutating func add(_ sum: EventSums.Sum, to value: Range<Int>, of bytes: Span<UInt8>) {
        let value = bytes.extracting(value)
        var key: UInt64 = 0xCBF2_9CE4_8422_2325
        for offset in 0..<value.count {
            key = (key ^ UInt64(value[offset])) &* 0x0000_0100_0000_01B3
        }
        while let place = places[key] {
            if text.span.equals(value, in: rows[place].value) {
                rows[place].sum += sum
                return
            }
            key &+= 1
        }
        guard rows.count < EventSums.valueLimit, text.count + value.count <= EventSums.valueBytes
        else {
            others += sum
            return
        }
        places[key] = rows.count
        rows.append(Row(value: text.count..<text.count + value.count, sum: sum))
        text.append(value)
    }

    package static func == (left: ValueSums, right: ValueSums) -> Bool {
        left.rows == right.rows && left.text == right.text && left.others == right.others
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        others = try EventSums.Sum(&cursor, bytes)
        let count = try cursor.integer(bytes, as: UInt32.self)
        guard count <= EventSums.valueLimit else { throw ByteDefect(offset: cursor.offset - 4) }
        for _ in 0..<count {
            let sum = try EventSums.Sum(&cursor, bytes)
            add(sum, to: try cursor.counted(bytes), of: bytes)
        }
    }

    func append(to bytes: inout [UInt8]) {
        others.append(to: &bytes)
        bytes.append(littleEndian: UInt32(rows.count))
        for row in rows {
            row.sum.append(to: &bytes)
            bytes.append(littleEndian: UInt32(row.value.count))
            bytes.append(text.span.extracting(row.value))
        }
    }
}

extension EventSums.Sum {
    fileprivate init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        count = try cursor.integer(bytes)
        running = try cursor.integer(bytes)
        microseconds = UInt128(try cursor.integer(bytes, as: UInt64.self))
        longest = try cursor.integer(bytes)
        longestAt = Sequence(try cursor.integer(bytes))
    }

    fileprivate func append(to bytes: inout [UInt8]) {
        let lowBits = UInt64(truncatingIfNeeded: microseconds)
        for number in [count, running, lowBits, longest, longestAt.value] {
            bytes.append(littleEndian: number)
        }
    }
}

extension Int64 {
    package func flooringDivision(by divisor: Int64) -> Int64 {
        let (quotient, remainder) = quotientAndRemainder(dividingBy: divisor)
        return remainder < 0 ? quotient - 1 : quotient
    }
}
