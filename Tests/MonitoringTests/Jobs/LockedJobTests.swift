import Bytes
import PeerWire
import Records
import Sampling
import Testing
import Times

@testable import Ledger
@testable import Monitoring

/// Generated histories of a job under `daybook run` and a lock: one run hangs, and the next ones are skipped.
struct LockedJobTests {
    @Test(arguments: 0..<4)
    func `a run that is alive hangs until it ends, whatever follows it`(part: Int) {
        var faults: [String] = []
        for seed in stride(from: part, to: sampleSize(320), by: 4) {
            var job = LockedJob(seed: UInt64(seed))
            if let fault = job.play() { faults.append("seed \(seed): \(fault)") }
        }
        #expect(faults.isEmpty, "\(faults.count) histories, such as \(faults.prefix(8))")
    }

    @Test func `a run that was last found alive within its limit is excused by another host`() {
        var bench = MonitorBench()
        bench.log.writer = "daybook run"
        bench.create { $0.maxDurationSeconds = 3_600 }
        bench.post("killed", lasting: nil)
        bench.wait(600)
        bench.post("skipped", notes: LockedJob.note(earlierStart: 0))
        bench.wait(3_600)
        bench.post("next", host: "b")
        bench.wait(61)
        #expect(bench.incidents == ["hung recovered"])
    }

    @Test func `a run that is found alive past its limit waits for no outage`() {
        var bench = MonitorBench()
        bench.log.writer = "daybook run"
        bench.create { $0.maxDurationSeconds = 600 }
        bench.post("stuck", lasting: nil)
        bench.wait(590)
        bench.resumedAt = bench.wall
        bench.wait(61)
        #expect(bench.incidents.isEmpty)
        bench.post("skipped", notes: LockedJob.note(earlierStart: 0))
        bench.wait(61)
        #expect(bench.incidents == ["hung"])
    }

    @Test(arguments: [1, 4, JobRuns.resultLimit - 1])
    func `the page keeps a hang through runs that are misdated or have no spool`(count: Int) {
        var bench = MonitorBench()
        bench.log.writer = "daybook run"
        for number in 1...10 { bench.post("old \(number)", start: -number * 3_600, lasting: 20) }
        bench.post("stuck", lasting: nil)
        bench.wait(3_600)
        bench.post("skipped", notes: LockedJob.note(earlierStart: 0))
        bench.post("ahead", start: bench.seconds + 300, notes: LockedJob.note(earlierStart: 0))
        #expect(pageShowsHang(bench))
        for number in 0..<count {
            bench.wait(3_600)
            bench.post("blind \(number)", notes: LockedJob.unknownNote)
        }
        #expect(pageShowsHang(bench))
        bench.wait(3_600)
        bench.post("next", notes: LockedJob.note(earlierStart: nil))
        #expect(!pageShowsHang(bench))
    }

    @Test(arguments: [#""soon""#, "7", #""9999-12-31T23:59:59Z""#, "null"])
    func `a note without an earlier time names no run`(value: String) {
        var bench = MonitorBench()
        bench.log.writer = "daybook run"
        bench.create { $0.maxDurationSeconds = 60 }
        bench.post("killed", lasting: nil)
        bench.wait(600)
        bench.post("next", notes: #"[{"outcome":"ok","earlier_run_start":\#(value)}]"#)
        bench.wait(61)
        #expect(bench.incidents == ["hung recovered"])
    }
}

private struct LockedJob {
    private enum Ending: CaseIterable {
        case succeeds, isKilled, hostReboots
        /// The run dies with its spool, so nothing reports its end.
        case spoolIsLost
        case isDismissed
    }

    private var bench: MonitorBench = .init()
    private var dice: HistoryDice
    private let period: Int
    private let grouping: MonitorRule.Grouping
    /// Seconds by which the clock of the job's host is ahead.
    private let lead: Int
    /// Whether skipped runs fail, as under a plain `flock -n`.
    private let skipsFail: Bool
    /// Good runs on another host between two of the job's.
    private let otherRuns: Int
    private let skipCount: Int
    private var hungAt: Int = 0
    private var isStored: Bool = true

    init(seed: UInt64) {
        dice = HistoryDice(source: RandomSource(seed: seed))
        period = dice.pick([3_600, 86_400])
        grouping = dice.pick([.whole, .script, .host])
        lead = dice.chance(20) ? 300 : 0
        skipsFail = dice.chance(20)
        // The large counts exceed `JobRuns.resultLimit`, and as days also the history.
        otherRuns = grouping == .whole ? dice.pick([0, 1, 70]) : dice.pick([0, 1])
        skipCount = dice.chance(otherRuns == 0 ? 60 : 0) ? 70 : dice.number(1...4)
    }

    static let unknownNote = #"[{"outcome":"ok","earlier_run_unknown":true}]"#

    static func note(earlierStart: Int?, isFailed: Bool = false) -> String {
        let member = earlierStart.map {
            #","earlier_run_start":"\#(RFC3339.text(MonitorBench.time($0)))""#
        }
        return #"[{"outcome":"\#(isFailed ? "failed" : "ok")"\#(member ?? "")}]"#
    }

    /// Returns the first thing that is wrong.
    mutating func play() -> String? {
        begin()
        for number in 0..<skipCount {
            skip()
            if number > 0 || dice.chance(50) { disturb() }
            guard hangs == ["hung"] else { return "\(hangs) after \(number + 1) skipped runs" }
            if number % 16 == 0, let fault = pageFault(hangs: true) { return fault }
        }
        let ending = dice.pick(Ending.allCases)
        end(ending)
        if ending != .spoolIsLost, hangs == ["hung"] { return "it hangs after \(ending)" }
        for _ in 0..<3 {
            if ending == .isDismissed { skip() } else { run(earlierStart: nil) }
            if dice.chance(50) { bench.takeOver() }
        }
        let expected = [Ending.succeeds: "recovered", .isDismissed: "dismissed"][ending]
        guard hangs.count == 1, hangs != ["hung"],
            skipsFail || expected.map({ hangs == ["hung \($0)"] }) ?? true
        else { return "\(hangs) in the end, after \(ending)" }
        guard ending != .isDismissed else { return nil }
        return bench.book.incidents.open.isEmpty
            ? pageFault(hangs: false) : "\(bench.incidents) after \(ending) and good runs"
    }

    private var hangs: [String] { bench.incidents.filter { $0.hasPrefix("hung") } }

    /// Good runs, the monitor, and the start of the run that hangs.
    private mutating func begin() {
        bench.log.writer = "daybook run"
        for number in 1...10 { bench.post("old \(number)", start: -number * period, lasting: 20) }
        let (grouping, isLearned) = (grouping, grouping != .whole && dice.chance(50))
        bench.create {
            $0.grouping = grouping
            if isLearned { $0.checks = .hung } else { $0.maxDurationSeconds = 900 }
        }
        bench.wait()
        hungAt = bench.seconds + lead
        bench.post("hung", start: hungAt, lasting: nil)
    }

    private mutating func skip() {
        run(earlierStart: hungAt, isFailed: skipsFail)
        for number in 0..<otherRuns { bench.post("other \(bench.seconds) \(number)", host: "b") }
        bench.wait(61)
    }

    private mutating func run(earlierStart: Int?, isFailed: Bool = false) {
        bench.wait(period - 61)
        let (id, start) = ("run \(bench.seconds)", bench.seconds + lead)
        bench.post(id, start: start, lasting: nil)
        bench.post(
            id, start: start, notes: Self.note(earlierStart: earlierStart, isFailed: isFailed))
        bench.wait(61)
    }

    private mutating func disturb() {
        switch dice.number(0...(skipCount > 4 ? 30 : 5)) {
        case 0: bench.engine = nil
        case 1: (bench.engine, bench.resumedAt) = (nil, bench.wall)
        case 2: bench.log.append(action: RemovalRecord.action, at: bench.wall)
        case 3 where otherRuns <= 1:
            bench.log.remove("hung", action: RemovalRecord.action, at: bench.wall)
            isStored = false
        case 4:
            // A skipped run that has waited in the spool.
            let start = max(bench.seconds - period / 2 + lead, hungAt + 1)
            let notes = Self.note(earlierStart: hungAt, isFailed: skipsFail)
            if otherRuns == 0 { bench.post("late \(bench.seconds)", start: start, notes: notes) }
        case 5 where otherRuns == 0:
            // Skipped runs that could not search their spool.
            for _ in 0..<dice.pick([1, 6, 40]) {
                let (id, start) = ("blind \(bench.seconds)", bench.seconds + lead)
                bench.post(id, start: start, notes: Self.unknownNote)
                bench.wait(1)
            }
            if dice.chance(50) { bench.engine = nil }
        default: return
        }
        bench.wait(20)
        bench.wait(61)
    }

    private mutating func end(_ ending: Ending) {
        let seconds = bench.seconds + lead - hungAt
        switch ending {
        case .succeeds, .isKilled:
            let notes = Self.note(earlierStart: nil, isFailed: ending == .isKilled)
            bench.post("hung", start: hungAt, lasting: seconds, notes: notes)
        case .hostReboots:
            let notes = #"[{"outcome":"failed","reported_at":"\#(RFC3339.text(bench.wall))"}]"#
            bench.post("hung", start: hungAt, lasting: nil, notes: notes)
        case .spoolIsLost: break
        case .isDismissed: bench.dismiss(.hung, host: "a")
        }
        bench.wait(61)
        bench.wait(61)
    }

    /// Reads the Scripts page, which has no incidents here and so sees only the runs of its history.
    private func pageFault(hangs: Bool) -> String? {
        let isInHistory = isStored && bench.seconds < 30 * 86_400
        return pageShowsHang(bench, lead: lead) != hangs && (isInHistory || !hangs)
            ? "the page says otherwise at \(bench.seconds)" : nil
    }
}

private func pageShowsHang(_ bench: MonitorBench, lead: Int = 0) -> Bool {
    var reader = HistoryReader(now: bench.wall)
    while !reader.isOver {
        reader.take(bench.log.slice(for: reader.question(EventFilter())), end: bench.log.end)
    }
    let now = bench.wall.advanced(byMicroseconds: lead * MonitorPeriod.second)
    let found = reader.histories.flatMap { ScriptAssessment($0, zone: .utc, now: now).findings }
    return found.contains { $0.problem == .hung }
}
