import Monitoring
import Records
import Testing
import Times

struct CronExpressionTests {
    private func expect(
        _ cron: String, in zone: ZoneRules = .utc, after start: String, _ due: String...
    ) throws {
        let expression = try CronExpression(parsing: cron)
        var moment: Timestamp = WrittenRuns.time(start)
        for text in due {
            moment = try #require(expression.firstDue(after: moment, in: zone))
            #expect(
                moment == WrittenRuns.time(text), "\(cron): \(RFC3339.text(moment)), not \(text)")
        }
    }

    @Test func `a fixed time is due at the end of a gap, and once in a repeated hour`() throws {
        try expect(
            "30 2 * * *", in: RuleZones.vienna, after: "2027-03-27T12:00+01:00",
            "2027-03-28T03:00+02:00", "2027-03-29T02:30+02:00")
        try expect(
            "30 2 * * *", in: RuleZones.vienna, after: "2026-10-24T12:00+02:00",
            "2026-10-25T02:30+02:00", "2026-10-26T02:30+01:00")
        try expect(
            "30 2 * * *", in: RuleZones.vienna, after: "2026-10-25T02:10+01:00",
            "2026-10-26T02:30+01:00")
        try expect(
            "0 0 * * *", in: RuleZones.santiago, after: "2026-09-05T12:00-04:00",
            "2026-09-06T01:00-03:00", "2026-09-07T00:00-03:00")
        try expect(
            "15 2 * * *", in: RuleZones.lordHowe, after: "2026-10-03T12:00+10:30",
            "2026-10-04T02:30+11:00")
    }

    @Test func `a wildcard is due whenever clocks show its time`() throws {
        try expect(
            "*/30 * * * *", in: RuleZones.vienna, after: "2026-10-25T01:45+02:00",
            "2026-10-25T02:00+02:00",
            "2026-10-25T02:30+02:00", "2026-10-25T02:00+01:00", "2026-10-25T02:30+01:00",
            "2026-10-25T03:00+01:00")
        try expect(
            "*/30 * * * *", in: RuleZones.newYork, after: "2027-03-14T01:15-05:00",
            "2027-03-14T01:30-05:00", "2027-03-14T03:00-04:00")
        let skipped = try CronExpression(parsing: "* 2 * 3 0L")
        #expect(
            skipped.firstDue(after: WrittenRuns.time("2027-01-01T00:00Z"), in: RuleZones.vienna)
                == nil)
    }

    @Test func `a day matches either day field, or both if one begins with a star`() throws {
        try expect(
            "0 0 13 * fri", after: "2027-01-07T00:00Z", "2027-01-08T00:00Z", "2027-01-13T00:00Z")
        try expect(
            "0 0 */2 * 5", after: "2027-01-07T00:00Z", "2027-01-15T00:00Z", "2027-01-29T00:00Z")
        try expect(
            "0 6 31 * *", after: "2027-01-31T06:00Z", "2027-03-31T06:00Z", "2027-05-31T06:00Z")
        try expect(
            "0 9-17/4 * * 1-5", in: RuleZones.tokyo, after: "2026-11-06T14:00+09:00",
            "2026-11-06T17:00+09:00", "2026-11-09T09:00+09:00")
    }

    @Test func `last and numbered days are found`() throws {
        try expect("0 0 L * *", after: "2028-02-01T00:00Z", "2028-02-29T00:00Z")
        try expect(
            "0 0 LW * *", after: "2027-01-01T00:00Z", "2027-01-29T00:00Z", "2027-02-26T00:00Z")
        try expect("0 0 * * 7L", after: "2027-01-01T00:00Z", "2027-01-31T00:00Z")
        try expect(
            "0 0 * FEB MON#5", after: "2020-01-01T00:00Z", "2044-02-29T00:00Z", "2072-02-29T00:00Z")
        #expect(try CronExpression(parsing: " @Weekly\n") == CronExpression(parsing: "0 0 * * 7"))
    }

    @Test(arguments: [
        ("", "not 0"), ("* * * * * *", "seconds"), ("@reboot", "@daily"),
        ("60 * * * *", "minute: \"60\""),
        ("* 5-1 * * *", "hour: the range"), ("*/0 * * * *", "step"), ("1,,2 * * * *", "empty item"),
        ("* * 0 * *", "day of the month"), ("* * * 13 *", "month: \"13\""),
        ("* * * * 1#6", "1 to 5"),
        ("* * * * L", "5L"), ("0 0 30 2 *", "never due"), ("* * */20 * 1L", "both day fields"),
        ("99999999999999999999999 * * * *", "minute"), ("\u{1B}[0m * * * *", "ASCII"),
        (String(repeating: "1,", count: 200) + "1 * * * *", "320 bytes"),
    ])
    func `a bad expression is refused with its cause`(text: String, cause: String) {
        let error: ScheduleError? = #expect(throws: ScheduleError.self) {
            try CronExpression(parsing: text)
        }
        #expect(error?.message.contains(cause) == true, "\(error?.message ?? "")")
    }

    @Test func `due times stay within the years 1 to 9999`() throws {
        let expression = try CronExpression(parsing: "@yearly")
        #expect(
            expression.firstDue(after: .absent, in: .utc) == WrittenRuns.time("0001-01-01T00:00Z"))
        #expect(expression.firstDue(after: WrittenRuns.time("9999-06-01T00:00Z"), in: .utc) == nil)
        #expect(
            expression.firstDue(after: Timestamp(microseconds: .max), in: RuleZones.vienna) == nil)
    }
}
