import Linux
import Queries
package import Records
package import Times

// Flags that take a duration or a time. Servers of all releases read what these return.

extension Arguments {
    /// Whole seconds from `range`. `allowsNumber`: a number alone is seconds.
    package func seconds(
        _ name: String, in range: ClosedRange<UInt64> = 1...UInt64(UInt32.max),
        allowsNumber: Bool = false
    ) throws(UsageError) -> UInt64? {
        guard let text = value(name) else { return nil }
        let written = allowsNumber && UInt64(text) != nil ? text + "s" : text
        guard let length = try? DurationText.parse(written), length.isMultiple(of: 1_000_000),
            range.contains(length / 1_000_000)
        else {
            throw UsageError(
                "--\(name) takes a duration such as 90s, 10min, 1h30m or 7d, from "
                    + "\(DurationText.text(seconds: range.lowerBound)) to "
                    + "\(DurationText.text(seconds: range.upperBound, unitCount: 1)), not \"\(text)\""
            )
        }
        return length / 1_000_000
    }

    /// The value of `--wait`.
    package func waitSeconds() throws(UsageError) -> UInt64? {
        try seconds("wait", in: 0...86_400, allowsNumber: true)
    }

    /// The flag's value, or the moment that a relative time stands for. A day begins by this machine's clock.
    package func time(_ name: String, looksAhead: Bool = false) -> String? {
        guard let text = value(name) else { return nil }
        let now = Timestamp.now
        let offset = Clock.secondsAheadOfUTC(at: now.microseconds)
        guard let time = RelativeTime(text, looksAhead: looksAhead),
            let resolved = time.text(now: now, secondsAhead: offset)
        else { return text }
        guard case .day = time, let utc = ExactTime.midnight(Array(resolved.utf8)) else {
            return resolved
        }
        // The clocks may have changed between that midnight and now.
        let ahead = Clock.secondsAheadOfUTC(at: utc.microseconds - Int64(offset) * 1_000_000)
        return RFC3339.text(utc.advanced(byMicroseconds: -ahead * 1_000_000))
    }

    /// A day becomes a date of this machine's calendar.
    package static func resolve(
        filter: String, now: Timestamp = .now,
        secondsAhead: Int = Clock.secondsAheadOfUTC(at: Clock.wallMicroseconds())
    ) -> String {
        let parts = filter.split(separator: ":", maxSplits: 1).map(String.init)
        guard parts.count == 2 else { return filter }
        var value: String?
        switch parts[0] {
        case "since", "until", "until_time", "recorded_since", "recorded_until":
            value = RelativeTime(parts[1])?.text(now: now, secondsAhead: secondsAhead)
        case "longer_than", "shorter_than":
            value = (try? DurationText.parse(parts[1])).flatMap {
                $0.isMultiple(of: 1_000_000) ? "\($0 / 1_000_000)" : nil
            }
        default: break
        }
        return "\(parts[0]):\(value ?? parts[1])"
    }

    /// The value of `--query`, with its durations as older gateways spell them.
    package var query: String? { value("query").map(EventQuery.portable) }
}

extension TimeZones {
    /// Only UTC if the machine has no tz database.
    package static let ofThisMachine: TimeZones =
        (try? ZoneDatabase.read(ZoneDatabase.standardPath).zones) ?? .utc
}
