import PeerWire
import Records
import Testing
import Times

@testable import Ledger
@testable import Monitoring

struct MonitorRuleTests {
    private static let day: Int = 86_400
    private let failure: String = MonitorBench.failure

    private func bench(_ change: (inout MonitorRule) -> Void) -> MonitorBench {
        var bench = MonitorBench()
        bench.create("m", change)
        bench.wait()
        return bench
    }

    @Test func `failures in a row open one incident, and revisions do not count twice`() {
        var bench: MonitorBench = bench { $0.failures = 2 }
        bench.post("1", start: 1, notes: failure)
        bench.post("1", start: 1, lasting: 1, notes: failure)
        bench.takeOver()
        bench.post("1", start: 1, lasting: 2, notes: failure)
        bench.wait()
        #expect(bench.incidents == [])
        for id in ["2", "3"] { bench.post(id, notes: failure) }
        bench.wait()
        #expect(bench.incidents == ["failing"] && bench.all.first?.cause.count == 2)
        bench.post("4")
        bench.wait()
        #expect(bench.incidents == ["failing recovered"] && bench.messageCount == 2)
    }

    @Test func `a failure that is over before any gateway looks still gives an incident`() {
        var bench = MonitorBench()
        bench.post("before", notes: failure)
        for number in 0..<3 { bench.post("well \(number)") }
        bench.create { _ in }
        bench.post("1", notes: failure)
        bench.post("2")
        bench.wait()
        bench.takeOver()
        #expect(bench.incidents == ["failing recovered"] && bench.messageCount == 1)
    }

    @Test func `the failed query replaces the outcome, in the history too`() {
        var bench = MonitorBench()
        bench.post("1", notes: #"["zero rows"]"#)
        bench.create { $0.failedQuery = "zero" }
        bench.wait()
        #expect(bench.incidents == ["failing"])
        bench.post("2", notes: failure)
        bench.wait()
        #expect(bench.incidents == ["failing recovered"])
    }

    @Test func `imported, overtaken and misdated runs open nothing`() {
        var bench: MonitorBench = bench { ($0.grouping, $0.maxDurationSeconds) = (.script, 60) }
        bench.post("old", start: -2 * Self.day, lasting: 100, notes: failure)
        bench.post("open", start: -3 * Self.day, lasting: nil)
        bench.post("new")
        bench.post("overtaken", start: -100, notes: failure)
        bench.post("future", start: 400 * Self.day, notes: failure)
        bench.wait(120)
        bench.takeOver()
        #expect(bench.incidents == [])
    }

    @Test func `a cron monitor expects a script that never ran, and a late event closes the miss`()
    {
        var bench: MonitorBench = bench {
            ($0.schedule, $0.grouping) = (.cron("0 * * * *", zone: ""), .script)
        }
        bench.wait(3_898)
        #expect(bench.incidents == [])
        bench.wait()
        #expect(
            bench.incidents == ["overdue"]
                && bench.all.first?.cause.dueAt == MonitorBench.time(3_600))
        bench.post("late", start: 3_600)
        bench.wait(3_270)
        bench.post("early", start: 7_170)
        bench.wait(3_730)
        #expect(bench.incidents == ["overdue recovered"])
        bench.wait(200)
        #expect(bench.incidents == ["overdue recovered", "overdue"])
    }

    @Test func `a new interval counts from the last run, and a change keeps its incident`() {
        var bench = MonitorBench()
        bench.post("1", start: -500)
        for grace: UInt32 in [50, 60] {
            bench.create { ($0.schedule, $0.graceSeconds) = (.interval(seconds: 100), grace) }
            bench.wait(60)
            #expect(bench.incidents == ["overdue"])
            #expect(bench.all.first?.cause.dueAt == MonitorBench.time(-400))
        }
    }

    @Test func `misses are counted in a row, on each host`() {
        var bench: MonitorBench = bench {
            ($0.schedule, $0.grouping, $0.misses, $0.graceSeconds) = (
                .interval(seconds: 100), .script, 3, 10
            )
        }
        for age in [200, 100, 0] {
            for host in ["a", "b"] {
                bench.post("\(host)\(age)", host: host, start: bench.seconds - age)
            }
        }
        bench.wait(309)
        bench.post("b2", host: "b")
        #expect(bench.incidents == [])
        bench.wait()
        bench.takeOver()
        #expect(bench.incidents == ["overdue"] && bench.all.first?.cause.count == 3)
    }

    @Test(arguments: [false, true])
    func `a miss that has ended counts after a takeover, but not after an outage`(isOutage: Bool) {
        var bench: MonitorBench = bench {
            ($0.schedule, $0.graceSeconds) = (.interval(seconds: 100), 50)
        }
        (bench.engine, bench.seconds) = (nil, 200)
        if isOutage { bench.resumedAt = bench.wall }
        bench.post("1")
        bench.wait()
        bench.resumedAt = .absent
        bench.takeOver()
        #expect(bench.incidents == (isOutage ? [] : ["overdue recovered"]))
    }

    @Test func `after an outage a miss waits one grace period`() {
        var bench: MonitorBench = bench {
            ($0.schedule, $0.graceSeconds) = (.interval(seconds: 100), 50)
        }
        bench.seconds = 1_000
        bench.resumedAt = bench.wall
        bench.wait(49)
        #expect(bench.incidents == [])
        bench.wait()
        #expect(bench.incidents == ["overdue"])
    }

    @Test func `the wait after an outage is shown before a run is missed`() {
        var bench = MonitorBench()
        bench.resumedAt = bench.wall
        bench.takeOver()
        bench.create { $0.schedule = .interval(seconds: 100) }
        bench.wait(90)
        #expect(bench.book.monitors[0].coverage?.waitsUntil == MonitorBench.time(900))
    }

    @Test(arguments: [(2, ["overdue"]), (9, [])])
    func `an observed schedule is overdue unless it ended long before the monitor was made`(
        daysAgo: Int, expected: [String]
    ) {
        var bench = MonitorBench()
        for day in (daysAgo..<daysAgo + 21).reversed() {
            bench.post("\(day)", start: -day * Self.day)
        }
        bench.create { ($0.schedule, $0.grouping) = (.observed, .script) }
        bench.wait(60)
        bench.takeOver()
        #expect(bench.incidents == expected)
    }

    @Test func `a run announces its successor`() {
        var bench: MonitorBench = bench { $0.schedule = .observed }
        let due: String = RFC3339.text(MonitorBench.time(1_000))
        bench.post("1", notes: #"[{"next_due":"\#(due)"}]"#)
        bench.wait(1_298)
        #expect(bench.incidents == [])
        bench.wait()
        bench.takeOver()
        #expect(bench.incidents == ["overdue"])
    }

    @Test(arguments: [false, true])
    func `a later announcement by the same run is no recovery`(reloads: Bool) {
        var bench: MonitorBench = bench { $0.schedule = .observed }
        func notes(_ due: Int) -> String {
            #"[{"next_due":"\#(RFC3339.text(MonitorBench.time(due)))"}]"#
        }
        bench.post("1", start: 0, notes: notes(1_000))
        bench.wait(1_400)
        if reloads { bench.takeOver() }
        bench.post("1", start: 0, notes: notes(2_000))
        bench.wait(1_000)
        bench.post("2")
        bench.wait()
        #expect(bench.incidents == ["overdue withdrawn", "overdue recovered"])
    }

    @Test func `a job is hung while any of its runs is, and a late start is no run`() {
        var bench: MonitorBench = bench { $0.maxDurationSeconds = 60 }
        bench.post("late", start: 0, lasting: 1)
        bench.post("late", start: 0, lasting: nil)
        bench.wait(100)
        bench.create("second") { $0.maxDurationSeconds = 60 }
        bench.wait(100)
        #expect(bench.incidents == [])
        bench.command(.delete(name: "second"))
        let start: Int = bench.seconds
        for id in ["1", "2"] { bench.post(id, lasting: nil) }
        bench.post("3")
        bench.wait(61)
        bench.takeOver()
        bench.post("1", start: start, lasting: 62)
        bench.wait()
        #expect(bench.incidents == ["hung"])
        bench.post("2", start: start, lasting: 63)
        bench.wait()
        #expect(bench.incidents == ["hung recovered"])
    }

    @Test func `a stop that the query does not select ends the watch`() {
        var bench: MonitorBench = bench { ($0.query, $0.maxDurationSeconds) = ("begun", 60) }
        bench.post("1", start: 1, lasting: nil, notes: #"["begun"]"#)
        bench.wait()
        bench.post("1", start: 1, lasting: 1)
        bench.wait(100)
        #expect(bench.incidents == [])
    }

    @Test func `a run that was too long is slower until the next one is not`() {
        var bench: MonitorBench = bench { $0.maxDurationSeconds = 60 }
        bench.post("1", lasting: 61)
        bench.wait()
        bench.takeOver()
        #expect(
            bench.incidents == ["slower"] && bench.all.first?.cause.limitMicroseconds == 60_000_000)
        bench.post("2", lasting: 2)
        bench.wait()
        #expect(bench.incidents == ["slower recovered"])
    }

    @Test(arguments: [false, true])
    func `a successor finishes a new monitor's first look, and reports no run twice`(isKilled: Bool)
    {
        var bench = MonitorBench()
        bench.log.sliceLimit = 1
        bench.post("before", script: "old", lasting: 61)
        bench.create { ($0.grouping, $0.maxDurationSeconds) = (.script, 60) }
        bench.post("1", lasting: nil)
        bench.seconds = 100
        bench.post("1", lasting: 100)
        bench.post("2", script: "other")
        var first = bench.newEngine()
        for _ in 0..<100 where bench.incidents.isEmpty {
            for report in bench.turn(&first) { bench.apply(report) }
        }
        #expect(bench.incidents == ["hung recovered"] && bench.book.monitors[0].coverage == nil)
        bench.engine = isKilled ? nil : first
        bench.wait(60)
        #expect(bench.incidents == ["hung recovered", "slower"])
        #expect(bench.all.last?.cause.run == .zero)
    }

    @Test func `a new monitor finds what is slower and hung by the usual durations`() {
        var bench = MonitorBench()
        for day in (1...30).reversed() {
            bench.post("\(day)", start: 600 - day * Self.day, lasting: day <= 7 ? 300 : 30)
        }
        bench.post("open", start: -7_200, lasting: nil)
        bench.create { $0.checks = [.hung, .slower] }
        bench.wait(60)
        bench.takeOver()
        #expect(bench.incidents.sorted() == ["hung", "slower"])
    }

    @Test func `a host whose runs always take long neither hangs nor slows the script`() {
        var bench = MonitorBench()
        for day in (1...30).reversed() {
            for hour in 0..<(day <= 7 ? 0 : 24) {
                bench.post("\(day)-\(hour)", start: hour * 3_600 - day * Self.day, lasting: 5)
            }
            bench.post("b\(day)", host: "b", start: -day * Self.day, lasting: 3_000)
        }
        bench.post("open", host: "b", lasting: nil)
        bench.create { ($0.checks, $0.grouping) = ([.hung, .slower], .script) }
        bench.wait(8_000)
        #expect(bench.incidents == [])
        bench.wait(1_100)
        #expect(bench.incidents == ["hung"])
    }

    @Test func `a dismissal closes and suppresses until a later run fails`() {
        var bench: MonitorBench = bench { _ in }
        bench.post("1", notes: failure)
        bench.wait()
        bench.dismiss(.failing)
        bench.wait()
        bench.takeOver()
        #expect(bench.incidents == ["failing dismissed"])
        bench.post("2", notes: failure)
        bench.wait()
        #expect(bench.incidents == ["failing dismissed", "failing"])
    }

    @Test func `a changed rule keeps the incidents that it finds too`() {
        var bench: MonitorBench = bench { $0.grouping = .script }
        for name in ["x", "y"] { bench.post(name, script: name, notes: failure) }
        bench.wait()
        bench.create { ($0.grouping, $0.query) = (.script, "script:y") }
        bench.wait()
        #expect(bench.incidents == ["failing monitor-changed", "failing"])
    }

    @Test func `an incident whose run a revision gives to another script is withdrawn`() {
        var bench: MonitorBench = bench { $0.grouping = .script }
        let start: Int = bench.seconds
        for name in ["x", "y"] { bench.post(name, script: name, start: start, notes: failure) }
        bench.wait()
        bench.post("x", script: "y", start: start, notes: failure)
        bench.wait(20)
        #expect(bench.incidents == ["failing withdrawn", "failing"])
    }

    @Test(arguments: [RemovalRecord.erasureAction, RemovalRecord.action])
    func `an incident whose run is gone is withdrawn, and the others stay`(action: String) {
        var bench: MonitorBench = bench { $0.grouping = .script }
        for name in ["x", "y"] { bench.post(name, script: name, notes: failure) }
        bench.wait()
        bench.log.remove("x", action: action, at: bench.wall)
        bench.wait(20)
        #expect(bench.incidents == ["failing withdrawn", "failing"])
    }
}
