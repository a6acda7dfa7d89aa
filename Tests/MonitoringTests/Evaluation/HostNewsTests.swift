import Records
import Testing

struct HostNewsTests {
    @Test func `the news of one monitor do not delay another's`() {
        var bench = MonitorBench()
        for name in ["a", "b"] { bench.create(name) { $0.query = "script:\(name)" } }
        bench.wait()
        for name in ["a", "b"] {
            bench.post(name, script: name, notes: MonitorBench.failure)
            bench.wait(2)
        }
        #expect(bench.all.count == 2)
    }

    @Test func `the incidents of one host do not push another host's out of a message`() {
        var bench = MonitorBench()
        bench.create { $0.grouping = .script }
        bench.wait()
        for number in 1...30 {
            bench.post("a\(number)", script: "job\(number)", notes: MonitorBench.failure)
        }
        bench.post("b", script: "lone", host: "b", notes: MonitorBench.failure)
        let lone = bench.log.end.advanced(by: -1)
        bench.wait()
        #expect(bench.all.count == 31)
        #expect(bench.all.firstIndex { $0.cause.run == lone } == 1)
    }
}
