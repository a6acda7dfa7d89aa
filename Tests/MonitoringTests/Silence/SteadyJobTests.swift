import Bytes
import Glibc
import PeerWire
import Records
import Sampling
import Testing
import Times

@testable import Ledger
@testable import Monitoring

/// DAYBOOK_TEST_HISTORIES says how many jobs are drawn.
struct SteadyJobTests {
    private let day = 86_400
    private let seeds =
        0..<(unsafe getenv("DAYBOOK_TEST_HISTORIES").flatMap { unsafe UInt64(String(cString: $0)) }
        ?? UInt64(sampleSize(300)))

    private func watching() -> MonitorBench {
        var bench = MonitorBench()
        bench.log.file = "ping"
        bench.create { ($0.grouping, $0.schedule, $0.checks) = (.script, .observed, .hung) }
        bench.wait()
        return bench
    }

    private func post(_ starts: [Int], to bench: inout MonitorBench, script: String = "job") {
        for start in starts {
            bench.seconds = max(bench.seconds, start)
            bench.post("\(script) \(start)", script: script, start: start)
        }
    }

    @Test func `a steady job that stops is reported within three gaps, and a retried start never`()
    {
        for seed in seeds {
            let job = SteadyJob(seed: seed)
            var bench = watching()
            for (number, start) in job.starts.enumerated() {
                bench.seconds = start + 60
                if seed % 3 == 0, number % 4 == 3 {
                    bench.post("first \(start)", start: start - 11, lasting: nil)
                }
                post([start], to: &bench)
            }
            bench.wait()
            if seed % 2 == 0 { bench.takeOver() }
            bench.wait(3 * max(job.longestGap, day) - 70)
            #expect(
                bench.incidents.filter { $0 == "overdue" || $0.hasPrefix("hung") } == ["overdue"],
                "seed \(seed), \(job.kind)")
        }
    }

    @Test func `from ten runs on, the last resort reports no ordinary gap`() {
        var judged = 0
        for seed in seeds {
            let job = SteadyJob(seed: seed)
            let runs = job.starts.map { WrittenRuns.run(MonitorBench.origin + $0) }
            // The first pause between two months' busy days looks like an outage.
            for count in runs.indices.dropFirst(10)
            where job.starts[count] != job.resumedAt && (job.kind != .firstDays || count > 12) {
                let due = LooseSchedule(lastResortFor: runs[..<count], zone: .utc)?.due(
                    afterRunAt: runs[count - 1].startedAt)
                #expect(due ?? .never > runs[count].startedAt, "seed \(seed), run \(count)")
                judged += due == nil ? 0 : 1
            }
        }
        #expect(judged > seeds.count)
    }

    @Test func `200 scripts that people have long started cause at most one alarm a month`() {
        var dice = HistoryDice(source: RandomSource(seed: 1))
        var alarms = 0
        for _ in 0..<200 {
            let rate = dice.pick([1, 2, 5, 15])
            let starts = (0..<450 * 24).filter {
                $0 / 24 % 7 < 5 && (8..<17).contains($0 % 24) && dice.chance(rate)
            }
            .map { $0 * 3_600 + dice.number(0...3_599) }
            let runs = starts.map { WrittenRuns.run(MonitorBench.origin + $0) }
            alarms += runs.indices.dropFirst().count { index in
                guard starts[index] > 360 * day, starts[index] - starts[index - 1] > 2 * day else {
                    return false
                }
                let schedule = JobSchedule(learnedFrom: runs[..<index].suffix(40), zone: .utc)
                return schedule?.due(afterRunAt: runs[index - 1].startedAt) ?? .never
                    < runs[index].startedAt
            }
        }
        #expect(alarms <= 3)
    }

    @Test(
        arguments: [
            ("ping-a00000000", 20, false), ("ping-a00000000", 55, true), ("ping-a1", 20, true),
        ], [false, true])
    func `only a start without rid is excused, by a run that began within 45 seconds`(
        start: (id: String, gap: Int, hangs: Bool), reloads: Bool
    ) {
        var bench = watching()
        bench.post(start.id, lasting: nil)
        bench.wait(start.gap)
        bench.post("second", notes: MonitorBench.failure)
        bench.wait()
        if reloads { bench.takeOver() }
        bench.wait(2 * day)
        #expect(bench.incidents == ["failing"] + (start.hangs ? ["hung"] : []))
    }

    @Test func `a monthly job stays watched and overdue while its runs expire`() {
        var bench = watching()
        let starts = [4 * day + 900, 35 * day + 6_000, 63 * day]
        post(starts, to: &bench)
        for (start, incidents) in zip(starts, [[], ["overdue"]]) {
            bench.wait(start + 90 * day - bench.seconds)
            bench.log.remove("job \(start)", action: RemovalRecord.action, at: bench.wall)
            for _ in 0..<3 { bench.wait(60) }
            #expect(bench.incidents == incidents)
        }
    }

    @Test(arguments: [false, true])
    func `an expiry that ends a watch is told once, also after a restart`(restarts: Bool) {
        var bench = watching()
        post([4, 35, 63].map { $0 * day }, to: &bench)
        for _ in 0..<2 { bench.wait(60) }
        for start in [4, 35] {
            bench.log.remove("job \(start * day)", action: RemovalRecord.action, at: bench.wall)
        }
        if restarts { bench.takeOver() }
        for _ in 0..<3 { bench.wait(60) }
        bench.takeOver()
        #expect(bench.incidents == ["overdue withdrawn"] && bench.messageCount == 1)
    }

    @Test func `a few attempts and one run weeks later are no job`() {
        let runs = [0, 50, 130, 21 * day + 9_000].map {
            WrittenRuns.run(MonitorBench.origin + 36_000 + $0)
        }
        #expect(JobSchedule(learnedFrom: runs[...], zone: .utc) == nil)
    }

    @Test func `one skipped run of a five-minute job is no incident`() {
        var bench = MonitorBench()
        post((-400...0).map { $0 * 300 }, to: &bench)
        bench.create { ($0.grouping, $0.schedule) = (.script, .observed) }
        bench.wait(1_210)
        #expect(bench.incidents == [])
        bench.wait(60)
        #expect(bench.incidents == ["overdue"])
    }

    @Test func `the pause after each month's busy days is ordinary`() {
        var bench = MonitorBench()
        post(
            [-61, -30, 0].flatMap { end in (-60...0).map { end * day + $0 * 4 * 3_600 } },
            to: &bench)
        bench.create { ($0.grouping, $0.schedule) = (.script, .observed) }
        bench.wait(20 * day)
        #expect(bench.incidents == [])
        bench.wait(43 * day)
        #expect(bench.incidents == ["overdue"])
    }
}
