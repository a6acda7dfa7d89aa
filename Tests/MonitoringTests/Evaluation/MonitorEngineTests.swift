import PeerWire
import Records
import Testing

@testable import Ledger
@testable import Monitoring

struct MonitorEngineTests {
    private let failure: String = MonitorBench.failure

    @Test func `an idle cluster and healthy runs write nothing`() {
        var bench = MonitorBench()
        bench.create { $0.schedule = .interval(seconds: 100) }
        bench.wait()
        bench.post("first")
        bench.wait(90)
        let reports = bench.reportCount
        for number in 0..<20 {
            bench.post("\(number)")
            bench.wait(90)
        }
        bench.takeOver()
        #expect(bench.reportCount == reports && bench.incidents == [])
    }

    @Test func `monitors of names share one load, and a change loads only its monitor`() {
        var bench = MonitorBench()
        bench.post("1", script: "s7", notes: failure)
        for number in 0..<300 { bench.create("m\(number)") { $0.query = "script:s\(number)" } }
        bench.wait()
        #expect(bench.all.map(\.monitorName) == ["m7"] && bench.historyReadCount <= 4)
        let before: Int = bench.historyReadCount
        bench.create("m8") { $0.query = "script:s*" }
        bench.wait()
        #expect(
            bench.all.map(\.monitorName) == ["m7", "m8"] && bench.historyReadCount <= before + 4)
    }

    @Test func `an unknown zone and a damaged history are told once, and stop no other monitor`() {
        var bench = MonitorBench()
        bench.log.damagedScript = "bad"
        for name in ["bad", "good"] { bench.post(name, script: name, notes: failure) }
        bench.create("zone") { $0.schedule = .cron("* * * * *", zone: "Mars/Olympus") }
        for name in ["bad", "good"] { bench.create(name) { $0.query = "script:\(name)" } }
        for _ in 0..<3 { bench.wait(40) }
        #expect(bench.all.map(\.monitorName) == ["good"] && bench.engine?.faultyIDs == [1, 2])
        #expect(
            bench.warnings.map(\.monitor) == ["zone", "bad"] && bench.engine?.hasStarted == true)
        bench.log.damagedScript = nil
        bench.wait(40)
        #expect(bench.all.map(\.monitorName) == ["good", "bad"] && bench.engine?.faultyIDs == [1])
    }

    @Test func `the end of a muting and each reminder are one message and one report`() {
        var bench = MonitorBench()
        bench.create(reminderSeconds: 600) { _ in }
        bench.command(.mute(name: "m", until: MonitorBench.time(100)))
        bench.post("1", notes: failure)
        bench.wait(99)
        let reports: Int = bench.reportCount
        #expect(bench.incidents == ["failing"] && bench.messageCount == 0)
        bench.wait()
        bench.wait(598)
        bench.takeOver()
        #expect(bench.messageCount == 1)
        bench.wait()
        bench.wait(500)
        #expect(bench.messageCount == 2 && bench.reportCount == reports + 2)
    }

    @Test func `an announcement that the book ignores is repeated ever more rarely`() {
        var bench = MonitorBench()
        bench.create { _ in }
        bench.command(.mute(name: "m", until: MonitorBench.time(100)))
        bench.post("1", notes: failure)
        bench.wait()
        var reminders = IncidentReminders()
        var count: Int = 0
        for second in 100..<1_100 {
            let keys: [IncidentKey] = reminders.take(
                bench.book, IncidentJournal(bench.book), QuietCalendar(),
                now: MonitorBench.time(second))
            guard !keys.isEmpty else { continue }
            count += 1
            bench.apply(
                MonitorReport(
                    revision: bench.book.revision, position: .zero,
                    transitions: keys.map { .announce($0) }))
        }
        #expect(count == 10 && bench.messageCount == 0)
    }

    @Test func `a full table is reported once, and takes a waiting incident when there is room`() {
        var bench = MonitorBench()
        bench.create("filler") { $0.schedule = .cron("* * * * *", zone: "Mars/Olympus") }
        bench.create { $0.grouping = .script }
        let reserve = MonitorLimits.reservedIncidents
        for subjects in [0..<10_000, 10_000..<UInt64(MonitorLimits.openIncidents - reserve)] {
            let transitions: [MonitorReport.Transition] = subjects.map {
                .open(IncidentKey(monitor: 1, problem: .hung, subject: $0), IncidentCause(run: nil))
            }
            bench.apply(
                MonitorReport(
                    revision: bench.book.revision, position: .zero, transitions: transitions))
        }
        for name in ["x"] + (0...reserve).map({ "y\($0)" }) {
            bench.post(name, script: name, notes: failure)
        }
        for _ in 0..<3 { bench.wait() }
        #expect(bench.overflowCount == 1)
        bench.post("x2", script: "x")
        for _ in 0..<3 { bench.wait() }
        #expect(bench.book.incidents.count == UInt64(MonitorLimits.openIncidents + 1))
        #expect(
            bench.book.incidents.openCount == MonitorLimits.openIncidents
                && bench.overflowCount == 1)
    }

    @Test func `a rehearsal counts the incidents of the last 30 days`() throws {
        var bench = MonitorBench()
        for day in (1...40).reversed() where day != 10 && day != 35 {
            bench.post(
                "\(day)", start: 7_200 - day * 86_400, lasting: day == 20 ? 900 : 30,
                notes: [3, 4, 15, 33].contains(day) ? failure : nil)
        }
        var rule = MonitorRule()
        (rule.schedule, rule.grouping, rule.maxDurationSeconds) = (
            .cron("0 2 * * *", zone: ""), .script, 600
        )
        var rehearsal = MonitorRehearsal(
            try MonitorPlan(rule, MonitorBench.environment), MonitorBench.environment,
            now: bench.wall)
        while !rehearsal.isOver {
            rehearsal.take(bench.log.slice(for: rehearsal.question(reach: .all)))
        }
        #expect(rehearsal.incidentCounts == [.failing: 2, .overdue: 1, .hung: 1])
        #expect(rehearsal.runCount == 29 && rehearsal.scriptCount == 1 && rehearsal.isComplete)
        #expect(rehearsal.examples.map(\.problem) == [.failing, .overdue, .failing, .hung])
        #expect(
            rehearsal.dueTimes(count: 2) == [MonitorBench.time(7_200), MonitorBench.time(93_600)])
        rule.schedule = .interval(seconds: 60)
        let plan = try MonitorPlan(rule, MonitorBench.environment)
        #expect(
            MonitorRehearsal(plan, MonitorBench.environment, now: bench.wall).dueTimes(count: 2)
                .isEmpty)
    }
}
