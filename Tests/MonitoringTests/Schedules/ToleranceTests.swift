import PeerWire
import Records
import Testing
import Times

@testable import Monitoring

/// Tolerance follows a job's period and its own delays.
struct ToleranceTests {
    private let hour: Int = 3_600
    private let day: Int = 86_400

    /// Seconds from the last run until the job is overdue; nil if no run is expected.
    private func silence(after runs: [CountedRun]) -> Int? {
        guard let last = runs.last?.startedAt,
            let schedule = JobSchedule(learnedFrom: runs[...], zone: .utc),
            let due = schedule.due(afterRunAt: last)
        else { return nil }
        return (last.microseconds(until: due) + schedule.grace) / MonitorPeriod.second
    }

    /// A run on each of these days, at some time within three hours.
    private func unpunctual(on days: [Int]) -> [CountedRun] {
        days.enumerated().map { number, date in
            let minutes = number * number * 37 % 181
            return WrittenRuns.run(MonitorBench.origin + date * day + 9 * hour + minutes * 60)
        }
    }

    /// Four days of hourly runs, of which the last has just ended. `late` ones came after 20 minutes.
    private func hourly(
        _ schedule: MonitorSchedule = .cron("0 * * * *", zone: ""), late: Set<Int> = [],
        skipped: Set<Int> = [], grace: UInt32 = 0, changesHosts: Bool = false
    ) -> MonitorBench {
        var bench = MonitorBench()
        for age in (0..<96).reversed() where !skipped.contains(age) {
            let start = (late.contains(age) ? 1_200 : 0) - age * hour
            bench.post("\(age)", host: changesHosts ? "\(age)" : "a", start: start)
        }
        bench.create { ($0.grouping, $0.schedule, $0.graceSeconds) = (.script, schedule, grace) }
        bench.wait()
        return bench
    }

    @Test(arguments: [1, 3, 7, 14, 91])
    func `an unpunctual job that once skipped a run is missed before its next`(days: Int) throws {
        let runs = unpunctual(on: (0..<40).filter { $0 != 28 }.map { $0 * days })
        let wait = try #require(silence(after: runs))
        #expect(wait > days * day + 3 * hour && wait < days * day * 3 / 2)
    }

    @Test(arguments: ["0 6 1 * *", "0 22 LW * *", "0 9 * * 2#2"])
    func `a monthly job is watched although its zone is not known`(cron: String) throws {
        let runs = try WrittenRuns.runs(
            cron, in: RuleZones.vienna, days: 400, until: "2028-01-02T12:00Z")
        #expect((35 * day...45 * day).contains(try #require(silence(after: runs))))
    }

    @Test func `a week that is left out in every month is not missed`() throws {
        let runs = unpunctual(on: (0..<40).filter { $0 % 4 != 3 }.map { $0 * 7 })
        #expect((15 * day...17 * day).contains(try #require(silence(after: runs))))
    }

    @Test func `two longer gaps in a row are a new rhythm`() throws {
        let runs = unpunctual(on: (0...20).map { $0 * 7 } + [170, 200])
        #expect((31 * day...33 * day).contains(try #require(silence(after: runs))))
    }

    @Test func `a person's working days and occasional tasks have no rhythm`() {
        #expect(silence(after: unpunctual(on: (0..<56).filter { $0 % 7 < 5 })) ?? .max > 8 * day)
        #expect(
            silence(after: unpunctual(on: [0, 7, 9, 22, 29, 32, 50, 56, 67, 71, 78])) ?? .max > 36
                * day)
    }

    @Test(
        arguments: [
            MonitorSchedule.cron("0 * * * *", zone: ""), .interval(seconds: 3_600), .observed,
        ],
        [false, true])
    func `repeated delays lengthen the grace`(schedule: MonitorSchedule, changesHosts: Bool) {
        var bench = hourly(schedule, late: [7, 40, 77], changesHosts: changesHosts)
        bench.wait(hour + 29 * 60)
        #expect(bench.incidents == [])
        bench.wait(120)
        #expect(bench.incidents == ["overdue"])
    }

    @Test func `accidents, former delays and misses teach nothing, and a stated grace is exact`() {
        let benches = [
            hourly(late: [7, 40]), hourly(late: Set(40..<96)), hourly(skipped: [3, 9, 20, 40, 77]),
            hourly(late: [7, 40, 77], grace: 300),
            hourly(.observed, late: [7, 40, 77], grace: 300),
        ]
        for (number, var bench) in benches.enumerated() {
            bench.wait(hour + 6 * 60)
            #expect(bench.incidents == ["overdue"], "case \(number)")
        }
    }

    @Test(arguments: [15, 20, 25, 30])
    func `a delay at one hour does not move the other due times`(minutes: Int) throws {
        let runs = (0..<30 * 24).map { number in
            let late = number % 24 == 23 ? minutes * 60 + number * 131 % 900 : 0
            return WrittenRuns.run(MonitorBench.origin + number * hour + number * 37 % 181 + late)
        }
        for dropped in 1..<24 {
            #expect(try #require(silence(after: runs.dropLast(dropped))) > hour, "\(dropped)")
        }
    }

    @Test func `a learned grace ends before the next due time, and moves none`() throws {
        var schedule = JobSchedule(cron: try CronExpression(parsing: "0 * * * *"), zone: .utc)
        let runs = (0..<50).map { WrittenRuns.run(MonitorBench.origin + $0 * hour + 40 * 60) }
        schedule.learnedGrace = UsualDelay.grace(for: runs[...], under: schedule)
        #expect(schedule.grace == 45 * 60 * MonitorPeriod.second)
        #expect(schedule.due(afterRunAt: MonitorBench.time(50 * 60)) == MonitorBench.time(hour))
    }
}
