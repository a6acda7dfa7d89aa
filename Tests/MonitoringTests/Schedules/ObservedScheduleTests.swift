import Monitoring
import PeerWire
import Records
import Testing
import Times

struct ObservedScheduleTests {
    private let vienna: ZoneRules = RuleZones.vienna

    private func nextDue(_ runs: [CountedRun]) throws -> Timestamp? {
        let last: CountedRun = try #require(runs.last)
        return ObservedSchedule(runs, zone: vienna)?.nextDue(afterRunAt: last.startedAt)
    }

    @Test(arguments: [
        ("30 2 * * 1-5", 36, "weekdays at 02:30"), ("0 6,18 * * *", 36, "daily at 06:00 and 18:00"),
        ("*/15 8-17 * * 1-5", 36, "every 15 minutes, 08:00 to 17:45, Monday to Friday"),
        ("*/5 * * * *", 9, "every 5 minutes"), ("0 0 * * 0", 70, "Sundays at 00:00"),
        ("0 7 * * 1,3,5", 36, "Mondays, Wednesdays and Fridays at 07:00"),
        ("0 5 1,15 * *", 300, "monthly on the 1st and 15th at 05:00"),
        ("0 22 LW * *", 500, "monthly on the last weekday at 22:00"),
        ("0 9 * * 2#2", 400, "monthly on the 2nd Tuesday at 09:00"),
    ])
    func `the runs of a cron expression give it back`(cron: String, days: Int, summary: String)
        throws
    {
        let runs: [CountedRun] = try WrittenRuns.runs(
            cron, in: vienna, days: days, until: "2027-02-17T12:00Z")
        let schedule: ObservedSchedule = try #require(ObservedSchedule(runs, zone: vienna))
        #expect(schedule.summary == summary)
        #expect(
            schedule.cron == cron && schedule.intervalSeconds == nil)
        #expect(
            schedule.graceSeconds
                == (cron.hasPrefix("*/") ? 300 : cron.contains("6,18") ? 3_600 : 7_200))
        let expected: Timestamp? = try CronExpression(parsing: cron).firstDue(
            after: runs[runs.count - 1].startedAt, in: vienna)
        #expect(try nextDue(runs) == expected)
        #expect(schedule.firstDue(after: runs[runs.count - 1].startedAt) == expected)
    }

    @Test(arguments: [
        (5_400, "every 90 minutes"), (25_200, "every 7 hours"), (259_200, "every 3 days"),
    ])
    func `an interval that cron cannot say is given in seconds`(step: Int, summary: String) throws {
        let start: Int = WrittenRuns.seconds("2027-01-01T00:00Z")
        let runs: [CountedRun] = (0..<200).map { WrittenRuns.run(start + $0 * step) }
        let schedule: ObservedSchedule = try #require(ObservedSchedule(runs, zone: .utc))
        #expect(
            schedule.summary == summary && schedule.cron == nil && schedule.intervalSeconds == step)
        #expect(
            schedule.nextDue(afterRunAt: runs[199].startedAt)
                == WrittenRuns.time(start + 200 * step))
    }

    @Test(arguments: [600, 3_600, 7_200], [30, 50, 60, 65, 72, 80])
    func `a few days of steady runs are not taken for office hours`(step: Int, hours: Int) throws {
        let end = WrittenRuns.seconds("2027-01-06T20:31Z")
        let runs = (0...hours * 3_600 / step).reversed().map { WrittenRuns.run(end - $0 * step) }
        #expect(try nextDue(runs) == WrittenRuns.time(end + step))
    }

    @Test(arguments: 0..<7)
    func `a weekday whose last runs came early stays in the schedule`(weekday: Int) throws {
        let start: Int = WrittenRuns.seconds("2026-03-01T17:00Z")
        let early: [Int: Int] = [weekday + 56: 1_500, weekday + 63: 900]
        let runs: [CountedRun] = (0..<70).map {
            WrittenRuns.run(start + $0 * 86_400 - early[$0, default: 0])
        }
        #expect(ObservedSchedule(runs, zone: .utc)?.summary == "daily at 17:00")
    }

    @Test func `a delay that is longer at night does not shorten the step`() {
        let start: Int = WrittenRuns.seconds("2026-03-01T00:00Z")
        let runs: [CountedRun] = (0..<240).map {
            WrittenRuns.run(start + $0 * 10_800 + (7 - $0 % 8) * 45 + $0 * 37 % 300)
        }
        #expect(ObservedSchedule(runs, zone: .utc)?.summary == "every 3 hours from 00:04")
    }

    @Test(arguments: [25, 60, 259])
    func `a daily job that came back from an outage is daily`(pause: Int) throws {
        let start: Int = WrittenRuns.seconds("2026-03-01T03:00Z")
        let days: [Int] = Array(0...30) + Array(30 + pause...42 + pause)
        let runs: [CountedRun] = days.map { WrittenRuns.run(start + $0 * 86_400) }
        #expect(ObservedSchedule(runs, zone: .utc)?.summary == "daily at 03:00")
    }

    @Test func `a job that runs for eighteen days in each quarter is not daily`() throws {
        let start: Int = WrittenRuns.seconds("2026-03-01T03:00Z")
        let days: [Int] = (0..<4).flatMap { 91 * $0..<91 * $0 + 18 }
        let runs: [CountedRun] = days.map { WrittenRuns.run(start + $0 * 86_400) }
        #expect(ObservedSchedule(runs, zone: .utc)?.summary != "daily at 03:00")
    }

    @Test func `a pause counts from the end of the previous run`() throws {
        var start: Int = WrittenRuns.seconds("2027-01-01T00:00Z")
        let runs: [CountedRun] = (0..<600).map { (index: Int) -> CountedRun in
            let lasting: Int = 60 + index * 7_919 % 1_500
            defer { start += lasting + 600 }
            return WrittenRuns.run(start, lasting: lasting)
        }
        #expect(
            ObservedSchedule(runs, zone: vienna)?.summary
                == "10 minutes after the previous run ends")
        #expect(try nextDue(runs) == WrittenRuns.time(start))
    }

    @Test func `seven runs are too few, and so is one day`() throws {
        #expect(
            try nextDue(WrittenRuns.runs("0 3 * * *", days: 7, until: "2027-02-17T12:00Z")) == nil)
        #expect(
            try nextDue(WrittenRuns.runs("0 3 * * *", days: 8, until: "2027-02-17T12:00Z")) != nil)
        #expect(
            try nextDue(WrittenRuns.runs("*/5 * * * *", days: 1, until: "2027-02-17T12:00Z")) == nil
        )
    }

    @Test(arguments: ["0 * * * 1-5", "0 6,18 * * 1-5", "*/10 8-17 * * 1-5"], [2, 3, 5])
    func `a weekend that the history does not reach is not due`(cron: String, days: Int) throws {
        let runs: [CountedRun] = try WrittenRuns.runs(
            cron, in: vienna, days: days, until: "2027-02-19T23:59+01:00")
        let due: Timestamp? = try nextDue(runs)
        #expect(due.map { $0 >= WrittenRuns.time("2027-02-22T00:00+01:00") } ?? (days < 5))
    }

    @Test(arguments: [300, 3_600], 2...6)
    func `a new script that has run into its first Sunday is due all Sunday`(step: Int, days: Int)
        throws
    {
        let last: Int = WrittenRuns.seconds("2027-02-21T08:00+01:00")
        let runs: [CountedRun] = stride(
            from: last - days * WrittenRuns.day, through: last, by: step
        )
        .map { WrittenRuns.run($0) }
        #expect(try nextDue(runs) == WrittenRuns.time(last + step))
    }

    @Test(arguments: [3, 4, 5, 7], [45, 75, 105, 135])
    func `runs on the first days of each month are not due in the rest of it`(
        count: Int, days: Int
    ) throws {
        let runs: [CountedRun] = try WrittenRuns.runs(
            "0 3 1-\(count) * *", in: vienna, days: days, until: "2027-02-14T12:00Z")
        let due: Timestamp? = try nextDue(runs)
        #expect(due == nil || due == WrittenRuns.time("2027-03-01T03:00+01:00"))
    }

    @Test func `either hour is accepted until runs show which clock they follow`() throws {
        let before: [CountedRun] = try WrittenRuns.runs("0 5 * * *", until: "2027-03-27T12:00Z")
        #expect(try nextDue(before) == WrittenRuns.time("2027-03-28T07:00+02:00"))
        let after: [CountedRun] = try WrittenRuns.runs("0 5 * * *", until: "2027-04-02T12:00Z")
        let schedule: ObservedSchedule = try #require(ObservedSchedule(after, zone: vienna))
        #expect(
            schedule.followsUTC && schedule.summary == "daily at 05:00 UTC"
                && schedule.cron == "0 5 * * *")
        let skipped: [CountedRun] = try WrittenRuns.runs(
            "30 2 * * *", in: vienna, until: "2027-03-27T12:00Z")
        #expect(try nextDue(skipped) == WrittenRuns.time("2027-03-29T02:30+02:00"))
    }

    @Test func `a moved schedule is in doubt, then unknown, then learned`() throws {
        func moved(days: Int) throws -> [CountedRun] {
            let start: Int = WrittenRuns.seconds("2027-02-02T04:00+01:00")
            return try WrittenRuns.runs("0 2 * * *", in: vienna, until: "2027-02-01T12:00Z")
                + (0..<days).map { WrittenRuns.run(start + $0 * WrittenRuns.day) }
        }
        #expect(try nextDue(moved(days: 1)) == WrittenRuns.time("2027-02-03T04:00+01:00"))
        #expect(try nextDue(moved(days: 4)) == nil)
        #expect(try ObservedSchedule(moved(days: 8), zone: vienna)?.summary == "daily at 04:00")
    }
}
