import PeerWire
import Records
import Testing

@testable import Ledger
@testable import Monitoring

/// Tests of users' actions after the first alert, and jobs that are not quite regular.
struct JobWatchTests {
    private let hour = 3_600
    private let day = 86_400
    private let failure = MonitorBench.failure

    /// The last of 35 nightly runs on each host has just ended, and a monitor observes them.
    private func nightly(on hosts: [String] = ["a"], late: Set<Int> = []) -> MonitorBench {
        var bench = MonitorBench()
        for night in (0..<35).reversed() {
            for host in hosts {
                let delay = late.contains(night) ? 600 : 0
                bench.post("\(host)\(night)", host: host, start: delay - night * day)
            }
        }
        bench.create { ($0.grouping, $0.schedule, $0.checks) = (.script, .observed, .hung) }
        bench.wait()
        return bench
    }

    private func stated(every seconds: UInt32 = 100) -> MonitorBench {
        var bench = MonitorBench()
        bench.create {
            ($0.grouping, $0.schedule, $0.graceSeconds) = (.script, .interval(seconds: seconds), 5)
        }
        bench.wait()
        return bench
    }

    @Test func `three runs by hand do not end the watch, and the next miss is reported`() {
        var bench = nightly()
        bench.wait(day + 7 * hour)
        for (number, notes) in [failure, failure, nil].enumerated() {
            bench.post("by hand \(number)", notes: notes)
            bench.wait(600)
        }
        #expect(bench.incidents == ["overdue withdrawn", "failing recovered"])
        bench.wait(19 * hour)
        #expect(bench.incidents.last == "overdue")
    }

    @Test func `a job that was late now and then is still missed`() {
        var bench = nightly(late: [3, 9, 17, 26, 30])
        bench.wait(day + 2 * hour + 60)
        #expect(bench.incidents == ["overdue"])
    }

    @Test(arguments: [-600, -3_600, 3_600])
    func `a nightly run may be an hour early or late`(offset: Int) {
        var bench = nightly()
        bench.wait(day + offset)
        bench.post("today")
        bench.wait(20 * hour)
        #expect(bench.incidents == [])
    }

    @Test func `a job whose runs have become irregular is missed within three of its gaps`() {
        var bench = nightly()
        for (number, hours) in [30, 17, 29, 13, 31, 19, 28, 16, 27].enumerated() {
            bench.wait(hours * hour)
            bench.post("odd \(number)")
        }
        bench.wait(50 * hour)
        #expect(bench.incidents.last != "overdue")
        bench.wait(40 * hour)
        #expect(bench.incidents.last == "overdue")
    }

    @Test(arguments: [(0, ["overdue"]), (5_000, [])])
    func `three evenly spaced runs are watched`(offset: Int, expected: [String]) {
        var bench = MonitorBench()
        for (number, start) in [-2 * day, offset - day, 0].enumerated() {
            bench.post("\(number)", start: start)
        }
        bench.create { ($0.grouping, $0.schedule) = (.script, .observed) }
        bench.wait(4 * day + 600)
        #expect(bench.incidents == expected)
    }

    @Test(arguments: [-129, -39, -1])
    func `one run by hand does not end a new job's watch`(hours: Int) {
        var bench = MonitorBench()
        for night in (1...5).reversed() { bench.post("\(night)", start: -night * day + hour) }
        bench.post("by hand", start: hours * hour)
        bench.create { ($0.grouping, $0.schedule) = (.script, .observed) }
        bench.wait(5 * day)
        #expect(bench.incidents == ["overdue"])
    }

    @Test func `a run by hand after the alert does not end a new job's watch`() {
        var bench = MonitorBench()
        for night in (0..<4).reversed() { bench.post("\(night)", start: -night * day) }
        bench.create { ($0.grouping, $0.schedule) = (.script, .observed) }
        bench.wait(4 * day + 9 * hour)
        bench.post("by hand")
        bench.wait(4 * day + hour)
        #expect(bench.incidents == ["overdue recovered", "overdue"])
    }

    @Test func `the longest outage of a new job is no usual gap`() {
        var bench = MonitorBench()
        for night in 13...16 { bench.post("\(night)", start: -night * day) }
        bench.post("by hand", start: -10 * day - 15 * hour)
        bench.post("by hand again")
        bench.create { ($0.grouping, $0.schedule) = (.script, .observed) }
        bench.wait(8 * day)
        #expect(bench.incidents == ["overdue"])
    }

    @Test func `a late run has to end well before the job has recovered`() {
        var bench = stated()
        bench.post("1", notes: failure)
        bench.wait(110)
        let start = bench.seconds
        bench.post("2", lasting: nil)
        bench.wait(4)
        #expect(bench.incidents == ["failing", "overdue"])
        bench.post("2", start: start, lasting: 4, notes: failure)
        bench.wait()
        #expect(bench.incidents == ["failing", "overdue withdrawn"])
    }

    @Test(arguments: ["a", nil])
    func `dismissing one host hides no later miss of another`(host: String?) {
        var bench = nightly(on: ["b"])
        for count in (1...40).reversed() { bench.post("a\(count)", start: -count * hour) }
        bench.wait(hour)
        bench.dismiss(.overdue, host: host)
        bench.wait(day + 2 * hour)
        #expect(bench.incidents == ["overdue dismissed", "overdue"])
    }

    @Test func `under a stated schedule a dismissal covers past due times, and retiring all`() {
        var bench = stated()
        bench.post("1")
        bench.wait(250)
        bench.dismiss(.overdue, host: "a")
        bench.wait(50)
        #expect(bench.incidents == ["overdue dismissed"])
        bench.wait(10)
        #expect(bench.all.last?.cause.dueAt == MonitorBench.time(301))
        bench.retire(host: "a")
        bench.wait(1_000)
        #expect(bench.incidents == ["overdue dismissed", "overdue dismissed"])
        bench.post("2")
        bench.wait(110)
        #expect(bench.incidents.last == "overdue")
    }

    @Test(arguments: [0, 150])
    func `a job that has moved is watched on its new host from the first run`(retiredAfter: Int) {
        var bench = stated()
        for number in 0..<4 {
            bench.wait(100)
            bench.post("\(number)")
        }
        bench.wait(10)
        bench.post("test", host: "b")
        bench.wait(retiredAfter)
        bench.retire(host: "a")
        bench.wait(110)
        #expect(bench.incidents == (retiredAfter == 0 ? [] : ["overdue dismissed"]) + ["overdue"])
    }

    @Test func `retiring one host does not end the watch of a monitor whose runs are one job`() {
        var bench = MonitorBench()
        bench.create { ($0.schedule, $0.graceSeconds) = (.interval(seconds: 100), 5) }
        for host in ["a", "b"] { bench.post(host, host: host) }
        bench.retire(host: "b")
        bench.wait(110)
        #expect(bench.incidents == ["overdue"])
    }

    @Test func `visitors do not make a dead server look like a container`() {
        var bench = stated()
        for number in 0..<12 {
            bench.post("b\(number)", host: "b")
            if number == 1 { bench.post("test", host: "laptop") }
            if (2..<7).contains(number) { bench.post("a\(number)") }
            if number == 7 { bench.post("by hand", host: "desktop") }
            bench.wait(100)
        }
        #expect(bench.incidents == ["overdue"])
    }

    @Test(arguments: [[3, 6], [1, 3, 6], [3, 5, 6]])
    func `a visitor during a server's life neither preceded nor replaced it`(visits: [Int]) {
        var bench = stated()
        for number in 0..<12 {
            bench.post("b\(number)", host: "b")
            if (2..<5).contains(number) { bench.post("a\(number)") }
            if visits.contains(number) { bench.post("test \(number)", host: "laptop \(number)") }
            bench.wait(100)
        }
        #expect(bench.incidents == ["overdue"])
    }

    @Test func `a server has not taken over from one that ran beside it`() {
        var bench = MonitorBench()
        for night in (0..<4).reversed() {
            bench.post("a\(night)", start: -night * day)
            bench.post("b\(night)", host: "b", start: -night * day - hour)
        }
        bench.create { ($0.grouping, $0.schedule) = (.script, .observed) }
        bench.wait(day)
        bench.post("test", host: "laptop")
        bench.wait(3 * day + 2 * hour)
        #expect(bench.incidents == ["overdue", "overdue"])
    }

    @Test func `a new server is not replaced by one that started with it`() {
        var bench = MonitorBench()
        for night in (0..<4).reversed() {
            bench.post("a\(night)", start: -night * day - hour)
            bench.post("b\(night)", host: "b", start: -night * day)
        }
        bench.post("test", host: "laptop", start: -3 * day - 2 * hour)
        bench.create { ($0.grouping, $0.schedule) = (.script, .observed) }
        for night in 1...7 {
            bench.wait(day)
            bench.post("later \(night)", host: "b")
        }
        #expect(bench.incidents == ["overdue"])
    }

    @Test(arguments: 0...2)
    func `containers may overlap during a rollout`(sharedRuns: Int) {
        var bench = stated()
        for number in 0..<60 {
            let oldest = max(number - sharedRuns, 0) / 6
            for container in oldest...number / 6 {
                bench.post("\(number) on \(container)", host: "container \(container)")
            }
            bench.wait(100)
        }
        // The first one has not replaced any.
        #expect(bench.incidents == ["overdue"])
    }

    @Test func `a job that turns out to send no stops does not hang`() {
        var bench = stated()
        for number in 0..<6 {
            bench.post("\(number)", lasting: nil)
            bench.wait(100)
        }
        #expect(bench.incidents == ["hung withdrawn"])
    }

    @Test func `one run from a laptop creates no expectation there`() {
        var bench = stated()
        for number in 0..<8 {
            bench.post("\(number)")
            if number == 1 || number == 5 { bench.post("laptop \(number)", host: "laptop") }
            bench.wait(100)
        }
        #expect(bench.incidents == [])
        bench.wait(1_000)
        #expect(bench.incidents == ["overdue"])
    }

    @Test(arguments: [1, 4])
    func `containers that replace each other are one job`(runsEach: Int) {
        var bench = stated()
        for number in 0..<60 {
            bench.post("\(number)", host: "container \(number / runsEach)")
            bench.wait(100)
        }
        // The first one has not replaced any.
        let before = bench.incidents.count
        #expect(before == (runsEach == 1 ? 0 : 1))
        bench.wait(1_000)
        #expect(bench.incidents.dropFirst(before) == ["overdue"])
    }

    @Test func `a schedule that shows only across hosts is watched`() {
        var bench = MonitorBench()
        for night in (0..<20).reversed() {
            bench.post("\(night)", host: "container \(night)", start: -night * day)
        }
        bench.create { ($0.grouping, $0.schedule) = (.script, .observed) }
        bench.wait(day + 3 * hour)
        #expect(bench.incidents == ["overdue"])
    }

    @Test func `a run that is open at the next due time hangs, until a later one ends well`() {
        var bench = stated()
        bench.post("1", lasting: nil)
        bench.wait(100)
        bench.post("2", lasting: nil)
        bench.wait(10)
        #expect(bench.incidents == ["hung"])
        bench.wait(91)
        bench.post("3")
        bench.wait()
        #expect(bench.incidents == ["hung recovered"])
    }

    @Test func `a job that keeps failing is one incident until it has been well three times`() {
        var bench = MonitorBench()
        bench.create { $0.grouping = .script }
        for (number, result) in "--+--+--+--+++".enumerated() {
            #expect(number < 4 || bench.incidents == ["failing recovered", "failing"])
            bench.post("\(number)", notes: result == "-" ? failure : nil)
            bench.takeOver()
        }
        #expect(bench.incidents == ["failing recovered", "failing recovered"])
    }

    @Test func `the jobs of one host fail in one message, after the first`() {
        var bench = MonitorBench()
        bench.create { $0.grouping = .script }
        for number in 0..<24 {
            bench.post("\(number)", script: "job \(number)", notes: failure)
            bench.wait(2)
        }
        #expect(bench.messageCount == 1)
        bench.wait(15)
        #expect(bench.messageCount == 2 && bench.incidents.count == 24)
    }

    @Test(arguments: [0, 2])
    func `an erasure that ends a watch is told once`(keptCount: Int) {
        var bench = nightly()
        for night in keptCount..<35 {
            bench.log.remove("a\(night)", action: RemovalRecord.erasureAction, at: bench.wall)
        }
        for _ in 0..<3 { bench.wait(day) }
        bench.takeOver()
        #expect(bench.incidents == ["overdue withdrawn"] && bench.all.first?.cause.dueAt == nil)
        #expect(bench.messageCount == 1)
    }

    @Test func `a run by hand leaves an announced time as it is`() {
        var bench = MonitorBench()
        bench.post("1", notes: #"[{"next_due":"\#(RFC3339.text(MonitorBench.time(day)))"}]"#)
        bench.wait(hour)
        bench.post("by hand")
        bench.create { ($0.grouping, $0.schedule) = (.script, .observed) }
        bench.wait(day + 2 * hour)
        #expect(bench.all.map(\.cause.dueAt) == [MonitorBench.time(day)])
    }

    @Test(arguments: [ScriptProblem.failing, .hung])
    func `an incident with its script's mark goes on as its host's`(problem: ScriptProblem) {
        var bench = nightly(on: ["a", "b"])
        bench.seconds += hour
        let (run, start) = (bench.log.end, bench.seconds)
        bench.post(
            "bad", lasting: problem == .hung ? nil : 0, notes: problem == .hung ? nil : failure)
        bench.seconds += hour
        var cause = IncidentCause(run: run)
        cause.limitMicroseconds = 600_000_000
        let key = IncidentKey(monitor: 1, problem: problem, subject: MonitorBench.key("job").mark())
        bench.apply(
            MonitorReport(
                revision: bench.book.revision, position: bench.log.end,
                transitions: [.open(key, cause)]))
        bench.takeOver()
        bench.post("other host", host: "b")
        bench.wait(60)
        #expect(bench.incidents == [problem.slug] && bench.messageCount == 1)
        bench.post("good", start: start + hour)
        bench.wait()
        #expect(bench.incidents == ["\(problem.slug) recovered"])
    }
}
