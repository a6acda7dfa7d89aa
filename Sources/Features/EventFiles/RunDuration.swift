package import Records
package import Times

/// A column that says how long a run took, from which its stop is computed.
package enum RunDuration {
    /// The names that `--columns` has for it. The first is for texts that have their unit.
    package static let units: [(name: String, microseconds: Double)] = [
        ("duration", 1e6), ("duration_s", 1e6), ("duration_us", 1), ("duration_ms", 1e3),
        ("duration_min", 60e6),
        ("duration_h", 3_600e6),
    ]
    /// Ten years.
    private static let longest: Double = 3_660 * 86_400e6

    package static func isTarget(_ name: String) -> Bool { units.contains { $0.name == name } }

    /// Whether the text leaves its unit open, as `90` and `1:30` do.
    package static func lacksUnit(_ text: String) -> Bool {
        !text.contains { $0.isLetter || $0 == "-" } && text.count { $0 == ":" } < 2
    }

    /// Watches for a point that may separate thousands, as in `1.200` beside `950` or `1,5`.
    struct Points {
        private var first: String?
        private var hasOtherNumbers: Bool = false
        private var hasDecimalPoint: Bool = false

        /// The first such number, unless another shows that points are decimal.
        var doubtful: String? { hasOtherNumbers && !hasDecimalPoint ? first : nil }

        mutating func add(_ text: String) {
            guard !hasDecimalPoint, number(text) ?? 0 > 0 else { return }
            let parts = text.split(separator: ".")
            if parts.count == 1 {
                hasOtherNumbers = true
            } else if parts[0].count <= 3, parts[0].first != "0", parts[1].count == 3 {
                first = first ?? text
            } else {
                hasDecimalPoint = true
            }
        }
    }

    /// Parses `90`, `1,5`, `1:30:00`, Slurm's `2-01:30:00`, `1m 15s` or `PT1M15S`; nil if invalid.
    package static func microseconds(_ text: String, as target: String) -> Int? {
        guard text.utf8.count <= 64,
            let unit = units.first(where: { $0.name == target })?.microseconds
        else { return nil }
        let lower = text.lowercased()
        let words = lower.hasPrefix("p") ? lower.dropFirst().filter { $0 != "t" } : lower
        let length =
            (try? DurationText.parse(words)).map { Double($0) } ?? number(lower).map { $0 * unit }
            ?? clock(lower, isHoursFirst: unit > 1e6)
        return length.flatMap { $0 <= longest ? Int($0.rounded()) : nil }
    }

    /// A comma before three digits may separate thousands, and is not guessed at.
    private static func number(_ text: some StringProtocol) -> Double? {
        let parts = text.split(separator: ",", omittingEmptySubsequences: false)
        guard parts.count == 1 || parts.count == 2 && (parts[1].count != 3 || parts[0] == "0"),
            text.first?.isNumber == true, !text.contains("x")
        else { return nil }
        return Double(parts.joined(separator: "."))
    }

    private static func clock(_ text: String, isHoursFirst: Bool) -> Double? {
        var parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard (2...3).contains(parts.count) else { return nil }
        // Days stand before the hours: `2-01`, `2.01`, `2 days, 1`.
        let head = parts[0].split { !$0.isNumber }
        guard parts[0].first?.isNumber == true,
            head.count == 1 || head.count == 2 && parts.count == 3
        else { return nil }
        parts[0] = head[head.count - 1]
        let numbers = parts.compactMap { Double($0.split(separator: ",").joined(separator: ".")) }
        guard numbers.count == parts.count, numbers.allSatisfy({ $0 >= 0 }) else { return nil }
        let seconds =
            numbers.reduce(0) { 60 * $0 + $1 } * (parts.count == 2 && isHoursFirst ? 60 : 1)
        return (seconds + (head.count == 2 ? Double(head[0]) ?? 0 : 0) * 86_400) * 1e6
    }

    /// The time so much later; nil if it is no time. It is on the same clock, unless that has an offset or
    /// changes meanwhile in `zone`.
    package static func time(
        _ text: [UInt8], plus microseconds: Int, order: TimeConventions.DateOrder,
        zone: ZoneRules? = nil
    ) -> String? {
        var conventions = TimeConventions()
        conventions.dateOrder = order
        guard let written = try? WrittenTime(text.span, 0..<text.count),
            let moment = try? TimeReading(conventions).moment(written)
        else { return nil }
        let time = RFC3339.text(moment.advanced(byMicroseconds: microseconds))
        guard !written.namesZone else { return time }
        if let zone, case let start = zone.moments(showing: CivilTime(moment)).first,
            case let end = start.advanced(byMicroseconds: microseconds),
            zone.secondsAhead(at: start) != zone.secondsAhead(at: end)
        {
            return RFC3339.text(end)
        }
        let local = time.dropLast(time.hasSuffix(".000000Z") ? 8 : 1)
        return String(local.map { $0 == "T" ? " " : $0 })
    }
}
