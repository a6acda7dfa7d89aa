import Records

// Invariant: the native form of a text never changes. Imports store it, and must be duplicates when repeated.

/// Rewrites Unix times, `20261124T080000Z`, and names of months and zones into the native form, which
/// `WrittenTime` parses.
package enum ForeignTime {
    /// Placeholders that databases and programs write for a missing value.
    private static let blanks: Set<String> = [
        "", "null", "(null)", "\\n", "n/a", "#n/a", "na", "nan", "nat", "nil", "none", "unknown",
        "?",
        "-", "--", "0000-00-00 00:00:00",
    ]
    /// UTC offsets by zone abbreviation. Ambiguous ones, such as CST and IST, are left out.
    private static let offsets: [String: String] = [
        "WET": "+00", "WEST": "+01", "CET": "+01", "CEST": "+02", "MEZ": "+01", "MESZ": "+02",
        "EET": "+02", "EEST": "+03", "MSK": "+03", "WIB": "+07", "SGT": "+08", "HKT": "+08",
        "JST": "+09", "KST": "+09", "AEST": "+10", "AEDT": "+11", "NZST": "+12", "NZDT": "+13",
        "BRT": "-03", "EDT": "-04", "EST": "-05", "CDT": "-05", "MDT": "-06", "MST": "-07",
        "PDT": "-07", "SAST": "+02", "WAT": "+01", "EAT": "+03", "TRT": "+03", "PKT": "+05",
        "ICT": "+07", "PHT": "+08", "AWST": "+08", "ART": "-03", "COT": "-05", "AKDT": "-08",
        "AKST": "-09", "HST": "-10", "PST": "-08",
    ]

    private static let regions: [String: String] = [
        "ET": "America/New_York", "CT": "America/Chicago", "MT": "America/Denver",
        "PT": "America/Los_Angeles",
    ]

    package static func isBlank(_ text: String) -> Bool {
        text.utf8.count <= 19 && blanks.contains(text.lowercased())
    }

    package static func isNative(_ bytes: Span<UInt8>, _ range: Range<Int>) -> Bool {
        (try? WrittenTime(bytes, range)) != nil
    }

    package static func isNative(_ text: String) -> Bool {
        let bytes = Array(text.utf8)
        return isNative(bytes.span, 0..<bytes.count)
    }

    /// The time in its native form; the text itself if it is none, or needs no change.
    /// `isYearFirst`: `26-Nov-24` is in 2026.
    package static func native(
        _ text: String, isYearFirst: Bool = false, zones: (String) -> ZoneRules? = { _ in nil }
    ) -> String {
        guard text.utf8.count <= Limits.wordedTimeBytes, !isNative(text) else { return text }
        let numeric = MonthDate.numeric(text, isYearFirst: isYearFirst) ?? text
        guard !isNative(numeric) else { return numeric }
        let plain = withoutWords(numeric)
        let candidates = [plain, compact(plain), unixTime(plain), inRegion(plain, zones)]
            .compactMap(\.self)
        return candidates.first(where: isNative) ?? numeric
    }

    /// Removes a dash between date and time, and words like `Uhr`. A zone may become an offset.
    private static func withoutWords(_ text: String) -> String {
        // Java writes `+01:00[Europe/Vienna]`, and Go `+0100 CET`.
        var words = text.prefix { $0 != "[" }.split(separator: " ").map(String.init)
        // JavaScript writes `GMT+0100 (Central European Standard Time)`.
        if let offset = words.dropLast().firstIndex(where: { $0.hasPrefix("GMT") }),
            words[offset + 1].hasPrefix("("), text.hasSuffix(")")
        {
            words.removeSubrange((offset + 1)...)
        }
        words.removeAll { ["-", "uhr", "uur", "at", "um"].contains($0.lowercased()) }
        guard words.count > 1, let last = words.last else { return words.joined() }
        if words[words.count - 2].first.map("+-".contains) == true {
            words.removeLast()
        } else if let offset = offsets[last] {
            words[words.count - 1] = offset
        }
        let joined = words.joined(separator: " ")
        return text.contains("[") && !joined.contains(where: "+Z".contains) ? text : joined
    }

    /// `2026-11-24 08:00 ET`, and the same with `Europe/Vienna`.
    private static func inRegion(_ text: String, _ zones: (String) -> ZoneRules?) -> String? {
        guard let space = text.lastIndex(of: " "),
            case let name = String(text[space...].dropFirst()),
            regions[name] != nil || name.contains("/"), let zone = zones(regions[name] ?? name),
            case let bytes = Array(text[..<space].utf8),
            let time = try? WrittenTime(bytes.span, 0..<bytes.count),
            time.date.isYearFirst, !time.namesZone, let civil = try? time.civil(.yearFirst)
        else { return nil }
        return RFC3339.text(zone.moments(showing: civil).first)
    }

    /// `20261124T080000Z`, `20261124_080000`, `2026-11-24_08-00-00`, and SQL Server's `20261124 80000`.
    private static func compact(_ text: String) -> String? {
        var rest = text[...]
        func digits(_ count: Int, after separators: String = "") -> Substring? {
            var ahead = rest
            if ahead.first.map(separators.contains) == true { ahead.removeFirst() }
            let found = ahead.prefix(count)
            guard found.count == count, found.allSatisfy({ ("0"..."9").contains($0) }) else {
                return nil
            }
            rest = ahead.dropFirst(count)
            return found
        }
        guard let year = digits(4), (1990...2099).contains(Int(year) ?? 0),
            let month = digits(2, after: "-_:"), (1...12).contains(Int(month) ?? 0),
            let day = digits(2, after: "-_:"), (1...31).contains(Int(day) ?? 0)
        else { return nil }
        let date = "\(year)-\(month)-\(day)"
        guard !rest.isEmpty else { return date }
        if rest.first == " ", rest.count < 7, UInt32(rest.dropFirst()) != nil {
            rest = (String(repeating: "0", count: 7 - rest.count) + rest.dropFirst())[...]
        }
        // One sign, or none, stands between all parts of the time. `2020-10-21` is another date.
        let sign = String(
            rest.drop { "T _-".contains($0) }.dropFirst(2).prefix { ":-_".contains($0) }.prefix(1))
        guard let hour = digits(2, after: "T _-"), let minute = digits(2, after: sign),
            let second = digits(2, after: sign) ?? (rest.isEmpty || rest == "Z" ? "00" : nil)
        else { return nil }
        return "\(date) \(hour):\(minute):\(second)\(rest)"
    }

    /// Seconds, milliseconds, microseconds or nanoseconds from 2001 on, also in .NET's `/Date(…)/`.
    private static func unixTime(_ text: String) -> String? {
        let number =
            text.hasPrefix("/Date(") ? text.dropFirst(6).prefix(while: \.isNumber) : text[...]
        let parts = number.split(separator: ".", omittingEmptySubsequences: false)
        let digits = parts.joined()
        // `2026112408` is a date with its hour.
        guard parts.count <= 2, [10, 13, 16, 19].contains(parts[0].count),
            digits.allSatisfy({ ("0"..."9").contains($0) }), digits.first != "0",
            parts[0].count > 10 || compact(String(digits.prefix(8))) == nil,
            let microseconds = Int64((digits + "000000").prefix(16)),
            microseconds < 4_000_000_000_000_000
        else { return nil }
        return RFC3339.text(Timestamp(microseconds: microseconds))
    }
}
