/// A set of the days of the week. Sunday is 0, as in cron.
struct Weekdays: Equatable, Sendable {
    static let all: Weekdays = .init(bits: 0x7F)
    /// Monday to Friday.
    static let workdays: Weekdays = .init(bits: 0x3E)
    static let names: [String] = [
        "Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday",
    ]

    var bits: UInt8 = 0

    /// The weekday of a day that is counted from 1970, which began on a Thursday.
    static func weekday(ofDay day: Int) -> Int { (day % 7 + 11) % 7 }

    var isEmpty: Bool { bits == 0 }

    /// From Monday to Sunday.
    var members: [Int] { [1, 2, 3, 4, 5, 6, 0].filter { contains($0) } }

    func contains(_ weekday: Int) -> Bool { bits &>> UInt8(truncatingIfNeeded: weekday) & 1 == 1 }

    func contains(day: Int) -> Bool { contains(Self.weekday(ofDay: day)) }

    mutating func insert(_ weekday: Int) { bits |= 1 << weekday }
}
