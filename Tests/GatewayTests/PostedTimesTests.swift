import Bytes
import Records
import Testing

@testable import Gateway
@testable import Times

/// How the times of a post are read by an application with default settings.
@Suite struct PostedTimesTests {
    private static let second: Int = 1_000_000
    private static let minute: Int = 60 * second
    static let zones: [String] = [
        "UTC0", "GMT0BST,M3.5.0/1,M10.5.0", "CET-1CEST,M3.5.0,M10.5.0/3", "CST6CDT,M3.2.0,M11.1.0",
        "IST-5:30", "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0", "<+14>-14",
    ]
    private static let now: Timestamp = CivilTime(year: 2027, month: 1, day: 5).timestamp()

    private static func rules(_ text: String) throws -> ZoneRules {
        let bytes = Array(text.utf8)
        let yearly = try YearlyChanges(bytes.span, 0..<bytes.count)
        return ZoneRules(firstOffset: yearly.offset, changes: [], yearly: yearly)
    }

    private static func reading(
        _ zone: ZoneRules = .utc, order: TimeConventions.DateOrder? = nil
    ) -> TimeReading {
        var conventions = TimeConventions()
        (conventions.dateOrder, conventions.timeZone) = (order, "Test/Zone")
        return TimeReading(conventions, zones: TimeZones(["Test/Zone": zone]))
    }

    private static func post(
        _ start: String, _ stop: String = "", at arrival: Timestamp = now,
        _ times: TimeReading = reading()
    ) throws -> EventParsing {
        let body = Array(
            (#"{"unique_id":"a","script_name":"s","host_name":"h","file_name":"f","#
                + #""start_time":"\#(start)","stop_time":"\#(stop)"}"#).utf8)
        var (set, parsing) = (ParameterSet(), EventParsing())
        try set.read(body.span, body: 0..<body.count, query: nil)
        parsing.read(&set, body.span, times: times, arrival: arrival)
        return parsing
    }

    /// The moment as a clock in `zone` shows it.
    private static func text(_ moment: Timestamp, _ zone: ZoneRules, isDayFirst: Bool) -> String {
        let local = moment.advanced(byMicroseconds: zone.secondsAhead(at: moment) * second)
        let time = CivilTime(local)
        let date = isDayFirst ? "\(time.day)/\(time.month)" : "\(time.month)/\(time.day)"
        return "\(date)/\(time.year) \(RFC3339.text(local).dropFirst(11).prefix(8))"
    }

    /// A run on each day, one across each midnight, and one every seven minutes around a clock change.
    private static func starts(_ zone: ZoneRules) -> [Timestamp] {
        let first = CivilTime(year: 2027, month: 1, day: 1).timestamp()
        return (0..<365).flatMap { number -> [Timestamp] in
            let day = first.advanced(byMicroseconds: number * 1_440 * minute)
            let ahead = zone.secondsAhead(at: day)
            let changes =
                ahead != zone.secondsAhead(at: day.advanced(byMicroseconds: 1_440 * minute))
            let minutes =
                changes
                ? Array(stride(from: 0, to: 1_560, by: 7))
                : [number * 173 % 1_440, 1_439 - ahead / 60]
            return minutes.map { day.advanced(byMicroseconds: $0 * minute) }
        }
    }

    @Test(arguments: zones, [false, true])
    func `each live run of a year is stored at its true moment`(
        name: String, isDayFirst: Bool
    ) throws {
        let zone = try Self.rules(name)
        let times = Self.reading(zone)
        for (number, start) in Self.starts(zone).enumerated() {
            let stop = start.advanced(byMicroseconds: (61 + number * 211 % 1_500) * Self.second)
            let (first, last) = (
                Self.text(start, zone, isDayFirst: isDayFirst),
                Self.text(stop, zone, isDayFirst: isDayFirst)
            )
            // The sender's clock is up to a minute ahead or behind.
            let delay = (number * 37 % 121 - 60) * Self.second
            let begun = try Self.post(first, at: start.advanced(byMicroseconds: delay), times)
            let ended = try Self.post(first, last, at: stop.advanced(byMicroseconds: delay), times)
            let stored = [
                begun.parameters.startedAt, ended.parameters.startedAt, ended.parameters.stoppedAt,
            ]
            try #require(stored == [start, start, stop], "\(first) to \(last)")
            try #require(begun.faults.isEmpty && ended.faults.isEmpty)
            try #require(!begun.doubtsDateOrder && !ended.doubtsDateOrder)
        }
    }

    @Test(arguments: [
        // The only valid reading.
        ("24/11/2026", "", "2026-11-24", false), ("11/24/2026", "", "2026-11-24", false),
        ("12/01/2026", "01/02/2026", "2026-01-12", false), ("03/03/2026", "", "2026-03-03", false),
        // The one within two days.
        ("03/01/2027", "", "2027-01-03", false), ("07/01/2027", "", "2027-01-07", false),
        ("01/05/2027", "", "2027-01-05", false), ("27/01/05", "", "2027-01-05", false),
        ("01/12/2026", "05/01/2027", "2026-12-01", false),
        // Neither.
        ("02/01/2027", "", "2027-02-01", true), ("08/01/2027", "", "2027-08-01", true),
    ])
    func `an order that nobody chose goes by validity, then by the arrival, then month first`(
        start: String, stop: String, day: String, isGuess: Bool
    ) throws {
        let event = try Self.post(start, stop)
        #expect(event.faults.isEmpty)
        #expect(RFC3339.date(event.parameters.startedAt) == day)
        #expect(event.doubtsDateOrder == isGuess)
    }

    @Test func `a chosen order holds whenever the post arrives`() throws {
        let event = try Self.post("05/01/2027", "", at: Self.now, Self.reading(order: .monthFirst))
        #expect(RFC3339.date(event.parameters.startedAt) == "2027-05-01")
        #expect(!event.doubtsDateOrder)
    }

    @Test func `a time in the repeated hour that is posted later is the earlier one`() throws {
        let event = try Self.post(
            "2026-10-25 02:30", "", at: Self.now, Self.reading(Self.rules(Self.zones[2])))
        #expect(RFC3339.text(event.parameters.startedAt) == "2026-10-25T00:30:00.000000Z")
    }

    static let forms: [String] = [
        "Mon, 04 Jan 2027 10:00:00 GMT", "Mon Jan  4 10:00:00 UTC 2027", "1799056800",
        "1799056800000", "20270104T100000Z", "2027-01-04 03:00:00 MST", "Jan 4, 2027 at 10:00 AM",
        "Mon Jan 04 2027 03:00:00 GMT-0700 (Mountain Standard Time)",
        "Mon Jan 04 2027 18:45:00 GMT+0845 (Australian Central Western Standard Time)",
        "Mon Jan 04 2027 19:00:00 GMT+0900 (日本標準時)", "2027-01-04 10:00 Test/Zone",
    ]

    @Test(arguments: forms) func `a time that an import reads is recorded`(text: String) throws {
        let event = try Self.post(text, text)
        #expect(event.faults.isEmpty)
        for moment in [event.parameters.startedAt, event.parameters.stoppedAt] {
            #expect(RFC3339.text(moment) == "2027-01-04T10:00:00.000000Z")
        }
    }

    @Test func `a mutated time is refused, or is read as an import reads it`() throws {
        var state: UInt64 = 7
        func draw(_ count: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % count
        }
        let alphabet = Array("0123456789 :.,-+/()[TZJanGMTé")
        for _ in 0..<2_000 {
            var characters = Array(Self.forms[draw(Self.forms.count - 1)])
            for _ in 0...draw(3) {
                let place = draw(characters.count)
                let added = (0..<draw(3)).map { _ in alphabet[draw(alphabet.count)] }
                characters.replaceSubrange(place...place, with: added)
            }
            let text = String(characters)
            let (posted, imported) = (try Self.post(text), try Self.post(ForeignTime.native(text)))
            #expect(posted.parameters.startedAt == imported.parameters.startedAt, "\(text)")
            #expect(posted.faults.isEmpty == (posted.parameters.startedAt != .absent), "\(text)")
        }
    }

    @Test(arguments: [("00.250", true), ("00.999999", true), ("01", false)])
    func `a stop may be less than a second before its start`(seconds: String, isValid: Bool) throws
    {
        // In the repeated hour too, where an early stop otherwise means the next one.
        let times = Self.reading(try Self.rules(Self.zones[2]))
        let event = try Self.post("2027-01-04T10:00:\(seconds)Z", "2027-01-04T10:00:00Z")
        #expect(event.faults.isEmpty == isValid)
        let local = try Self.post("2026-10-25 02:30:\(seconds)", "2026-10-25 02:30:00", times)
        #expect((local.parameters.stoppedAt < local.parameters.startedAt) == isValid)
    }
}
