import Bytes
import Records

// A zone's rules travel with a request, so a node needs no tz database and all nodes use the same rules.

extension ZoneRules {
    /// More than a file of `ZoneFile.byteLimit` can list. An encoding with more is a defect.
    private static let changeLimit: Int = 8_192

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let firstOffset: Int = try cursor.zoneOffset(bytes)
        let count: Int = try cursor.number(bytes, in: 0...Self.changeLimit)
        var changes: [Change] = []
        changes.reserveCapacity(count)
        for _ in 0..<count {
            let start = Int(try cursor.integer(bytes, as: Int64.self))
            guard start > changes.last?.start ?? .min else {
                throw ByteDefect(offset: cursor.offset - 8)
            }
            changes.append(Change(start: start, offset: Int32(try cursor.zoneOffset(bytes))))
        }
        let hasYearly: Bool = try cursor.integer(bytes, as: UInt8.self) != 0
        let yearly: YearlyChanges? = hasYearly ? try YearlyChanges(&cursor, bytes) : nil
        self.init(firstOffset: firstOffset, changes: changes, yearly: yearly)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: Int32(firstOffset))
        bytes.append(littleEndian: Int32(changes.count))
        for change in changes {
            bytes.append(littleEndian: Int64(change.start))
            bytes.append(littleEndian: change.offset)
        }
        bytes.append(yearly == nil ? 0 : 1)
        yearly?.append(to: &bytes)
    }
}

extension YearlyChanges {
    fileprivate init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let offset: Int = try cursor.zoneOffset(bytes)
        guard try cursor.integer(bytes, as: UInt8.self) != 0 else {
            self.init(offset: offset)
            return
        }
        let summerOffset: Int = try cursor.zoneOffset(bytes)
        let start = try Time(&cursor, bytes)
        let end = try Time(&cursor, bytes)
        self.init(offset: offset, summer: (summerOffset, start, end))
    }

    fileprivate func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: Int32(offset))
        bytes.append(summer == nil ? 0 : 1)
        guard let summer else { return }
        bytes.append(littleEndian: Int32(summer.offset))
        summer.start.append(to: &bytes)
        summer.end.append(to: &bytes)
    }
}

extension YearlyChanges.Time {
    fileprivate init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let day: Day
        switch try cursor.number(bytes, in: 0...2) {
        case 0: day = .ofCommonYear(try cursor.number(bytes, in: 1...365))
        case 1: day = .ofYear(try cursor.number(bytes, in: 0...365))
        default:
            let weekday: Int = try cursor.number(bytes, in: 0...6)
            let number: Int = try cursor.number(bytes, in: 1...5)
            day = .weekday(weekday, number: number, month: try cursor.number(bytes, in: 1...12))
        }
        let week: Int = 7 * CivilTime.secondsPerDay
        self.init(day: day, second: try cursor.number(bytes, in: -week...week))
    }

    fileprivate func append(to bytes: inout [UInt8]) {
        let numbers: [Int] =
            switch day {
            case .ofCommonYear(let number): [0, number]
            case .ofYear(let number): [1, number]
            case .weekday(let weekday, let number, let month): [2, weekday, number, month]
            }
        for number in numbers + [second] { bytes.append(littleEndian: Int32(number)) }
    }
}

extension ByteCursor {
    /// A signed number of 4 bytes.
    fileprivate mutating func number(
        _ bytes: Span<UInt8>, in range: ClosedRange<Int>
    ) throws(ByteDefect) -> Int {
        let number = Int(try integer(bytes, as: Int32.self))
        guard range.contains(number) else { throw ByteDefect(offset: offset - 4) }
        return number
    }

    fileprivate mutating func zoneOffset(_ bytes: Span<UInt8>) throws(ByteDefect) -> Int {
        try number(bytes, in: -ZoneRules.greatestOffset...ZoneRules.greatestOffset)
    }
}
