import PeerWire
import Records
import Times

@testable import Ledger
@testable import Monitoring

/// A log, the real book, and the gateways that evaluate it, on a virtual clock.
struct MonitorBench {
    /// A Monday, at midnight in UTC.
    static let origin: Int = 1_798_416_000
    static let failure: String = #"[{"outcome":"failed"}]"#
    static let environment: MonitorEnvironment = .init(applications: [], zones: .utc)

    var environment: MonitorEnvironment = Self.environment
    var log: MonitoredLog = .init()
    var book: MonitorBook = .init()
    /// nil while nobody evaluates.
    var engine: MonitorEngine?
    /// Since `origin`.
    var seconds: Int = 0
    var resumedAt: Timestamp = .absent
    private(set) var messageCount: Int = 0
    private(set) var reportCount: Int = 0
    private(set) var historyReadCount: Int = 0
    private(set) var overflowCount: Int = 0
    private(set) var warnings: [MonitorWarning] = []

    static func time(_ seconds: Int) -> Timestamp {
        Timestamp(microseconds: Int64(origin + seconds) * 1_000_000)
    }

    var wall: Timestamp { Self.time(seconds) }
    var moment: Moment {
        Moment(now: Instant(nanoseconds: UInt64(seconds + 1) * 1_000_000_000), wall: wall)
    }

    /// Each as its problem and, if it is closed, its ending; in the order in which they opened.
    var incidents: [String] {
        all.map { $0.key.problem.slug + ($0.closure.map { " " + $0.ending.slug } ?? "") }
    }

    var all: [Incident] { (book.incidents.open + book.incidents.closed).sorted { $0.id < $1.id } }

    // MARK: Clients

    /// `start`: by default so that it has just stopped.
    mutating func post(
        _ id: String, script: String = "job", host: String = "a", start: Int? = nil,
        lasting: Int? = 0,
        notes: String? = nil
    ) {
        log.append(
            id: id, script: script, host: host, start: Self.time(start ?? seconds - (lasting ?? 0)),
            seconds: lasting, notes: notes, at: wall)
    }

    mutating func command(_ change: MonitorChange) {
        let time: Timestamp = log.time(at: wall)
        log.append(action: "monitors/update", at: wall)
        messageCount += book.apply(change, at: time, logTime: time).count
    }

    mutating func create(
        _ name: String = "m", reminderSeconds: UInt32 = 0, _ change: (inout MonitorRule) -> Void
    ) {
        var definition = MonitorDefinition(name: name, rule: MonitorRule())
        change(&definition.rule)
        (definition.delivery.targets, definition.delivery.reminderSeconds) = (
            ["slack:ops"], reminderSeconds
        )
        command(book.monitor(named: name) == nil ? .create(definition) : .update(definition))
    }

    static func key(_ script: String) -> ScriptKey {
        ScriptKey(
            application: Array("app".utf8), fileName: Array("file".utf8),
            scriptName: Array(script.utf8))
    }

    mutating func dismiss(_ problem: ScriptProblem, host: String? = nil) {
        dismiss(problem, mark: Self.key("job").mark(host: host.map { Array($0.utf8) }))
    }

    mutating func retire(host: String) {
        let job = Self.key("job").mark(host: Array(host.utf8))
        dismiss(.overdue, mark: Dismissal.retirementMark(of: job))
    }

    private mutating func dismiss(_ problem: ScriptProblem, mark: UInt64) {
        command(
            .dismiss(Dismissal(script: mark, problem: problem, through: log.end.advanced(by: -1))))
    }

    // MARK: Gateways

    func newEngine() -> MonitorEngine {
        MonitorEngine(book, environment, logEnd: log.end, now: moment.now)
    }

    /// One turn of a gateway's loop. Its questions are answered, and its reports are returned.
    mutating func turn(_ engine: inout MonitorEngine, losesReads: Bool = false) -> [MonitorReport] {
        if engine.isOutdated { engine = newEngine() }
        engine.advance(book, resumedAt: resumedAt, at: moment)
        let (questions, reports): ([MonitorEngine.Question], [MonitorReport]) = (
            engine.questions, engine.reports
        )
        warnings += engine.warnings
        (engine.questions, engine.reports, engine.warnings) = ([], [], [])
        for question in questions {
            if question.channel == .history { historyReadCount += 1 }
            engine.take(losesReads ? nil : log.slice(for: question.slice), from: question.channel)
        }
        return reports
    }

    mutating func apply(_ report: MonitorReport) {
        reportCount += 1
        let (orders, isFull): ([MailOrder], Bool) = book.apply(report, at: log.time(at: wall))
        messageCount += orders.count
        overflowCount += isFull ? 1 : 0
    }

    /// Lets one gateway work until it is idle. It takes over first if there is none.
    mutating func settle() {
        var current: MonitorEngine = engine.take() ?? newEngine()
        var idleCount: Int = 0
        for _ in 0..<100_000 {
            let reads: Int = historyReadCount
            let reports: [MonitorReport] = turn(&current)
            for report in reports { apply(report) }
            let isBusy: Bool =
                !reports.isEmpty || reads != historyReadCount
                || current.deadline(now: moment.now) <= moment.now
            idleCount = isBusy ? 0 : idleCount + 1
            if idleCount == 3 { break }
        }
        precondition(idleCount == 3, "the engine does not come to rest")
        engine = current
    }

    /// Lets time pass, with a look at its beginning and at its end.
    mutating func wait(_ duration: Int = 1) {
        if duration > 1 {
            seconds += 1
            settle()
        }
        seconds += max(duration - 1, 1)
        settle()
    }

    mutating func takeOver() {
        engine = nil
        wait()
    }
}
