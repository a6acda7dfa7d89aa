package import Ledger
package import PeerWire
package import Records

/// How often a rule would have opened incidents: its runs are read, and then shown to the monitor's own
/// state machine as if each start and stop had been posted on time. Ask `question` and feed `take`
/// until `isOver`.
package struct MonitorRehearsal: Sendable {
    package struct Example: Sendable {
        package let problem: ScriptProblem
        package let time: Timestamp
        /// nil where the monitor does not tell scripts, or hosts, apart.
        package let scriptName: [UInt8]?
        package let hostName: [UInt8]?
    }

    /// The start or the stop of a run.
    private struct Step: Sendable {
        let time: Int64
        let isStop: Bool
        let host: Int32
        let run: Int32

        func precedes(_ other: Step) -> Bool {
            if time != other.time { return time < other.time }
            if host != other.host { return host < other.host }
            return run != other.run ? run < other.run : !isStop && other.isStop
        }
    }

    private struct Host: Sendable {
        let key: ScriptKey
        let history: HostHistory
        let script: UInt64
        let mark: UInt64
    }

    /// The runs of one script, or all of them if they are one job.
    private struct Part: Sendable {
        let hosts: [Host]
        /// Host names, keyed by their marks.
        let hostNames: [UInt64: [UInt8]]
        var state: MonitorState
        var journal: IncidentJournal = .init(MonitorBook())
        /// Last first.
        var steps: [Step]
        /// Until when its runs are known.
        let end: Timestamp
    }

    private static let standardDays: Int = 30
    static let exampleLimit: Int = 10
    /// Runs of a job in a monitor's preview. With more it covers fewer days, and the result is incomplete.
    private static let runLimit: Int = 100_000
    /// Work between two questions.
    private static let workPerTurn: Int = 8 * MonitorEngine.workPerTurn

    private let plan: MonitorPlan
    private let environment: MonitorEnvironment
    private let now: Timestamp
    private let start: Timestamp
    private let stored: MonitorRow?
    /// The days that it replays.
    package let days: Int
    /// The past is replayed without dismissals. Only the coverage follows `currentBook`.
    private let book: MonitorBook = .init()
    private let currentBook: MonitorBook
    private var loader: MonitorLoader?
    private var end: Sequence = .zero
    /// The histories of the parts that are left, last first.
    private var parts: [[ScriptHistory]] = []
    private var part: Part?
    private var runBytes: Int = 0
    package private(set) var isOver: Bool = false
    package private(set) var isComplete: Bool = true
    /// Why it is over without a result.
    package private(set) var failure: String?
    /// The number of runs in the last `days`.
    package private(set) var runCount: Int = 0
    package private(set) var scriptCount: Int = 0
    package private(set) var incidentCounts: [ScriptProblem: Int] = [:]
    /// The coverage that the monitor would have now.
    package private(set) var coverage: MonitorCoverage = .init()
    /// The newest incidents, newest first.
    package private(set) var examples: [Example] = []

    /// `stored`: the monitor that has the rule. Then nothing is replayed, and only the coverage is found.
    package init(
        _ plan: MonitorPlan, _ environment: MonitorEnvironment, now: Timestamp,
        book: MonitorBook = .init(), stored: MonitorRow? = nil
    ) {
        self.plan = plan
        self.environment = environment
        self.now = now
        (currentBook, days) = (book, stored == nil ? Self.standardDays : 0)
        start = now.daysBefore(days)
        self.stored = stored
        loader = MonitorLoader(
            plan, query: plan.query, days: days + plan.historyDays, before: nil, now: now)
    }

    package var heldBytes: Int { loader?.heldBytes ?? runBytes + (part?.steps.count ?? 0) * 24 }

    /// The first due times of a monitor that is made now. Those of an interval differ for each job, and are left out.
    package func dueTimes(count: Int) -> [Timestamp] {
        guard case .cron = plan.rule.schedule else { return [] }
        var times: [Timestamp] = []
        var missed: MissedRuns? = plan.statedSchedule.flatMap {
            MissedRuns(stated: $0, lastStart: nil, since: now)
        }
        while times.count < count, let due = missed?.last {
            times.append(due)
            missed?.count(upTo: times.count + 1, now: Timestamp(microseconds: .max))
        }
        return times
    }

    /// Once the runs are read it asks for nothing, which lets the gateway serve others in between.
    package func question(reach: EventReach) -> SliceRequest {
        loader?.question(reach: reach)
            ?? SliceRequest(
                from: end, until: end, form: .count, byteLimit: 1_024, filter: EventFilter())
    }

    package mutating func take(_ slice: Slice) {
        guard !isOver else { return }
        guard loader != nil else { return advance() }
        loader?.take(slice)
        guard let result = loader?.result else { return }
        end = loader?.before ?? .zero
        switch result {
        case .failure(let fault): (failure, isOver, loader) = (fault.message, true, nil)
        case .success(let runs): begin(runs)
        }
    }

    package mutating func stop() {
        if !isOver { (isOver, isComplete) = (true, false) }
    }

    mutating func begin(_ runs: LoadedRuns) {
        runBytes = loader?.heldBytes ?? 0
        (loader, isComplete) = (nil, runs.isComplete)
        let isOnePart: Bool = plan.rule.grouping == .whole || runs.histories.isEmpty
        parts = isOnePart ? [runs.histories] : runs.histories.reversed().map { [$0] }
        advance()
    }

    // MARK: Replaying

    mutating func advance() {
        var work: Int = Self.workPerTurn
        while work > 0 {
            guard var current = part.take() ?? nextPart(work: &work) else {
                isOver = true
                return
            }
            if !replay(&current, work: &work) { part = current }
        }
    }

    private mutating func nextPart(work: inout Int) -> Part? {
        guard let histories = parts.popLast() else { return nil }
        // No stored monitor has the greatest id, so a new rule gets nobody's mutes.
        var state = MonitorState(
            id: stored?.id ?? .max, plan, changedAt: stored?.changedAt ?? start, next: .zero)
        if let stored { state.watch.follow(stored, currentBook) }
        state.firstLookThrough = .never
        var (hosts, steps): ([Host], [Step]) = ([], [])
        // With too many runs it ends early. Leaving some out instead would look like misses.
        var total: Int = 0
        for host in histories.flatMap(\.hosts) {
            total += host.runs.count { $0.startedAt >= start }
        }
        let share: Double = Double(Self.runLimit) / Double(max(total, Self.runLimit))
        let end: Timestamp = start.advanced(
            byMicroseconds: Int(share * Double(days * MonitorPeriod.day)))
        if end < now { isComplete = false }
        for history in histories {
            var earlier = ScriptHistory(key: history.key, hosts: [])
            let countBefore: Int = runCount
            for host in history.hosts {
                var old = host
                old.runs = Array(host.runs.prefix { $0.startedAt < start })
                if !old.runs.isEmpty { earlier.hosts.append(old) }
                runCount += host.runs.count - old.runs.count
                steps += Self.steps(
                    of: host.runs, from: old.runs.count, host: hosts.count, until: end)
                hosts.append(
                    Host(
                        key: history.key, history: host, script: history.key.mark(),
                        mark: history.key.mark(host: host.hostName)))
            }
            if runCount > countBefore { scriptCount += 1 }
            work -= state.load(earlier, of: LoadedRuns(), environment)
        }
        steps.sort { $1.precedes($0) }
        work -= 64 + steps.count
        let names = Dictionary(hosts.map { ($0.mark, $0.history.hostName) }) { first, _ in first }
        return Part(hosts: hosts, hostNames: names, state: state, steps: steps, end: end)
    }

    private static func steps(
        of runs: [CountedRun], from first: Int, host: Int, until end: Timestamp
    ) -> [Step] {
        var steps: [Step] = []
        for offset in first..<runs.count where runs[offset].startedAt <= end {
            let run: CountedRun = runs[offset]
            steps.append(
                Step(time: run.start, isStop: false, host: Int32(host), run: Int32(offset)))
            guard run.duration != CountedRun.running else { continue }
            let length: Int = run.hasStopped ? Int(clamping: run.duration) : 0
            let stop: Timestamp = min(end, run.startedAt.advanced(byMicroseconds: length))
            steps.append(
                Step(time: stop.microseconds, isStop: true, host: Int32(host), run: Int32(offset)))
        }
        return steps
    }

    /// True at the end of the part.
    private mutating func replay(_ part: inout Part, work: inout Int) -> Bool {
        while work > 0 {
            let next: Timestamp =
                part.steps.last.map { Timestamp(microseconds: $0.time) } ?? part.end
            let wake: Timestamp = max(part.state.wakeAt, start)
            let clock: Timestamp = min(wake, next)
            let time = EvaluationTime(now: clock, wall: clock, logged: clock)
            var unlimited: Int = .max
            if wake <= next {
                _ = part.state.judge(
                    from: 0, all: false, time, book, &part.journal, work: &unlimited)
                work -= 16 + (Int.max - unlimited)
            } else if let step = part.steps.popLast() {
                work -=
                    16
                    + part.state.apply(
                        run(at: step, part.hosts), time, environment, book, &part.journal)
            } else {
                _ = part.state.judge(
                    from: 0, all: true, time, currentBook, &part.journal, work: &unlimited)
                work -= Int.max - unlimited
                let watched: MonitorCoverage = part.state.coverage(time, currentBook)
                coverage.scheduled += watched.scheduled
                coverage.unscheduled += watched.unscheduled
                return true
            }
            for change in part.journal.takeChanges() {
                guard case .open(let key, let cause)? = change.transition,
                    !cause.endsWatch(key.problem)
                else { continue }
                count(key, at: clock, part)
            }
        }
        return false
    }

    private func run(at step: Step, _ hosts: [Host]) -> SelectedRun {
        let host: Host = hosts[Int(step.host)]
        var counted: CountedRun = host.history.runs[Int(step.run)]
        if !step.isStop, counted.duration != CountedRun.running {
            (counted.duration, counted.isFailed) = (CountedRun.running, false)
        }
        let run = TrackedRun(
            counted: counted, id: counted.sequence.value &+ 1, script: host.script, host: host.mark,
            recordedAt: Timestamp(microseconds: step.time),
            nextDue: host.history.nextDue(of: counted),
            promisesEnd: EndingWriter.hasWritten(host.key))
        return SelectedRun(
            run: run, isFirstRevision: !step.isStop,
            application: host.key.application)
    }

    private mutating func count(_ key: IncidentKey, at time: Timestamp, _ part: Part) {
        let hosts: [Host] = part.hosts
        let isWhole: Bool = plan.rule.grouping == .whole
        // A part does not know whether other scripts were running before its own first run.
        guard isWhole || key.subject != 0 || hosts.isEmpty else { return }
        incidentCounts[key.problem, default: 0] += 1
        guard examples.count < Self.exampleLimit || examples.last?.time ?? .absent < time else {
            return
        }
        let example = Example(
            problem: key.problem, time: time,
            scriptName: isWhole ? nil : hosts.first?.key.scriptName,
            hostName: isWhole ? nil : part.hostNames[key.subject])
        examples.insert(example, at: examples.firstIndex { $0.time < time } ?? examples.count)
        if examples.count > Self.exampleLimit { examples.removeLast() }
    }
}
