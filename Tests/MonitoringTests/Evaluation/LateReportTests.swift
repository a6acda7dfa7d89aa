import PeerWire
import Records
import Testing

@testable import Ledger
@testable import Monitoring

/// Failures that come to light long after their runs started.
struct LateReportTests {
    private static let hour: Int = 3_600

    /// The incidents of a run that started 60 hours ago. `loads`: the monitor is made after its
    /// report.
    private func incidents(
        reportedHour: Int?, loads: Bool, suppresses: Bool = false, hasSuccess: Bool = false
    ) -> [String] {
        var bench = MonitorBench()
        if !loads {
            bench.create { _ in }
            bench.wait()
        }
        bench.post("lost", start: -60 * Self.hour, lasting: nil)
        if hasSuccess { bench.post("next", start: -10) }
        let time: String =
            reportedHour.map { RFC3339.text(MonitorBench.time($0 * Self.hour)) } ?? ""
        bench.log.suppressesAlerts = suppresses
        bench.post(
            "lost", start: -60 * Self.hour, lasting: nil,
            notes: #"[{"outcome":"failed","reported_at":"\#(time)"}]"#)
        if loads { bench.create { _ in } }
        bench.wait(600)
        bench.takeOver()
        return bench.incidents
    }

    @Test(arguments: [false, true], [false, true])
    func `a recent report opens an incident, also just after the next success`(
        loads: Bool, hasSuccess: Bool
    ) {
        #expect(incidents(reportedHour: 0, loads: loads, hasSuccess: hasSuccess) == ["failing"])
    }

    @Test(arguments: [false, true])
    func `an old report opens one too, unless it was posted without alerts`(loads: Bool) {
        #expect(incidents(reportedHour: -25, loads: loads) == ["failing"])
        #expect(incidents(reportedHour: nil, loads: loads) == ["failing"])
        #expect(incidents(reportedHour: 0, loads: loads, suppresses: true) == [])
    }

    @Test func `a report in the future counts from its recording`() {
        var bench = MonitorBench()
        bench.post(
            "lost", start: -60 * Self.hour, lasting: nil,
            notes: #"[{"outcome":"failed","reported_at":"2999-01-01T00:00:00Z"}]"#)
        bench.wait(8 * 24 * Self.hour)
        bench.create { _ in }
        bench.wait(600)
        #expect(bench.incidents == [])
    }
}
