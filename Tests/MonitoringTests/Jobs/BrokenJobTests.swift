import Bytes
import PeerWire
import Records
import Testing
import Times

@testable import Ledger
@testable import Monitoring

/// No guess silences a job that is broken, and periods that cannot be judged blame none.
struct BrokenJobTests {
    private let hour: Int = 3_600
    private let day: Int = 86_400
    private let failure: String = MonitorBench.failure

    /// A monitor of each script, after so many good nightly runs.
    private func watching(_ schedule: MonitorSchedule, grace: Int = 0, nights: Int = 0)
        -> MonitorBench
    {
        var bench = MonitorBench()
        for night in (0..<nights).reversed() {
            bench.post("old \(night)", start: -night * day - 1, lasting: 1)
        }
        bench.create {
            ($0.grouping, $0.schedule, $0.graceSeconds, $0.checks) = (
                .script, schedule, UInt32(grace), .hung
            )
        }
        bench.wait()
        return bench
    }

    private func cron(_ expression: String) -> MonitorSchedule { .cron(expression, zone: "UTC") }

    @Test
    func `a job that crashes for months stays hung, also when its stops have left the history`() {
        var bench = watching(cron("0 0 * * *"), nights: 10)
        for night in 1...60 {
            bench.wait(night * day - bench.seconds)
            bench.post("\(night)", lasting: nil)
            if night % 10 == 0 { bench.takeOver() }
        }
        #expect(bench.incidents == ["hung"])
    }

    @Test(arguments: ["daybook ping", "daybook run", "other"], [false, true])
    func `a start by ping or daybook run needs an end, even if none ever came`(
        writer: String, reloads: Bool
    ) {
        var bench = watching(.none)
        bench.log.writer = writer
        for number in 0..<5 { bench.post("\(number)", lasting: nil) }
        bench.wait(day - 10)
        if reloads { bench.create { ($0.grouping, $0.checks) = (.host, .hung) } }
        #expect(bench.incidents == [])
        bench.wait(20)
        #expect(bench.incidents == (writer == "other" ? [] : ["hung"]))
    }

    @Test(arguments: [(3_600, 3_600), (0, 86_400), (200_000, 86_400)])
    func `a first run hangs after the stated grace, or a day at most`(grace: Int, limit: Int) {
        var bench = watching(cron("0 0 20 * *"), grace: grace)
        bench.post("1", lasting: nil)
        bench.wait(limit - 1)
        #expect(bench.incidents == [])
        bench.wait()
        #expect(bench.incidents == ["hung"])
    }

    @Test func `an import gives one message, about the jobs that are broken at its end`() {
        var bench = watching(.none)
        for script in 0..<6 {
            for night in 0..<4 {
                bench.post(
                    "\(script) \(night)", script: "job \(script)", start: (night - 100) * day,
                    notes: (script + night) % 2 == 0 ? failure : nil)
                bench.wait(10)
            }
        }
        bench.wait(60)
        #expect(bench.incidents == ["failing", "failing", "failing"] && bench.messageCount == 1)
    }

    @Test func `a job that died during a long outage is reported, and the outage is stored`() {
        var bench = watching(.observed, nights: 20)
        bench.wait(hour)
        bench.post("last sign of life", script: "other")
        let from = bench.wall
        (bench.engine, bench.seconds) = (nil, 12 * day)
        bench.resumedAt = bench.wall
        bench.wait(900)
        #expect(bench.incidents == ["overdue"])
        #expect(
            bench.book.unjudged.periods == [
                0: [UnjudgedPeriod(.outage, from: from, until: bench.resumedAt)]
            ])
    }

    @Test func `a restart delays a miss by 15 minutes at most`() {
        var bench = watching(cron("0 0 * * 4"), grace: 2 * day, nights: 1)
        (bench.engine, bench.seconds) = (nil, 5 * day)
        bench.resumedAt = bench.wall
        bench.wait(900)
        #expect(bench.incidents == ["overdue"])
    }

    @Test func `an edit keeps an old miss, and a new schedule still expects the job`() {
        var bench = watching(cron("0 0 * * *"), nights: 3)
        bench.wait(10 * day)
        for expression in ["0 0 * * *", "0 6 * * *"] {
            bench.create {
                ($0.grouping, $0.schedule, $0.graceSeconds) = (.script, cron(expression), 60)
            }
            bench.wait(day)
        }
        #expect(bench.incidents == ["overdue monitor-changed", "overdue"])
        #expect(Set(bench.all.map(\.key)).count == 1)
    }

    @Test(arguments: [(600, 2), (7_200, 4)])
    func `relapses share an incident only within an hour`(gap: Int, count: Int) {
        var bench = watching(.none)
        for number in 0..<8 {
            bench.post("\(number)", notes: number % 2 == 0 ? failure : nil)
            bench.wait(gap)
        }
        bench.wait(hour - 1_200)
        #expect(bench.incidents == Array(repeating: "failing recovered", count: count))
    }

    /// The quiet time lasts from 01:00 to 04:00 every night.
    @Test(arguments: [("30 * * * *", "a", 4), ("30 * * * *", "b", 1), ("30 2 * * *", "a", 2)])
    func `a quiet time excuses its host's due times, unless the job has no others`(
        expression: String, host: String, missedHour: Int
    ) {
        var bench = watching(cron(expression), grace: 60)
        var quiet = QuietTime()
        quiet.hostName = host
        quiet.repetition = QuietTime.Repetition(cron: "0 1 * * *", zone: "UTC", seconds: 10_800)
        bench.command(.addQuietTime(name: "m", quiet))
        bench.wait(1_800)
        bench.post("1")
        bench.wait(3 * hour + 2_000)
        bench.command(.removeQuietTime(name: "m", id: 1))
        bench.takeOver()
        bench.wait(hour)
        #expect(bench.incidents == ["overdue"])
        #expect(bench.all.first?.cause.dueAt == MonitorBench.time(missedHour * hour + 1_800))
    }

    @Test(arguments: [
        MonitorSchedule.cron("0 0 1 * *", zone: "UTC"), .interval(seconds: 31 * 86_400),
    ])
    func `an expired run has met its due time, and the next one is missed`(
        schedule: MonitorSchedule
    ) {
        var bench = watching(schedule, grace: hour)
        bench.wait(4 * day - 1)
        bench.post("1")
        bench.wait(30 * day)
        bench.log.remove("1", action: RemovalRecord.action, at: bench.wall)
        bench.wait(hour)
        bench.takeOver()
        #expect(bench.incidents == [])
        bench.wait(day)
        #expect(bench.all.map(\.cause.dueAt) == [MonitorBench.time(35 * day)])
    }

    @Test func `a mute excuses no miss of a loose schedule`() {
        var bench = watching(.observed, nights: 3)
        bench.wait(4 * day - hour)
        bench.command(.mute(name: "m", until: MonitorBench.time(4 * day + hour)))
        bench.wait(3 * hour)
        #expect(bench.incidents == ["overdue"] && bench.messageCount == 1)
    }

    private func dismissal(_ bench: MonitorBench, isPastOnly: Bool) -> MonitorChange {
        var dismissal = Dismissal(
            script: MonitorBench.key("job").mark(), problem: .overdue,
            through: bench.log.end.advanced(by: -1))
        (dismissal.application, dismissal.isPastOnly) = ("app", isPastOnly)
        return .dismiss(dismissal)
    }

    @Test(arguments: [false, true])
    func `dismissing only past misses keeps a learned watch`(isPastOnly: Bool) {
        var bench = watching(.observed, nights: 20)
        bench.wait(day + 9 * hour)
        bench.command(dismissal(bench, isPastOnly: isPastOnly))
        bench.wait(day)
        #expect(bench.incidents == ["overdue dismissed"] + (isPastOnly ? ["overdue"] : []))
    }

    @Test func `a dismissal without a host spares one that is within its grace`() {
        var bench = watching(.observed, nights: 20)
        bench.wait(day + 1_800)
        bench.command(dismissal(bench, isPastOnly: false))
        bench.wait(day)
        #expect(bench.incidents == ["overdue"])
    }

    @Test(arguments: 0..<UInt64(10))
    func `drawn periods are stored whole and within their limit`(seed: UInt64) throws {
        var dice = HistoryDice(source: RandomSource(seed: seed))
        var bench = watching(.observed)
        bench.create { $0.schedule = .observed }
        bench.command(dismissal(bench, isPastOnly: true))
        for _ in 0..<150 {
            var period = UnjudgedPeriod(
                dice.pick([.outage, .quiet, .expired]), from: dice.pick([.absent, bench.wall]),
                until: MonitorBench.time(dice.number(0...day)))
            (period.host, period.script) = (dice.pick([0, .max]), dice.pick([0, 7]))
            period.repetition = dice.pick([
                nil, QuietTime.Repetition(cron: "@daily", zone: "UTC", seconds: 9),
            ])
            bench.apply(
                MonitorReport(
                    revision: bench.book.revision, position: .zero,
                    transitions: [.unjudged(monitor: 1, period)]))
        }
        #expect(bench.book.unjudged.periods[1]?.count == 2 * PeriodTable.limit + 1)
        var bytes: [UInt8] = []
        bench.book.appendSection(to: &bytes)
        var (cursor, read) = (ByteCursor(0..<bytes.count), MonitorBook())
        try read.readSection(&cursor, bytes.span)
        #expect(read == bench.book)
    }
}
