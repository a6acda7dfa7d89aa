import Queries
import Records
import Testing
import Times

@testable import CommandLine

@Suite struct TypedTimesTests {
    static let vienna = "CET-1CEST,M3.5.0,M10.5.0/3"
    static let now = Timestamp(microseconds: 1_795_563_000_000_000)

    func zone(_ rule: String) throws -> ZoneRules {
        let bytes = Array(rule.utf8)
        return try ZoneFile.rules(ofRule: bytes.span)
    }

    /// It is 00:30 on 25 November 2026 there.
    func times() throws -> TypedTimes { TypedTimes(zone: try zone(Self.vienna), now: Self.now) }

    @Test(arguments: [
        ("since:24h", "since:2026-11-23T23:30:00.000000Z"),
        ("until:-90m", "until:2026-11-24T22:00:00.000000Z"),
        ("longer_than:1h30m", "longer_than:5400"), ("script_name:24h", "script_name:24h"),
        ("recorded_since:today", "recorded_since:2026-11-25T00:00:00+01:00"),
        ("since:yesterday", "since:2026-11-24T00:00:00+01:00"),
        ("since:2026-07", "since:2026-07-01T00:00:00+02:00"),
        ("since:13.07.2026 08:15:30.25", "since:2026-07-13T08:15:30.250000+02:00"),
        ("since:2026-07-01T02:00Z", "since:2026-07-01T02:00Z"),
        ("since:99999999999d", "since:99999999999d"), ("since:soon", "since:soon"),
    ])
    func `a filter gets the moment of its time`(filter: String, sent: String) throws {
        #expect(try times().filter(filter) == sent)
    }

    @Test(arguments: [
        ("2026-10-25", "2026-10-25T23:59:59.999999+01:00"),
        ("2026-06", "2026-06-30T23:59:59.999999+02:00"), ("today", "now"),
        ("tomorrow", "2026-11-26T00:00:00+01:00"), ("2026", "2026"), ("24h", "24h"),
    ])
    func `a past moment is the end of its period`(text: String, sent: String) throws {
        #expect(try times().end(of: text, in: "as-of") == sent)
    }

    @Test func `a date with two readings is refused`() throws {
        let times = try times()
        #expect(throws: UsageError.self) { try times.filter("since:01/02/2027") }
        #expect(throws: UsageError.self) { try times.query("started:>01/02/2027") }
    }

    @Test func `a stored query gets no moment for a relative time`() throws {
        #expect(try times().query("started:today", isStored: true) == "started:today")
    }

    @Test(arguments: [vienna, "HST10", "NZST-12NZDT,M9.5.0,M4.1.0/3", "IST-5:30"])
    func `a query selects in UTC what was typed in the zone`(rule: String) throws {
        let zone = try zone(rule)
        var conventions = TimeConventions()
        conventions.timeZone = "there"
        let there = TimeReading(conventions, zones: TimeZones(["there": zone]))
        func ranges(_ text: String, _ times: TimeReading) throws -> [ClosedRange<Timestamp>] {
            try EventQuery(parsing: text, now: Self.now, times: times).expression.terms.compactMap {
                if case .started(let range) = $0 { range } else { nil }
            }
        }
        for day in 0..<365 {
            let date = RFC3339.date(Self.now.advanced(byMicroseconds: -day * 86_400_000_000))
            for value in [date, ">\(date)", "<=\(date)", "<\(date)", ">=\"\(date) 02:30\""] {
                let typed = "Müller -started:\(value)"
                let exact = try TypedQuery(typed, now: Self.now, times: there)
                let sent = try #require(exact.withExactTimes(in: zone))
                let both = try ranges(sent, TimeReading()).reduce(nil) { $1.clamped(to: $0 ?? $1) }
                #expect([both] == (try ranges(typed, there)), "\(typed) became \(sent)")
            }
        }
    }
}
