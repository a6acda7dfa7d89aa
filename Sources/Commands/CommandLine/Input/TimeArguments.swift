import Linux
import Records
package import Times

// Flags that take a duration or a time.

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

    /// The moment at which the flag's time begins.
    package func time(_ name: String, looksAhead: Bool = false) throws(UsageError) -> String? {
        guard let text = value(name) else { return nil }
        return try TypedTimes(self).beginning(of: text, in: name, looksAhead: looksAhead)
    }

    /// The name of the zone in which times are read, for a gateway that computes days or due times.
    package func zoneName() throws(UsageError) -> String {
        guard let name = value("time-zone") ?? ZoneDatabase.machineZone else {
            throw UsageError(
                "this machine's time zone has no name in the tz database: add --time-zone")
        }
        return name
    }

    /// The value of `--query`, with its local times as moments. Relative ones count from `--query-time`.
    package func query(isStored: Bool = false) throws(UsageError) -> String? {
        guard let text = value("query") else { return nil }
        let now = try time("query-time").flatMap(EventTimes.moment) ?? .now
        return try TypedTimes(self, now: now).query(text, isStored: isStored)
    }
}

extension TimeZones {
    /// Only UTC if the machine has no tz database.
    package static let ofThisMachine: TimeZones =
        (try? ZoneDatabase.read(ZoneDatabase.standardPath).zones) ?? .utc
}
