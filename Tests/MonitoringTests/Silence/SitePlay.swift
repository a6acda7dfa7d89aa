import PeerWire
import Records
import Times

@testable import Ledger
@testable import Monitoring

/// Plays a `SiteHistory` to the real engine, directory, queue and schedulers, and notes what each target receives.
struct SitePlay {
    /// Holds the log, the clock and the engine. Its book is a copy of the directory's.
    private var bench: MonitorBench = .init()
    private(set) var directory: Directory = .init()
    private var definition: MonitorDefinition = .init(name: "m", rule: MonitorRule())
    private var isUp: Bool = true
    private var delivery = SitePost()
    /// The problems whose last message to each target said that they are open.
    private(set) var told: [String: Set<IncidentKey>] = [:]
    /// The problems whose end a target refused for seven days, and that were given up with a notification.
    private(set) var givenUp: [String: Set<IncidentKey>] = [:]
    /// Counts the messages that said "Recovered" without a good run after the problem's own.
    private(set) var falseRecoveryCount: Int = 0
    private var goodRuns: Set<Sequence> = []

    var targets: [String] { definition.delivery.targets }

    init(_ history: SiteHistory, status: Int, refusing: @escaping (OwedMail) -> Bool) {
        (delivery.status, delivery.refuses) = (status, refusing)
        bench.seconds = 60
        for run in history.earlier { post(run) }
        definition.rule.grouping = history.isPerHost ? .host : .script
        definition.rule.schedule =
            history.cron.map { .cron($0, zone: "UTC") }
            ?? .interval(seconds: UInt32(history.period))
        definition.rule.graceSeconds = UInt32(history.grace)
        definition.delivery.targets = SiteHistory.targets.dropLast()
        command(.create(definition))
        report(.keepNotices)
        work()
        for (time, step) in history.steps {
            bench.seconds = max(bench.seconds, time)
            take(step)
            if isUp { work() }
        }
        deliver(seconds: 4_000)
    }

    static func mark(of job: Int) -> UInt64 {
        MonitorBench.key("job\(job)").mark(host: Array("a".utf8))
    }

    private mutating func take(_ step: SiteHistory.Step) {
        switch step {
        case .post(let run): post(run)
        case .stopDaybook: (isUp, bench.engine) = (false, nil)
        case .startDaybook: (isUp, bench.resumedAt) = (true, bench.wall)
        case .takeOver: bench.engine = nil
        case .target(let number, isUp: true):
            delivery.downTargets.remove(SiteHistory.targets[number])
        case .target(let number, isUp: false):
            delivery.downTargets.insert(SiteHistory.targets[number])
        case .edit(let grace, let maxDuration):
            definition.rule.graceSeconds = UInt32(grace)
            definition.rule.maxDurationSeconds = UInt32(maxDuration)
            command(.update(definition))
        case .addTarget:
            definition.delivery.targets = SiteHistory.targets
            command(.update(definition))
        case .mute(let until): command(.mute(name: "m", until: MonitorBench.time(until)))
        case .quietTime(let job, let until):
            var quiet = QuietTime()
            (quiet.scriptName, quiet.until) = ("job\(job)", MonitorBench.time(until))
            command(.addQuietTime(name: "m", quiet))
        case .unmute: command(.unmute(name: "m", quietTimes: bench.book.quietTimes.rows.map(\.id)))
        case .dismiss(let job):
            for problem in [ScriptProblem.failing, .overdue, .hung] {
                dismiss(problem, Self.mark(of: job))
            }
        case .retire(let job): dismiss(.overdue, Dismissal.retirementMark(of: Self.mark(of: job)))
        case .wait: break
        }
    }

    private mutating func post(_ run: SiteHistory.Run) {
        if run.hasFailed == false { goodRuns.insert(bench.log.end) }
        bench.post(
            "\(run.job) \(run.start)", script: "job\(run.job)", start: run.start,
            lasting: run.hasFailed == nil ? nil : SiteHistory.runSeconds,
            notes: run.hasFailed == true ? MonitorBench.failure : nil)
    }

    private mutating func dismiss(_ problem: ScriptProblem, _ mark: UInt64) {
        command(
            .dismiss(
                Dismissal(script: mark, problem: problem, through: bench.log.end.advanced(by: -1))))
    }

    private mutating func command(_ change: MonitorChange) {
        apply(.monitor(change))
        bench.log.append(action: "monitors/update", at: bench.wall)
    }

    private mutating func report(_ report: MailReport) { apply(.mail(.reports([report]))) }

    private mutating func apply(_ change: DirectoryChange) {
        let fits = directory.apply(.directory(change), at: bench.log.time(at: bench.wall))
        precondition(fits, "the directory refuses \(change)")
        bench.book = directory.monitors
    }

    /// Lets a second pass, in which the gateway evaluates and then delivers.
    private mutating func work() {
        bench.seconds += 1
        var engine = bench.engine.take() ?? bench.newEngine()
        var (turns, idleTurns) = (0, 0)
        while idleTurns < 2 {
            let reads = bench.historyReadCount
            let reports = bench.turn(&engine)
            for found in reports { report(.monitors(found)) }
            let isIdle =
                reports.isEmpty && reads == bench.historyReadCount
                && engine.deadline(now: bench.moment.now) > bench.moment.now
            (turns, idleTurns) = (turns + 1, isIdle ? idleTurns + 1 : 0)
            precondition(turns < 10_000, "the engine does not come to rest")
        }
        bench.engine = engine
        deliver(seconds: 30)
    }

    private mutating func deliver(seconds: Int) {
        let time = bench.log.time(at: bench.wall)
        let oldEnds = directory.mail.owed.filter { mail in
            mail.owedAt <= time.daysBefore(7)
                && mail.incidentItems.allSatisfy { $0.incident.closure != nil }
        }
        for mail in delivery.send(&directory, seconds: seconds, at: time) { receive(mail) }
        for mail in oldEnds where directory.mail.wasGivenUp(mail.id) {
            givenUp[mail.order.recipient, default: []].formUnion(
                mail.incidentItems.map(\.incident.key))
        }
    }

    private mutating func receive(_ mail: OwedMail) {
        let (target, incidents) = (mail.order.recipient, mail.incidentItems.map(\.incident))
        for incident in incidents where incident.closure?.ending == .recovered {
            let run = incident.closure?.run ?? .zero
            if !goodRuns.contains(run) || run <= incident.cause.run ?? .zero {
                falseRecoveryCount += 1
            }
        }
        givenUp[target]?.subtract(incidents.map(\.key))
        told[target, default: []].subtract(incidents.map(\.key))
        told[target, default: []].formUnion(incidents.filter { $0.closure == nil }.map(\.key))
    }
}
