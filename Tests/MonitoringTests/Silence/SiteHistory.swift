import Bytes

/// A seeded history of a site: two scheduled jobs, their monitor, its targets, and what goes wrong.
///
/// Times are seconds, and runs are due at every multiple of `period`. The history ends late in a period,
/// when every grace and limit has passed, so the state of a job does not depend on their exact values.
struct SiteHistory {
    struct Run {
        let job: Int
        let start: Int
        /// nil in the event of its start.
        var hasFailed: Bool?
    }

    enum Step {
        case post(Run)
        case stopDaybook, startDaybook, takeOver
        case target(Int, isUp: Bool)
        case edit(grace: Int, maxDuration: Int)
        case addTarget
        case mute(until: Int)
        case quietTime(job: Int, until: Int)
        case unmute
        case dismiss(job: Int)
        case retire(job: Int)
        case wait
    }

    static let jobs: Range<Int> = 0..<2
    /// The last one is added later, if at all.
    static let targets: [String] = ["ntfy:phone", "json:hook", "ops@example.org"]
    static let runSeconds: Int = 20

    let period: Int
    /// nil for an interval.
    let cron: String?
    let isPerHost: Bool
    private(set) var grace: Int = 0
    /// From then on everything is up, and nothing is muted.
    let calm: Int
    let end: Int
    /// Good runs from before the monitor.
    private(set) var earlier: [Run] = []
    private(set) var steps: [(time: Int, step: Step)] = []
    private var outages: [Range<Int>] = []
    private var dice: HistoryDice

    init(seed: UInt64) {
        dice = HistoryDice(source: RandomSource(seed: seed))
        let schedule = dice.pick([
            (21_600, "0 */6 * * *"), (86_400, "0 0 * * *"), (604_800, "0 0 * * 1"),
        ])
        period = schedule.0
        cron = dice.chance(75) ? schedule.1 : nil
        isPerHost = dice.chance(50)
        calm = dice.number(2...14) * period + period * 6 / 10
        end = calm + period / 10
        grace = drawGrace()
        addOutages()
        for job in Self.jobs { addRuns(of: job) }
        for _ in 0..<dice.number(0...7) { addAction() }
        for time in stride(from: period * 14 / 10, to: calm, by: period) {
            steps.append((time, .wait))
        }
        for target in Self.targets.indices { steps.append((calm, .target(target, isUp: true))) }
        steps += [(end - 300, .wait), (end - 150, .wait), (end, .wait)]
        steps = steps.enumerated().sorted { ($0.1.time, $0.0) < ($1.1.time, $1.0) }.map(\.1)
    }

    private mutating func drawGrace() -> Int { dice.pick([600, 3_600, period / 4]) }

    /// Never close to a due time, where the order within a second would decide.
    private mutating func drawTime(after time: Int = 0, within length: Int = .max) -> Int {
        let drawn = time + dice.number(0...min(length, calm - time))
        return min(drawn / 600 * 600 + 900, calm)
    }

    private mutating func addOutages() {
        var time = 0
        for _ in 0..<dice.number(0...3) where time < calm {
            let start = drawTime(after: time)
            time = drawTime(after: start, within: dice.pick([0, period, 4 * period]))
            outages.append(start..<time)
            steps += [(start, .stopDaybook), (time, .startDaybook)]
        }
    }

    private func outage(at time: Int) -> Range<Int>? { outages.first { $0.contains(time) } }

    private mutating func addRuns(of job: Int) {
        enum Health { case good, failing, crashing, dead }
        earlier += (0..<dice.number(1...8)).reversed().map {
            Run(job: job, start: -$0 * period, hasFailed: false)
        }
        let hasSpool = dice.chance(60)
        var health = Health.good
        for due in stride(from: period, to: calm, by: period) {
            if dice.chance(35) { health = dice.pick([.good, .good, .failing, .crashing, .dead]) }
            let isCutOff = hasSpool && dice.chance(10)
            let sentAt = isCutOff ? drawTime(after: due, within: 3 * period) : 0
            if health != .dead { send(Run(job: job, start: due), notBefore: sentAt, hasSpool) }
            if health == .good || health == .failing {
                send(
                    Run(job: job, start: due, hasFailed: health == .failing), notBefore: sentAt,
                    hasSpool)
            }
            // Runs by hand would move the due times of an interval.
            guard cron != nil, health != .good, dice.chance(20) else { continue }
            for attempt in 0..<dice.number(1...4) {
                let start = due + period * 45 / 100 + attempt * 120
                send(
                    Run(job: job, start: start, hasFailed: dice.chance(50)), notBefore: 0, hasSpool)
            }
        }
    }

    /// An event that meets an outage is lost, unless the host has a spool.
    private mutating func send(_ run: Run, notBefore: Int, _ hasSpool: Bool) {
        var time = max(run.start + (run.hasFailed == nil ? 0 : Self.runSeconds), notBefore)
        while let outage = outage(at: time) {
            guard hasSpool else { return }
            time = min(outage.upperBound + 420, calm)
        }
        steps.append((time, .post(run)))
    }

    private mutating func addAction() {
        let (time, job) = (drawTime(), dice.number(0...1))
        let until = drawTime(after: time, within: 4 * period)
        guard outage(at: time) == nil, time < calm else { return }
        switch dice.number(0...13) {
        case 0...3:
            let target = dice.number(0...2)
            steps += [(time, .target(target, isUp: false)), (until, .target(target, isUp: true))]
        case 4...6:
            steps.append(
                (time, .edit(grace: drawGrace(), maxDuration: dice.pick([0, 900, 7_200]))))
        case 7: steps.append((time, .addTarget))
        case 8: steps.append((time, .mute(until: until)))
        case 9: steps.append((time, .quietTime(job: job, until: until)))
        case 10: steps.append((time, .unmute))
        case 11: steps.append((time, .dismiss(job: job)))
        case 12: steps.append((time, .retire(job: job)))
        default: steps.append((time, .takeOver))
        }
    }
}
