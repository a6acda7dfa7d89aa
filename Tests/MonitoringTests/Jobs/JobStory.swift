import Bytes

/// A seeded stretch in the life of a script: its scheduled runs, what goes wrong, and what people do. In
/// the end every host stops for good. Times are seconds from the monitor's creation.
struct JobStory {
    struct Run {
        var script = "job"
        let host: String
        let start: Int
        var seconds = 20
        var fails = false
        var losesStop = false
    }

    enum Step {
        case start(Run)
        case stop(Run)
        /// The problems that are open then: of one host, or without naming any.
        case dismiss(host: String?)
        case retire(host: String)
        case mute(seconds: Int)
        case restart
        case look

        var host: String? {
            switch self {
            case .start(let run), .stop(let run): run.host
            case .dismiss(let host): host
            case .retire(let host): host
            case .mute, .restart, .look: nil
            }
        }
    }

    let period: Int
    /// Whether the monitor has the period as its interval. Otherwise it observes.
    let isStated: Bool
    let hosts: [String]
    /// Before the monitor.
    private(set) var history: [Run] = []
    private(set) var steps: [(time: Int, step: Step)] = []
    private var dice: HistoryDice

    init(seed: UInt64) {
        dice = HistoryDice(source: RandomSource(seed: seed))
        period = dice.pick([4 * 3_600, 86_400, 86_400])
        isStated = dice.chance(30)
        hosts = Array(["a", "b", "c"].prefix(dice.number(1...3)))
        let length = dice.number(4...14) * period
        for host in hosts { addRuns(on: host, until: dice.number(length / 3...length)) }
        for _ in 0..<dice.number(0...8) { addAction(at: dice.number(1...length)) }
        for _ in 0..<4 { steps.append((dice.number(1...length), .look)) }
        // Long enough for twice the longest gap, and for every muting.
        for time in stride(from: 3 * period, to: length + 36 * period, by: 3 * period) {
            steps.append((time, .look))
        }
        steps = steps.enumerated().sorted { ($0.1.time, $0.0) < ($1.1.time, $1.0) }.map(\.1)
    }

    private mutating func addRuns(on host: String, until end: Int) {
        var due = dice.number(1...period / 900) * 900 - 100
        history += (1...dice.number(16...30)).reversed().map {
            Run(host: host, start: due - $0 * period)
        }
        var script = "job"
        while due < end {
            defer { due += period }
            if dice.chance(3) { due += 3_600 }
            if dice.chance(2) { script = "renamed" }
            guard dice.chance(88) else {
                if dice.chance(60) { runByHand(script, on: host, at: due + period / 4) }
                continue
            }
            let delay = dice.chance(15) ? dice.number(-600...period / 6) : 0
            add(
                Run(
                    script: script, host: host, start: max(due + delay, 1), fails: dice.chance(20),
                    losesStop: dice.chance(5)))
        }
        if dice.chance(60) { runByHand(script, on: host, at: due + period / 4) }
    }

    private mutating func runByHand(_ script: String = "job", on host: String, at time: Int) {
        let gap = dice.pick([300, 300, period + 700])
        for count in 0..<dice.number(1...4) {
            add(Run(script: script, host: host, start: time + count * gap, fails: dice.chance(40)))
        }
    }

    private mutating func add(_ run: Run) {
        steps.append((run.start, .start(run)))
        if !run.losesStop { steps.append((run.start + run.seconds, .stop(run))) }
    }

    private mutating func addAction(at time: Int) {
        switch dice.number(0...9) {
        case 0...2: steps.append((time, .dismiss(host: dice.pick(hosts))))
        case 3: steps.append((time, .dismiss(host: nil)))
        case 4: steps.append((time, .retire(host: dice.pick(hosts))))
        case 5: steps.append((time, .mute(seconds: dice.number(600...2 * period))))
        case 6: add(Run(host: "laptop", start: time, fails: dice.chance(40)))
        default: steps.append((time, .restart))
        }
    }
}
