import Bytes
import PeerWire
import Records
import Sampling
import Testing

@testable import Ledger
@testable import Monitoring

/// The same events and commands, once with a gateway that nothing disturbs and once with gateways that are
/// killed, paused and doubled, and whose reads and reports are lost, late and repeated.
struct MonitorSimulationTests {
    private typealias Action = (inout MonitorBench) -> Void

    private static let duration: Int = 900

    /// Draws the clients' actions for each second.
    private static func script(_ random: inout RandomSource) -> [Int: [Action]] {
        var actions: [Int: [Action]] = [:]
        for (name, host) in [("x", "a"), ("x", "b"), ("y", "a")] {
            for start in stride(from: 60, to: duration, by: 60) where random.below(5) > 0 {
                let id: String = "\(name)-\(host)-\(start)"
                let lasting: Int =
                    random.below(5) == 0 ? 25 + random.below(70) : 1 + random.below(8)
                let notes: String? = random.below(3) == 0 ? MonitorBench.failure : nil
                let begin: Action = {
                    $0.post(id, script: name, host: host, start: start, lasting: nil)
                }
                let stop: Action = {
                    $0.post(
                        id, script: name, host: host, start: start, lasting: lasting, notes: notes)
                }
                let form: Int = random.below(6)
                if form > 1 || lasting > 30 { actions[start, default: []].append(begin) }
                actions[start + lasting, default: []].append(stop)
                if form == 1 || form == 2 {
                    actions[start + lasting + 1 + random.below(9), default: []].append(
                        form == 1 ? begin : stop)
                }
            }
        }
        addMonitors(to: &actions, &random)
        return actions
    }

    private static func addMonitors(to actions: inout [Int: [Action]], _ random: inout RandomSource)
    {
        for number in 0..<7 {
            var rule = MonitorRule()
            rule.query = ["", "script:x", "host:a", "file"][random.below(4)]
            rule.failedQuery = random.below(4) == 0 ? "failed" : ""
            rule.grouping = [MonitorRule.Grouping.whole, .script, .host][random.below(3)]
            rule.schedule =
                [MonitorSchedule.none, .cron("* * * * *", zone: ""), .interval(seconds: 60)][
                    random.below(3)]
            (rule.graceSeconds, rule.maxDurationSeconds) = (5, random.below(2) == 0 ? 20 : 0)
            (rule.failures, rule.misses) = (1 + random.below(2), 1 + random.below(2))
            let chosen: MonitorRule = rule
            actions[number < 4 ? 0 : random.below(duration), default: []].append {
                $0.create("m\(number)") { $0 = chosen }
            }
        }
        for number in 0..<60 {
            let second: Int = random.below(duration)
            actions[second, default: []].append {
                $0.create("brief\(number)") { $0.grouping = .host }
            }
            actions[second + random.below(20), default: []].append {
                $0.command(.delete(name: "brief\(number)"))
            }
        }
    }

    /// The incidents of each key in their order, without what depends on when they were found.
    private static func outcome(_ bench: MonitorBench) -> [String: [String]] {
        var lists: [String: [String]] = [:]
        for incident in bench.all where !incident.monitorName.hasPrefix("brief") {
            let due: Int64 = incident.cause.dueAt?.microseconds ?? 0
            let ending: String =
                incident.closure.map { "\($0.ending) by \($0.run?.value ?? 0)" } ?? "open"
            lists[
                "\(incident.monitorName) \(incident.key.problem) \(incident.key.subject)",
                default: []
            ]
            .append("due \(due), \(ending)")
        }
        return lists
    }

    @Test(arguments: 1...UInt64(sampleSize(12)))
    func `disturbed gateways find exactly the incidents of an undisturbed one`(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let actions: [Int: [Action]] = Self.script(&random)
        var (oracle, bench): (MonitorBench, MonitorBench) = (MonitorBench(), MonitorBench())
        bench.log.sliceLimit = 1 + random.below(8)
        var engines: [MonitorEngine] = []
        var network: [(due: Int, report: MonitorReport)] = []
        for second in 0..<Self.duration + 120 {
            (oracle.seconds, bench.seconds) = (second, second)
            for action in actions[second] ?? [] {
                action(&oracle)
                action(&bench)
            }
            oracle.settle()
            if !engines.isEmpty, random.below(25) == 0 { engines.removeFirst() }
            if random.below(engines.isEmpty ? 15 : 60) == 0, engines.count < 2 {
                engines.append(bench.newEngine())
            }
            for _ in 0..<random.below(12) {
                for index in engines.indices {
                    for report in bench.turn(&engines[index], losesReads: random.below(10) == 0) {
                        for _ in 0..<random.below(3) {
                            network.append(
                                (second + (random.below(3) == 0 ? random.below(30) : 0), report))
                        }
                    }
                }
                for (due, report) in network where due <= second { bench.apply(report) }
                network.removeAll { $0.due <= second }
            }
        }
        bench.engine = engines.first
        oracle.wait(3)
        bench.wait(3)
        let (expected, found): ([String: [String]], [String: [String]]) = (
            Self.outcome(oracle), Self.outcome(bench)
        )
        for key in Set(expected.keys).union(found.keys).sorted() {
            #expect(found[key] == expected[key], "\(key)")
        }
        #expect(expected.values.joined().count > 10)
    }
}
