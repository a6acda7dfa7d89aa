package import JSON
import Linux
package import Records
package import Times

/// When events ran, as people read it: by this machine's clock, with its offset from UTC, whatever
/// form the times were sent in.
package enum EventTimes {
    /// The time in the member `name` of a row, which is RFC 3339; `-` when the row has none.
    package static func local(_ name: StaticString, _ row: Int, _ answer: JSONAnswer) -> String {
        let text = answer.text(name, row)
        guard let time = moment(text) else { return text }
        return RFC3339.text(time, secondsAhead: Clock.secondsAheadOfUTC(at: time.microseconds))
    }

    /// A time of a response with its offset: in `zone` if this machine knows it, else by its clock.
    package static func local(_ text: String, in zone: String? = nil) -> String {
        guard let time = moment(text) else { return text }
        let offset: Int =
            zone.flatMap { TimeZones.ofThisMachine[$0] }?.secondsAhead(at: time)
            ?? Clock.secondsAheadOfUTC(at: time.microseconds)
        return RFC3339.text(time, secondsAhead: offset)
    }

    /// The moment that a text of the service names.
    package static func moment(_ text: String) -> Timestamp? {
        let bytes = Array(text.utf8)
        return try? TimeReading().moment(try WrittenTime(bytes.span, 0..<bytes.count))
    }

    /// The same by the clocks of `zone`, if there is one.
    package static func text(
        _ name: StaticString, _ row: Int, _ answer: JSONAnswer, in zone: ZoneRules?
    )
        -> String
    {
        guard let zone, let time = moment(answer.text(name, row)) else {
            return local(name, row, answer)
        }
        return RFC3339.text(time, secondsAhead: zone.secondsAhead(at: time))
    }

    /// The name may come from a server, and must not lead out of the tz database.
    package static func zone(named name: String) -> ZoneRules? {
        guard !name.contains("."),
            let file = try? SmallFile.read(
                "\(ZoneDatabase.standardPath)/\(name)", limit: ZoneFile.byteLimit)
        else { return TimeZones.utc[name] }
        return try? ZoneFile.rules(file.span)
    }

    /// When the event of a row started; as it was sent if the row has no time in UTC.
    package static func started(_ row: Int, _ answer: JSONAnswer) -> String {
        answer.member("start_time_utc", row) == nil
            ? answer.text("start_time", row) : local("start_time_utc", row, answer)
    }

    /// A result of `local` or `started` to the second, and without this machine's offset.
    package static func short(_ text: String) -> String {
        guard let time = ExactTime.timestamp(Array(text.utf8)) else { return text }
        let offset: Int = Clock.secondsAheadOfUTC(at: time.microseconds)
        return String(RFC3339.text(time, secondsAhead: offset).prefix(19).replacing("T", with: " "))
    }

    /// How long it took.
    package static func lasted(_ row: Int, _ answer: JSONAnswer) -> String {
        answer.duration("duration_seconds", row) ?? answer.text("stop_time", row)
    }
}

extension JSONAnswer {
    /// The seconds in a member, for people; nil if it has none.
    package func duration(_ name: StaticString, _ object: Int) -> String? {
        Double(text(name, object)).flatMap(DurationText.text(measured:))
    }
}
