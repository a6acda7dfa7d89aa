import PeerWire
import Records
import Testing

@testable import Ledger
@testable import Monitoring

/// Which runs count, and which success ends which failure. Each case runs with one gateway, and with a
/// new one after every step.
struct MonitorRunOrderTests {
    private static let success: String = #"[{"outcome":"ok"}]"#
    private let failure: String = MonitorBench.failure

    private func bench(_ change: (inout MonitorRule) -> Void) -> MonitorBench {
        var bench = MonitorBench()
        bench.create("m", change)
        bench.wait()
        return bench
    }

    private func look(_ bench: inout MonitorBench, reloads: Bool, after seconds: Int = 1) {
        bench.wait(seconds)
        guard reloads else { return }
        // With this position a successor loads every run, and reads none from the log.
        bench.apply(
            MonitorReport(revision: bench.book.revision, position: bench.log.end, transitions: []))
        bench.takeOver()
    }

    @Test(arguments: ["observed", "announced", "stated"], [false, true])
    func `another host's success hides no failure of a host with a schedule`(
        schedule: String, reloads: Bool
    ) {
        var bench = MonitorBench()
        for hour in (1...99).reversed() where schedule != "announced" {
            for host in ["a", "b"] {
                bench.post("\(host)\(hour)", host: host, start: -hour * 3_600)
            }
        }
        bench.create {
            $0.grouping = .script
            $0.schedule = schedule == "stated" ? .interval(seconds: 3_600) : .observed
        }
        let due: String = RFC3339.text(MonitorBench.time(3_600))
        let notes: String =
            schedule == "announced" ? #"[{"outcome":"failed"},{"next_due":"\#(due)"}]"# : failure
        bench.post("b", host: "b", start: 2)
        bench.post("a", start: 0, lasting: 1, notes: notes)
        look(&bench, reloads: reloads)
        bench.post("b again", host: "b", start: 5)
        look(&bench, reloads: reloads)
        #expect(bench.incidents == ["failing"])
        bench.post("a again")
        look(&bench, reloads: reloads)
        #expect(bench.incidents == ["failing recovered"])
    }

    @Test(arguments: [false, true])
    func `hosts without a schedule share their failures and successes`(reloads: Bool) {
        var bench: MonitorBench = bench {
            ($0.grouping, $0.schedule, $0.failures) = (.script, .observed, 2)
        }
        for host in ["a", "b", "c"] {
            bench.post(host, host: host, notes: failure)
            look(&bench, reloads: reloads)
        }
        #expect(bench.incidents == ["failing"] && bench.all.first?.cause.count == 2)
        bench.dismiss(.failing)
        look(&bench, reloads: reloads)
        bench.post("b again", host: "b", notes: failure)
        look(&bench, reloads: reloads)
        bench.post("d", host: "d")
        look(&bench, reloads: reloads)
        #expect(bench.incidents == ["failing dismissed", "failing recovered"])
    }

    @Test(arguments: [false, true])
    func `runs from the future hide no later failure`(reloads: Bool) {
        var bench: MonitorBench = bench { _ in }
        for number in 0..<30 { bench.post("\(number)", start: 3_000 + number) }
        bench.wait(20)
        bench.post("now", notes: failure)
        look(&bench, reloads: reloads)
        look(&bench, reloads: reloads, after: 4_000)
        #expect(bench.incidents == ["failing"])
        bench.post("well")
        look(&bench, reloads: reloads)
        #expect(bench.incidents == ["failing recovered"])
    }

    @Test(arguments: [false, true])
    func `a host whose clock is an hour ahead fails and recovers`(reloads: Bool) {
        var bench: MonitorBench = bench { _ in }
        bench.post("1", start: 3_600, lasting: 1, notes: failure)
        look(&bench, reloads: reloads, after: 10)
        #expect(bench.incidents == ["failing"])
        bench.post("2", start: 3_620, lasting: 1)
        look(&bench, reloads: reloads)
        #expect(bench.incidents == ["failing recovered"])
    }

    @Test(arguments: [false, true])
    func `a run from the future satisfies no later due time`(reloads: Bool) {
        var bench: MonitorBench = bench { $0.schedule = .interval(seconds: 600) }
        bench.post("future", start: 3_000)
        look(&bench, reloads: reloads)
        look(&bench, reloads: reloads, after: 1_400)
        #expect(bench.incidents == ["overdue"])
    }

    @Test(arguments: [nil, 110] as [Int?], [false, true])
    func `a run that fails after a later one has succeeded opens an incident`(
        lasting: Int?, reloads: Bool
    ) {
        var bench: MonitorBench = bench { _ in }
        bench.post("long", start: -100, lasting: nil)
        bench.post("short", start: -50, lasting: 1)
        look(&bench, reloads: reloads, after: 10)
        bench.post("long", start: -100, lasting: lasting, notes: failure)
        look(&bench, reloads: reloads)
        #expect(bench.incidents == ["failing"])
        bench.post("next")
        look(&bench, reloads: reloads)
        #expect(bench.incidents == ["failing recovered"])
    }

    @Test(arguments: [false, true])
    func `the outcome ok ends a run without a duration`(reloads: Bool) {
        var bench: MonitorBench = bench { $0.maxDurationSeconds = 60 }
        bench.post("1", start: 0, notes: failure)
        bench.post("2", start: 1, lasting: nil)
        look(&bench, reloads: reloads)
        bench.post("2", start: 1, lasting: nil, notes: Self.success)
        look(&bench, reloads: reloads)
        look(&bench, reloads: reloads, after: 100)
        bench.post("2", start: 1, lasting: nil)
        look(&bench, reloads: reloads)
        look(&bench, reloads: reloads, after: 100)
        #expect(bench.incidents == ["failing recovered"])
    }
}
