import Linux
import Queries
package import Records
package import Times

/// Reads the times in a command's flags. A time without an offset is in the zone of `--time-zone`, or
/// else in this machine's, in which commands also print times. Gateways get the exact moment, so it
/// depends on neither the token nor the route.
///
/// A text that is no time here stays as it is, and the gateway refuses it with the cause.
package struct TypedTimes {
    private let zone: ZoneRules?
    private let reading: TimeReading
    private let now: Timestamp

    /// `zone` is nil if this machine does not know it.
    package init(zone: ZoneRules?, now: Timestamp) {
        var conventions = TimeConventions()
        conventions.timeZone = "local"
        reading = TimeReading(conventions, zones: TimeZones(zone.map { ["local": $0] } ?? [:]))
        (self.zone, self.now) = (zone, now)
    }

    package init(_ arguments: Arguments, now: Timestamp = .now) {
        let zone = arguments.value("time-zone").map(EventTimes.zone(named:))
        self.init(zone: zone ?? ZoneDatabase.machineRules, now: now)
    }

    /// The moment at which the time begins. With `looksAhead`, a duration counts forward from now.
    package func beginning(of text: String, in flag: String, looksAhead: Bool = false)
        throws(UsageError) -> String
    {
        if let time = RelativeTime(text, looksAhead: looksAhead), case .distance = time {
            return time.text(now: now, secondsAhead: 0) ?? text
        }
        guard let period = try localPeriod(text, in: flag) else { return text }
        return report(period.lowerBound, for: text, in: flag)
    }

    /// The value of `--from`. A sequence or a duration is left to the gateway, which has the log's clock.
    package func start(_ text: String, in flag: String) throws(UsageError) -> String {
        try localPeriod(text, in: flag).map { report($0.lowerBound, for: text, in: flag) } ?? text
    }

    /// A time as `--from` reads it, for a command that asks no gateway.
    package func pastMoment(_ text: String, in flag: String) throws(UsageError) -> Timestamp {
        let exact = try start(text, in: flag)
        guard case .time(let period) = try? PastMoment(exact, now: now, times: reading) else {
            throw UsageError(
                "--\(flag) takes a sequence, or a time such as \"2026-03-01 14:00\" or 2h, not "
                    + "\"\(text)\"")
        }
        // Clocks differ a little.
        guard period.lowerBound <= now.advanced(byMicroseconds: 60_000_000) else {
            throw UsageError(
                "--\(flag) \(text) is in the future: it was read as "
                    + "\(RFC3339.text(period.lowerBound)), and it is now \(RFC3339.text(now))")
        }
        return period.lowerBound
    }

    /// The value of `--as-of`: the end of a day or month, or `now` while that lasts.
    package func end(of text: String, in flag: String) throws(UsageError) -> String {
        guard let period = try localPeriod(text, in: flag) else { return text }
        if period.contains(now) { return "now" }
        return report(
            period.lowerBound > now ? period.lowerBound : period.upperBound, for: text, in: flag)
    }

    /// A filter with its time as a moment, or its duration in seconds.
    package func filter(_ filter: String, in flag: String = "filter") throws(UsageError) -> String {
        guard let (condition, value) = EventCondition.named(in: filter), let value else {
            return filter
        }
        let name = filter.prefix { $0 != ":" }
        switch condition.meaning {
        case .since, .until: return "\(name):\(try beginning(of: value, in: flag))"
        case .longer, .shorter:
            guard let length = try? DurationText.parse(value), length.isMultiple(of: 1_000_000)
            else { return filter }
            return "\(name):\(length / 1_000_000)"
        default: return filter
        }
    }

    /// A query with its local times as moments. One that `isStored` may have no relative time.
    package func query(_ text: String, in flag: String = "query", isStored: Bool = false)
        throws(UsageError) -> String
    {
        guard let zone,
            let typed = try? TypedQuery(text, now: isStored ? nil : now, times: reading)
        else { return text }
        for time in typed.query.localTimes { try refuseAmbiguity(time.text, in: flag) }
        guard let exact = typed.withExactTimes(in: zone) else { return text }
        if typed.isTranslated || typed.query.localTimes.contains(where: { isNoted($0.text) }) {
            Warnings.note("--\(flag) is read as \(exact)")
        }
        return exact
    }

    /// nil unless the text is a time that depends on the zone.
    private func localPeriod(_ text: String, in flag: String) throws(UsageError)
        -> ClosedRange<Timestamp>?
    {
        if case .distance = RelativeTime(text) { return nil }
        try refuseAmbiguity(text, in: flag)
        let bytes = Array(text.utf8)
        guard (try? WrittenTime(bytes.span, 0..<bytes.count))?.namesZone != true,
            case .time(let period) = try? PastMoment(text, now: now, times: reading)
        else { return nil }
        return period
    }

    private func refuseAmbiguity(_ text: String, in flag: String) throws(UsageError) {
        guard let reason = EventQuery.ambiguity(ofTime: text) else { return }
        throw UsageError("--\(flag): \(reason)")
    }

    private func report(_ moment: Timestamp, for text: String, in flag: String) -> String {
        let exact = RFC3339.exactText(moment, secondsAhead: zone?.secondsAhead(at: moment) ?? 0)
        if isNoted(text) { Warnings.note("--\(flag) \(text) is read as \(exact)") }
        return exact
    }

    /// A word such as `yesterday` is common in scheduled commands, where cron would mail a note.
    private func isNoted(_ text: String) -> Bool {
        StandardStream.error.isTerminal || RelativeTime(text) == nil
    }
}
