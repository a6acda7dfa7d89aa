import CommandLine
import JSON
import Linux
import Records
import Times

/// Says how a time of day without a zone is read, if commands print times in another zone.
enum TypedTimeNote {
    static func print(_ arguments: Arguments, _ client: HTTPClient) {
        for flag in ["as-of", "from", "since", "before"] where arguments.value("time-zone") == nil {
            guard let text = arguments.value(flag), text.contains(":"),
                case let bytes = Array(text.utf8),
                let written = try? WrittenTime(bytes.span, 0..<bytes.count), !written.namesZone,
                let time = EventTimes.moment(text), written.date.isYearFirst,
                let reader = try? JSONAnswer(try client.answer(to: HTTPRequest(target: "/v1/self")))
            else { continue }
            let zone = reader.optionalText("time_zone", reader.document.root) ?? "UTC"
            // The offset belongs to the local moment, which the first guess finds.
            let guess = Clock.secondsAheadOfUTC(at: time.microseconds)
            let near = time.advanced(byMicroseconds: -guess * 1_000_000)
            let offset = Clock.secondsAheadOfUTC(at: near.microseconds)
            let local = time.advanced(byMicroseconds: -offset * 1_000_000)
            guard EventTimes.zone(named: zone)?.secondsAhead(at: local) != offset else { continue }
            Warnings.print(
                "note: --\(flag) \(text) is read in \(zone), but times are shown in this machine's zone. "
                    + "For that, write --\(flag) \(RFC3339.text(local, secondsAhead: offset).replacing(" ", with: "T"))"
            )
        }
    }
}
