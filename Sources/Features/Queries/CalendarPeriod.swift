import Records

/// A month such as `2026-03`, or a year such as `2026`, as its first and last date.
struct CalendarPeriod {
    /// Other numbers are more likely a time of day or a mistake.
    private static let years: ClosedRange<Int> = 1900...2199

    let firstDay: String
    let lastDay: String

    init?(_ text: String) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        guard [[4], [4, 2]].contains(parts.map(\.count)), parts.joined().allSatisfy(\.isNumber),
            let year = Int(parts[0]), Self.years.contains(year)
        else { return nil }
        guard parts.count == 2 else {
            (firstDay, lastDay) = ("\(text)-01-01", "\(text)-12-31")
            return
        }
        guard let month = Int(parts[1]), (1...12).contains(month) else { return nil }
        (firstDay, lastDay) = ("\(text)-01", "\(text)-\(CivilTime.days(in: month, of: year))")
    }
}
