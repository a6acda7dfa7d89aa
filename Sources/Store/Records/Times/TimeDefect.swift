/// Why a text is no time.
package enum TimeDefect: Error, Equatable, Sendable {
    case tooLong
    /// A number alone, such as of seconds since 1970.
    case number
    case noDate
    case year(Int)
    case month(Int)
    case day(Int, month: Int, year: Int)
    case noTimeOfDay
    /// Seconds, or minutes, behind a point.
    case noColon
    case hour(Int)
    case minute(Int)
    case second(Int)
    case fraction
    /// With AM or PM.
    case hourOfHalf(Int)
    case offset
    case rest
    /// UTC is in another year than 1 to 9999 then.
    case outOfRange
    /// The text leaves the zone open, and the machine does not know that of the application.
    case unknownZone

    /// A message that names the error and the valid form.
    private var reason: String {
        switch self {
        case .tooLong:
            "a time has \(Limits.timeBytes) bytes at most, or \(Limits.wordedTimeBytes) with words"
        case .number: "a number alone is no time; write date and time, as in \(Self.example)"
        case .noDate: "it does not begin with a date; write it as in \(Self.example)"
        case .year(let year): "there is no year \(year); a year has four digits, from 0001 to 9999"
        case .month(let month): "there is no month \(month); months go from 1 to 12"
        case .day(let day, let month, let year):
            "there is no day \(day) in month \(month) of \(year), which has days 1 to "
                + "\(CivilTime.days(in: month, of: year))"
        case .noTimeOfDay: "no time of day follows the date; write it as in 08:15:30"
        case .noColon: "minutes and seconds follow a colon, as in 08:15:30"
        case .hour(let hour): "there is no hour \(hour); hours go from 0 to 23"
        case .minute(let minute): "there is no minute \(minute); minutes go from 0 to 59"
        case .second(let second): "there is no second \(second); seconds go from 0 to 59"
        case .fraction: "a fraction of a second has 1 to 9 digits, as in 08:15:30.125"
        case .hourOfHalf(let hour):
            "there is no hour \(hour) with AM or PM; with them hours go from 1 to 12"
        case .offset: "the offset from UTC is none; write it as in +01:00"
        case .rest:
            "what stands behind it is neither AM, PM nor an offset from UTC, such as +01:00 or Z"
        case .outOfRange: "in UTC it is not in the years 1 to 9999"
        case .unknownZone:
            "this gateway does not know the application's time zone; write the offset from UTC too, "
                + "as in \(Self.example)"
        }
    }

    private static let example = "2026-11-02T08:15:30+01:00"
    /// Characters of a text that a refusal repeats.
    private static let repeatedCharacters = 40

    /// A message that quotes the input, followed by `reason`.
    package func detail(of text: [UInt8]) -> String {
        let characters = String(decoding: text, as: UTF8.self).unicodeScalars
        var shown = ""
        for scalar in characters.prefix(Self.repeatedCharacters) {
            switch scalar.properties.generalCategory {
            case .control, .format, .lineSeparator, .paragraphSeparator, .surrogate, .privateUse,
                .unassigned:
                shown += "\\u{\(String(scalar.value, radix: 16))}"
            default: shown.unicodeScalars.append(scalar)
            }
        }
        if characters.count > Self.repeatedCharacters { shown += "…" }
        return "\"\(shown)\": \(reason)"
    }
}
