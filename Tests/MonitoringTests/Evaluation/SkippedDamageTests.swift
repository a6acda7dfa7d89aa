import Records
import Testing

@testable import Ledger
@testable import Monitoring

struct SkippedDamageTests {
    /// An hourly job whose second run has a damaged stop. `loads`: the monitor meets it in the
    /// history, and not while it follows the log.
    private func bench(loads: Bool, notes: String? = nil) -> MonitorBench {
        var bench = MonitorBench()
        bench.create { ($0.schedule, $0.maxDurationSeconds) = (.interval(seconds: 3_600), 60) }
        bench.post("first")
        bench.wait(3_600)
        bench.post("second", lasting: nil)
        bench.wait(10)
        bench.post("second", lasting: 10, notes: notes)
        bench.log.unreadable = bench.log.events.count - 1
        if loads {
            bench.engine = nil
            bench.apply(
                MonitorReport(
                    revision: bench.book.revision, position: bench.log.end, transitions: []))
        }
        bench.wait(3_000)
        return bench
    }

    @Test(arguments: [false, true])
    func `damage hides no problem, and its repair ends a false one`(loads: Bool) {
        var bench = bench(loads: loads)
        // A history has only newest revisions, so it lacks the start too.
        #expect(bench.incidents == [loads ? "overdue" : "hung"])
        #expect(bench.warnings.count { $0.kind == .skipped } == 1)
        bench.log.unreadable = nil
        for _ in 0..<3 { bench.wait(40) }
        #expect(bench.book.incidents.open == [])
    }

    @Test(arguments: [false, true])
    func `a failure is reported after its repair`(loads: Bool) {
        var bench = bench(loads: loads, notes: MonitorBench.failure)
        let reads = bench.historyReadCount
        for _ in 0..<3 { bench.wait(40) }
        #expect(!bench.incidents.contains("failing") && bench.historyReadCount == reads)
        bench.log.unreadable = nil
        for _ in 0..<3 { bench.wait(40) }
        #expect(bench.incidents.last == "failing")
    }
}
