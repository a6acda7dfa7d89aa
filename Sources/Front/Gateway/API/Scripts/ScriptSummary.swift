import Ledger
import Monitoring
import PeerWire
import Records
import Times

/// One script with its problems: a row of the overview.
struct ScriptSummary: Sendable {
    /// A run with its host.
    struct Run: Sendable {
        let hostName: [UInt8]
        let run: CountedRun
    }

    /// The observed schedule of one host.
    struct Schedule: Sendable {
        let hostName: [UInt8]
        let observed: ObservedSchedule
        let zoneName: String
        /// It is in the past if the script is overdue.
        let nextDue: Timestamp?
    }

    /// Findings that are listed for each problem: those of the newest runs.
    private static let findingLimit: Int = 20

    let history: ScriptHistory
    let lastRun: Run
    let medianMicroseconds: UInt64?
    let p95Microseconds: UInt64?
    /// One for each host.
    private(set) var schedules: [Schedule?] = []
    /// By problem, and then the newest run first.
    private(set) var findings: [Finding] = []
    private(set) var dismissed: [Finding] = []
    /// Findings that are not dismissed, and had no room in `findings`.
    private(set) var unlistedCount: Int = 0
    /// Those whose `overdue` is dismissed.
    private var retiredHosts: Set<[UInt8]> = []
    /// False if this gateway does not know the application's time zone. Then no schedule is judged.
    let knowsZone: Bool

    /// nil if the history has no run. It is judged by the standard window, however many days it has.
    init?(_ history: ScriptHistory, _ context: ScriptContext) {
        let lastRuns: [Run] = history.hosts.compactMap { host in
            host.runs.last.map { Run(hostName: host.hostName, run: $0) }
        }
        guard let last = lastRuns.max(by: { $0.run.precedes($1.run) }) else { return nil }
        let application = String(decoding: history.key.application, as: UTF8.self)
        let zoneName: String = context.directory?.application(application)?.times.timeZone ?? "UTC"
        let zone: ZoneRules? = context.zones[zoneName]
        let assessment = ScriptAssessment(
            HistoryWindow(now: context.now).part(of: history), zone: zone ?? .utc, now: context.now)
        self.history = history
        lastRun = last
        medianMicroseconds = assessment.medianMicroseconds
        p95Microseconds = assessment.p95Microseconds
        knowsZone = zone != nil
        for (host, observed) in zip(history.hosts, assessment.schedules) {
            guard zone != nil, let observed, let start = host.runs.last?.startedAt else {
                schedules.append(nil)
                continue
            }
            schedules.append(
                Schedule(
                    hostName: host.hostName, observed: observed,
                    zoneName: observed.followsUTC ? "UTC" : zoneName,
                    nextDue: host.nextDue ?? observed.nextDue(afterRunAt: start)))
        }
        divide(assessment.findings.filter { zone != nil || $0.problem != .overdue }, context)
    }

    private mutating func divide(_ all: [Finding], _ context: ScriptContext) {
        guard !all.isEmpty else { return }
        let mark: UInt64 = history.key.mark()
        for problem in ScriptProblem.allCases {
            let dismissal: Dismissal? = context.directory?.monitors.dismissal(of: mark, problem)
            let found: [Finding] = all.filter { $0.problem == problem }
                .sorted { $0.newestRun > $1.newestRun }
            var (open, covered): ([Finding], [Finding]) = ([], [])
            for finding in found {
                if dismissal?.covers(run: finding.newestRun, now: context.now) == true {
                    covered.append(finding)
                } else {
                    open.append(finding)
                }
            }
            if problem == .overdue { retiredHosts = Set(covered.map(\.hostName)) }
            findings += open.prefix(Self.findingLimit)
            dismissed += covered.prefix(Self.findingLimit)
            unlistedCount += max(open.count - Self.findingLimit, 0)
        }
    }

    func has(_ problem: ScriptProblem) -> Bool { findings.contains { $0.problem == problem } }

    /// The indexes of its hosts, the one with the latest run first.
    var hostsByLastRun: [Int] {
        history.hosts.indices.sorted { left, right in
            guard let first = history.hosts[left].runs.last,
                let second = history.hosts[right].runs.last
            else { return left < right }
            return second.precedes(first)
        }
    }

    /// The one that is due first. A host whose missed run was dismissed counts only if there is no other.
    var schedule: Schedule? {
        let all: [Schedule] = hostsByLastRun.compactMap { schedules[$0] }
        let expected: [Schedule] = all.filter { !retiredHosts.contains($0.hostName) }
        let never = Timestamp(microseconds: .max)
        return expected.min { ($0.nextDue ?? never) < ($1.nextDue ?? never) } ?? all.first
    }

    /// The runs whose records its row shows.
    var shownRuns: [Sequence] { [lastRun.run.sequence] + (findings + dismissed).map(shownRun) }

    /// Of failures the one that started last, which need not be the one that was recorded last.
    func shownRun(of finding: Finding) -> Sequence {
        guard finding.problem == .failing,
            let host = history.hosts.first(where: { $0.hostName == finding.hostName })
        else { return finding.newestRun }
        let run: CountedRun? = host.runs.last { $0.isFailed && $0.sequence <= finding.newestRun }
        return run?.sequence ?? finding.newestRun
    }

    /// Its runs and its failed runs on each day.
    func counts(on days: ScriptDays) -> (runs: [Int], failures: [Int]) {
        var runs: [Int] = days.all.map { _ in 0 }
        var failures: [Int] = runs
        for host in history.hosts {
            for (day, part) in days.parts(of: host.runs).enumerated() {
                runs[day] += part.count
                failures[day] += part.count(where: \.isFailed)
            }
        }
        return (runs, failures)
    }
}
