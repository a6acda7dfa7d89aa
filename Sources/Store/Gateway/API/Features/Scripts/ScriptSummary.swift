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

    typealias Schedule = ScriptAssessment.Schedule

    /// Findings that are listed for each problem: those of the newest runs.
    private static let findingLimit: Int = 20

    let history: ScriptHistory
    let lastRun: Run
    let medianMicroseconds: UInt64?
    let p95Microseconds: UInt64?
    /// One for each host.
    let schedules: [Schedule?]
    private let sharedSchedule: Schedule?
    /// The application's.
    let zoneName: String
    /// The findings, sorted by problem, and then the newest run first.
    private(set) var findings: [Finding] = []
    private(set) var dismissed: [Finding] = []
    /// Findings that are not dismissed, and had no room in `findings`.
    private(set) var unlistedCount: Int = 0
    /// False if this gateway does not know the application's time zone. Then no schedule is judged.
    let knowsZone: Bool

    /// nil if the history has no run. It is judged by the standard window, however many days it has.
    init?(_ history: ScriptHistory, _ context: ScriptContext, incidents: [UInt64: [Incident]]) {
        let lastRuns: [Run] = history.hosts.compactMap { host in
            host.runs.last.map { Run(hostName: host.hostName, run: $0) }
        }
        guard let last = lastRuns.max(by: { $0.run.precedes($1.run) }) else { return nil }
        let application = String(decoding: history.key.application, as: UTF8.self)
        zoneName = context.directory?.application(application)?.times.timeZone ?? "UTC"
        let zone: ZoneRules? = context.zones[zoneName]
        let assessment = ScriptAssessment(
            HistoryWindow(now: context.now).part(of: history), zone: zone, now: context.now,
            book: context.directory?.monitors ?? MonitorBook(), incidents: incidents,
            patternless: context.patternless)
        self.history = history
        lastRun = last
        medianMicroseconds = assessment.medianMicroseconds
        p95Microseconds = assessment.p95Microseconds
        knowsZone = zone != nil
        (schedules, sharedSchedule) = (assessment.schedules, assessment.sharedSchedule)
        for problem in ScriptProblem.allCases where !assessment.findings.isEmpty {
            let found: [Finding] = assessment.findings.filter { $0.problem == problem }
                .sorted { $0.newestRun > $1.newestRun }
            let open: [Finding] = found.filter { $0.dismissal == nil }
            let covered: [Finding] = found.filter { $0.dismissal != nil }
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

    /// The one that is due first. That of a retired job counts only if there is no other.
    var schedule: Schedule? {
        let all: [Schedule] = (hostsByLastRun.map { schedules[$0] } + [sharedSchedule]).compactMap {
            $0
        }
        return all.filter { !$0.isRetired }.min { $0.nextDue < $1.nextDue } ?? all.first
    }

    /// The runs whose records its row shows.
    var shownRuns: [Sequence] { [lastRun.run.sequence] + (findings + dismissed).map(shownRun) }

    /// The run to show for a finding. Among failures it is the one that started last, which need
    /// not be the one that was recorded last.
    func shownRun(of finding: Finding) -> Sequence {
        if finding.isOfMonitor { return finding.cause.run ?? finding.newestRun }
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
