import PeerWire
import Records
import Testing

@testable import Ledger
@testable import Monitoring

/// Runs that were posted with `alerts=false`. Each case also runs with alerts, and must then open its incident.
struct SuppressedRunTests {
    private static let hour: Int = 3_600

    /// The incidents of a gateway that reads the runs from the log, or loads them as a history.
    private func incidents(
        suppresses: Bool, loads: Bool, waiting seconds: Int = 600,
        rule: (inout MonitorRule) -> Void,
        posts: (inout MonitorBench) -> Void
    ) -> [String] {
        var bench = MonitorBench()
        if !loads {
            bench.create("m", rule)
            bench.wait()
        }
        bench.log.suppressesAlerts = suppresses
        posts(&bench)
        if loads { bench.create("m", rule) }
        bench.wait(seconds)
        bench.takeOver()
        return bench.incidents
    }

    @Test(arguments: [false, true], [false, true])
    func `failed, open and long runs open no incident`(suppresses: Bool, loads: Bool) {
        let found: [String] = incidents(suppresses: suppresses, loads: loads) {
            $0.maxDurationSeconds = 60
        } posts: {
            $0.post("open", start: -200, lasting: nil)
            $0.post("long", lasting: 100, notes: MonitorBench.failure)
        }
        #expect(found.sorted() == (suppresses ? [] : ["failing", "hung", "slower"]))
    }

    @Test(arguments: [false, true], [false, true])
    func `a failure that overlaps a success opens none`(suppresses: Bool, loads: Bool) {
        let found: [String] = incidents(suppresses: suppresses, loads: loads) { _ in
        } posts: {
            $0.post("short", start: -50, lasting: 1)
            $0.post("long", start: -100, lasting: 90, notes: MonitorBench.failure)
        }
        #expect(found == (suppresses ? [] : ["failing"]))
    }

    @Test(arguments: [false, true], [false, true])
    func `a history that ended before its import is not overdue`(suppresses: Bool, loads: Bool) {
        let found: [String] = incidents(suppresses: suppresses, loads: loads) {
            ($0.schedule, $0.grouping) = (.observed, .script)
        } posts: {
            for hour in (5...99).reversed() { $0.post("\(hour)", start: -hour * Self.hour) }
        }
        #expect(found == (suppresses ? [] : ["overdue"]))
    }

    @Test(arguments: [false, true])
    func `a miss after the import is reported`(loads: Bool) {
        let found: [String] = incidents(suppresses: true, loads: loads, waiting: 2 * Self.hour) {
            ($0.schedule, $0.grouping) = (.observed, .script)
        } posts: {
            for hour in (0...99).reversed() { $0.post("\(hour)", start: -hour * Self.hour) }
        }
        #expect(found == ["overdue"])
    }

    @Test(arguments: [false, true])
    func `an announced time counts`(loads: Bool) {
        let due: String = RFC3339.text(MonitorBench.time(-3 * Self.hour))
        let found: [String] = incidents(suppresses: true, loads: loads) {
            $0.schedule = .observed
        } posts: {
            $0.post("1", start: -48 * Self.hour, notes: #"[{"next_due":"\#(due)"}]"#)
        }
        #expect(found == ["overdue"])
    }

    @Test(arguments: [false, true])
    func `a later failure is reported`(loads: Bool) {
        let found: [String] = incidents(suppresses: true, loads: loads) { _ in
        } posts: {
            $0.post("imported", start: -100, notes: MonitorBench.failure)
            $0.log.suppressesAlerts = false
            $0.post("new", notes: MonitorBench.failure)
        }
        #expect(found == ["failing"])
    }
}
