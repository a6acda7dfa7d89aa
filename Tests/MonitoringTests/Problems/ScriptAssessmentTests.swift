import Bytes
import Monitoring
import PeerWire
import Records
import Testing
import Times

struct ScriptAssessmentTests {
    private let now: Int = WrittenRuns.seconds("2027-02-17T12:00Z")
    private let day: Int = WrittenRuns.day

    private func assess(_ hosts: [CountedRun]..., nextDue: Int? = nil) -> ScriptAssessment {
        let histories: [HostHistory] = hosts.enumerated().map {
            HostHistory(
                hostName: [UInt8($0)], runs: $1.sorted { $0.precedes($1) },
                nextDue: nextDue.map { WrittenRuns.time($0) })
        }
        let key = ScriptKey(application: [], fileName: [], scriptName: [1])
        return ScriptAssessment(
            ScriptHistory(key: key, hosts: histories), zone: .utc, now: WrittenRuns.time(now))
    }

    /// At 02:00, so many days before today.
    private func nightly(_ days: ClosedRange<Int>, lasting: Int? = 20, failed: Bool = false)
        -> [CountedRun]
    {
        days.reversed().map {
            WrittenRuns.run(now - 36_000 - $0 * day, lasting: lasting, failed: failed)
        }
    }

    @Test func `failures in a row are one finding that names the first`() throws {
        let failures: [CountedRun] = nightly(0...2, failed: true)
        let later: [CountedRun] = [
            WrittenRuns.run(now - 5, lasting: nil), WrittenRuns.run(now + 3_600),
        ]
        let findings: [Finding] = assess(nightly(3...30) + failures + later).findings
        let finding: Finding = try #require(findings.first)
        #expect(findings.count == 1 && finding.problem == .failing && finding.cause.count == 3)
        #expect(
            finding.cause.run == failures[0].sequence && finding.newestRun == failures[2].sequence)
    }

    @Test func `a success on another host ends a failure only where there is no schedule`() {
        let success: [CountedRun] = [WrittenRuns.run(now - 60)]
        #expect(assess(nightly(0...0, failed: true), success).findings.isEmpty)
        #expect(
            assess(nightly(1...30) + nightly(0...0, failed: true), success).findings.map(\.problem)
                == [.failing])
    }

    @Test func `a host that has stopped is overdue although another has taken over`() throws {
        let findings: [Finding] = assess(
            nightly(5...40) + [WrittenRuns.run(now + day)], nightly(0...4)
        ).findings
        let finding: Finding = try #require(findings.first)
        #expect(findings.count == 1 && finding.problem == .overdue && finding.hostName == [0])
        #expect(
            finding.cause.dueAt == WrittenRuns.time("2027-02-13T02:00Z") && finding.cause.count == 5
        )
    }

    @Test func `a run by hand makes up for one miss, but the usual ones do not hide several`() {
        #expect(assess(nightly(1...30) + [WrittenRuns.run(now - 3_600)]).findings.isEmpty)
        let byHand: [CountedRun] = (0..<8).map {
            WrittenRuns.run(now - 3_600 - $0 * (4 * day - 3_000))
        }
        #expect(assess(nightly(0...35) + byHand).findings.isEmpty)
        #expect(assess(nightly(3...35) + byHand).findings.map(\.cause.count) == [3])
    }

    @Test func `an announced due time wins over the pattern`() {
        #expect(assess(nightly(3...30), nextDue: now + day).findings.isEmpty)
        #expect(assess(nightly(0...0), nextDue: now - 2_700).findings.isEmpty)
        #expect(
            assess(nightly(0...30), nextDue: now - 2_800).findings.map(\.since) == [
                WrittenRuns.time(now - 2_800)
            ])
    }

    @Test func `each run that is open for too long hangs, until a later one ends well`() {
        let open: [CountedRun] = [3 * day + 999, 9_000, 620, 619].map {
            WrittenRuns.run(now - $0, lasting: nil)
        }
        let assessment: ScriptAssessment = assess(nightly(0...39) + open)
        #expect(assessment.medianMicroseconds == 20_000_000)
        #expect(assessment.findings.map(\.cause.run) == [open[1].sequence, open[2].sequence])
    }

    @Test func `nothing hangs without enough stops, or within what the script often takes`() {
        let open: [CountedRun] = [WrittenRuns.run(now - 3_000, lasting: nil)]
        #expect(assess(nightly(0...3) + open).findings.isEmpty)
        #expect(assess(nightly(0...5) + nightly(6...30, lasting: nil)).findings.isEmpty)
        let hourly: [CountedRun] = (1...800).map {
            WrittenRuns.run(now - 3_000 - $0 * 3_600, lasting: $0 % 24 == 0 ? 3_300 : 20)
        }
        #expect(assess(hourly + open).findings.isEmpty)
    }

    @Test func `slower takes twice the median and ten seconds more`() throws {
        let slow: [CountedRun] = nightly(0...4, lasting: 40)
        let finding: Finding = try #require(assess(nightly(5...40) + slow).findings.first)
        #expect(
            finding.problem == .slower && finding.since == slow[0].startedAt
                && finding.newestRun == slow[4].sequence)
        #expect(
            finding.cause.usualMicroseconds == 20_000_000
                && finding.cause.recentMicroseconds == 40_000_000)
        #expect(assess(nightly(5...40) + nightly(0...4, lasting: 39)).findings.isEmpty)
        #expect(assess(nightly(5...40, lasting: 1) + nightly(0...4, lasting: 10)).findings.isEmpty)
    }

    @Test func `neither quick failures nor a slow new host make a script slower`() {
        #expect(assess(nightly(7...40, lasting: 0, failed: true) + nightly(0...6)).findings.isEmpty)
        let busy: [CountedRun] = (1...30).map { WrittenRuns.run(now - $0 * $0 * 613, lasting: 200) }
        #expect(assess(nightly(0...40), busy).findings.isEmpty)
    }

    @Test func `extreme starts, steps and durations give due times after the last run`() {
        var dice = HistoryDice(source: RandomSource(seed: 7))
        let starts: [Int] = [
            -62_135_596_800, -400 * day, 0, now, 253_402_300_799 - 40 * day, -9_000_000_000_000,
        ]
        for _ in 0..<1_500 {
            let (first, step): (Int, Int) = (
                dice.pick(starts),
                dice.pick([0, 1, 60, 3_600, day, 30 * day, 400 * day, 40_000 * day])
            )
            let (jitter, duration): (Int, UInt64) = (
                dice.pick([0, 9, step]), dice.pick([0, 1, 1 << 36, 1 << 63, .max - 1, .max])
            )
            var runs: [CountedRun] = (0..<dice.number(1...70)).map {
                WrittenRuns.run(first + $0 * step + dice.number(0...jitter))
            }
            for index in runs.indices where dice.chance(60) { runs[index].duration = duration }
            runs.sort { $0.precedes($1) }
            let last: Timestamp = runs[runs.count - 1].startedAt
            let moment: Timestamp = dice.pick([
                last, WrittenRuns.time(now), .absent, Timestamp(microseconds: .max),
            ])
            let history = ScriptHistory(
                key: ScriptKey(application: [], fileName: [], scriptName: []),
                hosts: [
                    HostHistory(
                        hostName: [], runs: runs,
                        nextDue: dice.pick([nil, nil, .absent, Timestamp(microseconds: .max)]))
                ])
            let zone: ZoneRules = dice.pick(RuleZones.all)
            #expect(ScriptAssessment(history, zone: zone, now: moment).schedules.count == 1)
            guard let schedule = ObservedSchedule(runs, zone: zone) else { continue }
            #expect(
                !schedule.summary.isEmpty
                    && schedule.nextDue(afterRunAt: last).map { $0 > last } != false)
            #expect(schedule.firstDue(after: moment).map { $0 > moment } != false)
        }
    }
}
