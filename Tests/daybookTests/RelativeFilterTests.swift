import Records
import Testing

@testable import CommandLine

@Suite struct RelativeFilterTests {
    @Test(arguments: [
        ("since:24h", "since:2026-11-23T23:30:00"), ("until:-90m", "until:2026-11-24T22:00:00"),
        ("since:90s", "since:2026-11-24T23:28:30"), ("since:1h30m", "since:2026-11-24T22:00:00"),
        ("since:10min", "since:2026-11-24T23:20:00"), ("longer_than:1h30m", "longer_than:5400"),
        ("recorded_since:today", "recorded_since:2026-11-25"),
        ("since:yesterday", "since:2026-11-24"), ("script_name:24h", "script_name:24h"),
        ("since:2026-01-02", "since:2026-01-02"), ("since:99999999999d", "since:99999999999d"),
    ])
    func `lengths of time and names of days become times`(filter: String, start: String) throws {
        let now = try #require(EventTimes.moment("2026-11-24T23:30:00Z"))
        #expect(Arguments.resolve(filter: filter, now: now, secondsAhead: 3_600).hasPrefix(start))
    }
}
