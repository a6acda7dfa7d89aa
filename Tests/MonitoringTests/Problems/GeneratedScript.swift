import Bytes
import Monitoring
import PeerWire
import Records
import Times

/// A seeded history of one script: healthy in a way that resembles a problem, or with one planted problem.
struct GeneratedScript {
    /// A trait that makes a healthy script look unhealthy.
    enum Disguise: CaseIterable {
        case none, followsUTC, extraRuns, outage, movedWeeksAgo, movedDaysAgo, young, futureRun
        case wideDurations, shortAndLongRuns, quickFailuresEarlier, slowHostTakesOver, neverStops

        /// Whether a problem can be told reliably in such a history.
        var allowsProblems: Bool {
            [.none, .followsUTC, .extraRuns, .outage, .movedWeeksAgo, .futureRun].contains(self)
        }
    }

    private struct Run {
        var start: Int
        var seconds: Double
        var isFailed: Bool = false
        var isOpen: Bool = false
        var host: UInt8 = 0
    }

    private static let day: Int = GeneratedStarts.day

    let zone: ZoneRules
    let trigger: Trigger
    let disguise: Disguise
    private(set) var planted: ScriptProblem?
    private(set) var nowSeconds: Int
    private var dice: HistoryDice
    private var runs: [Run] = []
    private let usualSeconds: Double
    private var jitter: Int = 0

    var now: Timestamp { Timestamp(microseconds: Int64(nowSeconds) * 1_000_000) }

    init(seed: UInt64) {
        dice = HistoryDice(source: RandomSource(seed: seed))
        zone = dice.pick(RuleZones.all)
        trigger = dice.pick(Trigger.allCases)
        disguise = dice.pick(Disguise.allCases + [.none, .none, .extraRuns, .outage])
        usualSeconds = dice.pick([0.3, 4, 20, 60, 120])
        nowSeconds = 1_798_761_600 + dice.number(0...365 * Self.day)
        let change: Int = zone.period(at: nowSeconds).end
        if change != .max, dice.chance(50) {
            nowSeconds = change + dice.number(-3_600...dice.pick([1, 3, 20]) * Self.day)
        }
        let starts: [Int] = starts()
        makeRuns(starts)
        if disguise.allowsProblems, dice.chance(60) {
            plant(dice.pick([.overdue, .overdue, .overdue, .failing, .hung, .slower]))
        }
        applyDisguise()
    }

    var history: ScriptHistory {
        var hosts: [[CountedRun]] = [[], []]
        for (index, run) in runs.sorted(by: { $0.start < $1.start }).enumerated() {
            let isRunning: Bool =
                run.start <= nowSeconds && run.start + Int(run.seconds) > nowSeconds
            hosts[Int(run.host)].append(
                CountedRun(
                    sequenceNumber: UInt64(index), start: Int64(run.start) * 1_000_000,
                    duration: run.isOpen || isRunning
                        ? CountedRun.running : UInt64(run.seconds * 1e6),
                    isFailed: run.isFailed))
        }
        return ScriptHistory(
            key: ScriptKey(application: [], fileName: [], scriptName: [1]),
            hosts: hosts.enumerated().filter { !$1.isEmpty }.map {
                HostHistory(hostName: [UInt8($0)], runs: $1)
            })
    }

    private mutating func starts() -> [Int] {
        // The first month's end of a script looks the same as a script that has died.
        let days: Int =
            disguise == .young && trigger != .monthEnd ? dice.number(1...13) : trigger.days
        let range: Range<Int> = nowSeconds - days * Self.day..<nowSeconds + 1
        func generate(_ trigger: Trigger) -> [Int] {
            var generator = GeneratedStarts(
                zone: disguise == .followsUTC && trigger.isScheduled ? .utc : zone, range: range,
                dice: HistoryDice(source: RandomSource(seed: dice.source.next())))
            return generator.starts(of: trigger)
        }
        var starts: [Int] = generate(trigger)
        if disguise == .movedWeeksAgo || disguise == .movedDaysAgo, trigger.isScheduled,
            starts.count > 30
        {
            var moved: Int = nowSeconds - dice.number(2 * Self.day...7 * Self.day)
            // Until the new schedule has run twice, nothing tells a change from a miss.
            moved = min(moved, starts[starts.count - 2])
            if disguise == .movedWeeksAgo {
                moved = min(moved - 14 * Self.day, starts[starts.count - 18])
            }
            starts =
                generate(dice.chance(70) ? trigger : .daily).filter { $0 < moved }
                + starts.filter { $0 >= moved }
        }
        if disguise == .outage, starts.count > 30 {
            let end: Int = starts[starts.count - dice.number(3...starts.count / 2)]
            let length: Int = dice.pick([3 * 3_600, Self.day, 3 * Self.day, 9 * Self.day])
            starts.removeAll { (end - length..<end).contains($0) }
        }
        return starts
    }

    private mutating func makeRuns(_ starts: [Int]) {
        let sigma: Double =
            disguise == .wideDurations ? dice.pick([0.8, 1.2]) : dice.pick([0.05, 0.2, 0.4])
        let isSparse: Bool = [.daily, .weekdays, .chosenDays, .weekly, .monthly].contains(trigger)
        jitter = trigger == .afterEnd ? 0 : dice.pick([0, 2, 10, 30, 60, isSparse ? 300 : 90])
        let (delay, isLateOnly): (Int, Bool) = (dice.pick([0, 0, 0, 20, 130]), dice.chance(50))
        var lag: Int = 0
        for start in starts {
            let offset: Int = delay + lag + dice.number((isLateOnly ? 0 : -jitter)...jitter)
            runs.append(
                Run(start: start + offset, seconds: usualSeconds * dice.factor(sigma: sigma)))
            if trigger == .afterEnd { lag += Int(runs[runs.count - 1].seconds) }
        }
        runs.removeAll { $0.start > nowSeconds }
        for index in runs.indices.dropLast(3) { runs[index].isFailed = dice.chance(2) }
    }

    private mutating func plant(_ problem: ScriptProblem) {
        let (now, week): (Int, Int) = (nowSeconds, 7 * Self.day)
        guard runs.count >= 12 else { return }
        switch problem {
        case .overdue:
            guard trigger.isScheduled,
                let last = runs.lastIndex(where: { $0.start < now - 7_500 - 6 * jitter })
            else { return }
            let missed: Int =
                disguise == .movedWeeksAgo || runs.count < 25
                ? 1 : dice.pick([1, 1, 2, 5, runs.count / 5])
            // Where due times are vague, one miss does not show.
            let least: Int = trigger == .driftingOfficeHours ? 4 : trigger == .randomDelay ? 3 : 1
            runs.removeSubrange((last + 1 - max(missed, least))...)
            for index in runs.indices.suffix(3) { runs[index].isFailed = false }
        case .failing:
            for index in runs.indices.suffix(dice.number(2...4)) { runs[index].isFailed = true }
        case .hung:
            let age: Int = 1_800 + Int(usualSeconds * 10)
            guard let index = runs.lastIndex(where: { $0.start < now - age }),
                runs[index].start > now - 4 * week
            else { return }
            (runs[index].isOpen, runs[index].isFailed) = (true, false)
            runs.removeSubrange((index + 1)...)
        case .slower:
            let (since, factor): (Int, Double) = (
                now - week - dice.number(0...3 * Self.day), dice.pick([3, 4, 10])
            )
            guard usualSeconds >= 20, usualSeconds * factor < 300, trigger != .afterEnd,
                runs.count(where: { $0.start > now - week }) >= 5,
                runs.count(where: { (now - 5 * week..<since).contains($0.start) }) >= 12
            else { return }
            for index in runs.indices where runs[index].start > since {
                runs[index].seconds *= factor
            }
        }
        planted = problem
    }

    private mutating func applyDisguise() {
        guard let first = runs.first, let last = runs.last else { return }
        let lately: Int = nowSeconds - 7 * Self.day
        switch disguise {
        case .extraRuns:
            // A run by hand after the last failure would rightly end the problem.
            let end: Int = planted == nil ? nowSeconds : last.start
            for _ in 0..<min(runs.count * dice.pick([5, 15, 40]) / 100, 100) {
                var extra = Run(start: dice.number(first.start...end), seconds: usualSeconds)
                if planted == .slower, extra.start > lately { extra.seconds = last.seconds }
                runs.append(extra)
            }
        case .futureRun:
            runs.append(
                Run(
                    start: nowSeconds + dice.number(600...90_000), seconds: 9_000,
                    isFailed: planted == nil))
        case .shortAndLongRuns:
            // The share of long runs differs from week to week, as the work does.
            let shares: [Int] = (0..<8).map { _ in dice.number(38...56) }
            for index in runs.indices
            where !dice.chance(shares[runs[index].start / (7 * Self.day) % 8]) {
                runs[index].seconds /= 10
            }
        case .quickFailuresEarlier:
            for index in runs.indices.dropLast(3)
            where runs[index].start < lately && dice.chance(70) {
                (runs[index].seconds, runs[index].isFailed) = (0.1, true)
            }
        case .slowHostTakesOver where trigger == .busyPeople:
            for index in runs.indices where dice.chance(runs[index].start > lately ? 85 : 15) {
                (runs[index].host, runs[index].seconds) = (1, runs[index].seconds * 5)
            }
        case .neverStops:
            for index in runs.indices {
                (runs[index].isOpen, runs[index].isFailed) = (true, false)
            }
        default: break
        }
    }
}
