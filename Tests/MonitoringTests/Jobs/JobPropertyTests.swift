import Glibc
import PeerWire
import Records
import Sampling
import Testing
import Times

@testable import Ledger
@testable import Monitoring

/// Properties that must hold for every `JobStory`. DAYBOOK_TEST_HISTORIES says how many are drawn.
struct JobPropertyTests {
    private static let parts = 4

    @Test(arguments: 0..<parts)
    func `no job dies in silence, and all that is said about one is true`(part: Int) {
        let count =
            unsafe getenv("DAYBOOK_TEST_HISTORIES").flatMap { unsafe Int(String(cString: $0)) }
            ?? sampleSize(300)
        var (faults, recoveries): ([String], Int) = ([], 0)
        for seed in stride(from: part, to: count, by: Self.parts) {
            let story = JobStory(seed: UInt64(seed))
            var play = JobPlay(story, only: nil)
            play.checkThatNoJobDiedInSilence()
            if story.hosts.count > 1, !play.hasTouchedAllHosts,
                play.course(of: "a") != JobPlay(story, only: "a").course(of: "a")
            {
                play.faults.append("other hosts change the messages about a")
            }
            faults += play.faults.prefix(1).map { "seed \(seed): \($0)" }
            recoveries += play.bench.all.count { $0.closure?.ending == .recovered }
        }
        #expect(faults.isEmpty, "\(faults.count) stories, such as \(faults.prefix(8))")
        #expect(recoveries >= count / Self.parts)
    }
}

/// Plays a story to a monitor, and notes where it says something wrong.
private struct JobPlay {
    private struct Job: Hashable {
        let script: String
        let host: String

        var key: ScriptKey { MonitorBench.key(script) }
        var mark: UInt64 { key.mark(host: Array(host.utf8)) }
    }

    var bench = MonitorBench()
    var faults: [String] = []
    /// Whether a dismissal has named no host, or a host has fallen back on the others.
    private(set) var hasTouchedAllHosts = false
    private let story: JobStory
    private var runs: [Job: [CountedRun]] = [:]
    /// The jobs that people may have retired since their last runs.
    private var retired: Set<Job> = []
    private var closedCount = 0

    /// `only`: leaves out all that is about other hosts.
    init(_ story: JobStory, only: String?) {
        self.story = story
        for run in story.history where run.host == only ?? run.host { post(run, hasStopped: true) }
        bench.create {
            ($0.grouping, $0.checks) = (.script, .hung)
            $0.schedule = story.isStated ? .interval(seconds: UInt32(story.period)) : .observed
        }
        bench.wait()
        for (time, step) in story.steps {
            bench.seconds = max(bench.seconds, time)
            if only == nil || step.host == nil || step.host == only { take(step) }
            bench.wait()
            checkRecoveries()
        }
    }

    private mutating func take(_ step: JobStory.Step) {
        switch step {
        case .start(let run): post(run, hasStopped: false)
        case .stop(let run): post(run, hasStopped: true)
        case .dismiss(let host): dismiss(on: host)
        case .retire(let host):
            let job = Job(script: "job", host: host)
            bench.retire(host: host)
            retired.insert(job)
        case .mute(let seconds):
            bench.command(.mute(name: "m", until: MonitorBench.time(bench.seconds + seconds)))
        case .restart: (bench.engine, bench.resumedAt) = (nil, bench.wall)
        case .look:
            bench.wait(2)
            bench.wait(61)
            checkRecoveries()
            checkPage()
        }
    }

    private mutating func post(_ run: JobStory.Run, hasStopped: Bool) {
        let job = Job(script: run.script, host: run.host)
        let counted = CountedRun(
            sequence: bench.log.end, startedAt: MonitorBench.time(run.start),
            duration: hasStopped ? UInt64(run.seconds) * 1_000_000 : CountedRun.running,
            isFailed: hasStopped && run.fails)
        bench.post(
            "\(run.script) \(run.host) \(run.start)", script: run.script, host: run.host,
            start: run.start, lasting: hasStopped ? run.seconds : nil,
            notes: counted.isFailed ? MonitorBench.failure : nil)
        runs[job] = (runs[job, default: []].filter { $0.start != counted.start } + [counted])
            .sorted { $0.precedes($1) }
        retired.remove(job)
    }

    private mutating func dismiss(on host: String?) {
        bench.wait()
        hasTouchedAllHosts = hasTouchedAllHosts || host == nil
        let late = MonitorBench.time(bench.seconds - story.period * 11 / 12)
        for problem in [ScriptProblem.failing, .overdue, .hung] {
            bench.dismiss(problem, host: host)
        }
        for (job, runs) in runs where job.host == host ?? job.host && !story.isStated {
            // Runs by hand may have followed the last one that was on time.
            if runs.suffix(5).contains(where: { $0.startedAt < late }),
                page(of: job.script).findings.contains(where: {
                    $0.problem == .overdue && $0.hostName == Array(job.host.utf8)
                })
            {
                retired.insert(job)
            }
        }
    }

    func course(of host: String) -> [String] {
        bench.all.filter { $0.key.subject == Job(script: "job", host: host).mark }.map {
            "\($0.key.problem) \($0.cause.dueAt?.microseconds ?? 0) \($0.closure?.ending.slug ?? "open")"
        }.sorted()
    }

    private func page(of script: String) -> ScriptAssessment {
        let hosts = runs.filter { $0.key.script == script }.sorted { $0.key.host < $1.key.host }
        return ScriptAssessment(
            ScriptHistory(
                key: MonitorBench.key(script),
                hosts: hosts.map { HostHistory(hostName: Array($0.host.utf8), runs: $1) }),
            zone: .utc, now: bench.wall, book: bench.book,
            incidents: Dictionary(grouping: bench.book.incidents.open, by: \.key.subject))
    }

    // MARK: The properties

    mutating func checkThatNoJobDiedInSilence() {
        for job in story.hosts.map({ Job(script: "job", host: $0) }) where !retired.contains(job) {
            let isTold = bench.all.contains {
                $0.key.subject == job.mark && $0.key.problem == .overdue
                    && ($0.closure == nil && $0.announcedAt != nil || $0.cause.dueAt == nil)
            }
            if !isTold { faults.append("\(job.host) has died in silence") }
        }
    }

    private mutating func checkRecoveries() {
        defer { closedCount = bench.book.incidents.closed.count }
        for incident in bench.book.incidents.closed[closedCount...] {
            if incident.key.problem == .overdue, incident.cause.dueAt == nil {
                hasTouchedAllHosts = true
            }
            guard incident.closure?.ending == .recovered,
                let job = runs.keys.first(where: { $0.mark == incident.key.subject }),
                job.script == "job", job.host != "laptop", !hasTouchedAllHosts
            else { continue }
            let run = runs[job]?.first { $0.sequence == incident.closure?.run }
            if run?.hasSucceeded != true {
                faults.append("\(job.host) has recovered without a good run")
            }
            if bench.book.incidents.open.contains(where: { $0.key.subject == job.mark }) {
                faults.append("\(job.host) has recovered, and has another incident")
            }
        }
    }

    /// A mute excuses the due times within it from the monitor, while the page shows them as missed.
    private func isExcusedByMute(_ problem: ScriptProblem, _ since: Timestamp) -> Bool {
        let periods = bench.book.unjudged.periods[bench.book.monitors[0].id] ?? []
        let earliestDue = since.advanced(byMicroseconds: -story.period * 1_000_000)
        return problem == .overdue
            && periods.contains { $0.cause == .quiet && $0.from <= since && earliestDue < $0.until }
    }

    private mutating func checkPage() {
        let pages = Set(runs.keys.map(\.script)).map(page)
        let findings = pages.flatMap(\.findings)
        let shown = Set(findings.flatMap(\.incidents).map(\.id))
        if bench.book.incidents.open.contains(where: { !shown.contains($0.id) }) {
            faults.append("the page lacks an incident at \(bench.seconds)")
        }
        guard !story.isStated, let coverage = bench.book.monitors[0].coverage else { return }
        let recently = bench.wall.advanced(byMicroseconds: -MonitorPeriod.lookBack)
        for finding in findings
        where finding.dismissal == nil && finding.incidents.isEmpty && finding.since > recently
            && coverage.waitsUntil == nil && !isExcusedByMute(finding.problem, finding.since)
        {
            faults.append("\(finding.problem) on the page has no incident at \(bench.seconds)")
        }
        let watched = pages.flatMap { $0.schedules + [$0.sharedSchedule] }.count {
            $0?.isRetired == false
        }
        if coverage.scheduled != watched {
            faults.append("it says \(coverage.scheduled) jobs, not \(watched), at \(bench.seconds)")
        }
    }
}
