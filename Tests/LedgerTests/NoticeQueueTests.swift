import Bytes
import Crypto
import Records
import Sampling
import Testing

@testable import Ledger

/// A directory with one monitor, and receivers that remember what they got.
private struct Site {
    static let recipients: [String] = ["a@b.c", "ntfy:phone", "json:hook", "pagerduty:pager"]

    var directory: Directory = .init()
    var now: Timestamp = .init(microseconds: 1_800_000_000_000_000)
    var received: [String: [IncidentNotice.Item]] = [:]
    var down: Set<String> = []
    /// The job whose messages each recipient refuses.
    var refused: [String: UInt64] = [:]

    init(_ targets: [String], keepsNotices: Bool = true) {
        apply(.knowOwners)
        apply(.monitor(.create(Self.definition(targets))))
        if keepsNotices { report(.keepNotices) }
    }

    static func definition(_ targets: [String]) -> MonitorDefinition {
        var definition = MonitorDefinition(name: "m", rule: MonitorRule())
        definition.delivery.targets = targets
        return definition
    }

    mutating func apply(_ change: DirectoryChange) {
        now = now.advanced(byMicroseconds: 1)
        let fits = directory.apply(.directory(change), at: now)
        #expect(fits)
    }

    mutating func report(_ report: MailReport) { apply(.mail(.reports([report]))) }

    mutating func find(_ transitions: [MonitorReport.Transition]) {
        let revision = directory.monitors.revision
        report(
            .monitors(
                MonitorReport(
                    revision: revision, position: .zero, transitions: transitions + [.tellEnds])))
    }

    /// Lets working jobs fail, and failing ones recover.
    mutating func toggle(_ jobs: ClosedRange<UInt64>, _ problem: ScriptProblem = .failing) {
        let transitions = jobs.map { job -> MonitorReport.Transition in
            let key = IncidentKey(monitor: 1, problem: problem, subject: job)
            return directory.monitors.incidents[key] == nil
                ? .open(key, IncidentCause(run: Sequence(7))) : .close(key, .recovered, run: nil)
        }
        find(transitions)
    }

    mutating func wait(seconds: Int) {
        now = now.advanced(byMicroseconds: seconds * 1_000_000)
        apply(.mail(.reports([])))
    }

    var due: OwedMail? { directory.mail.nextNotices(held: []).first { $0.dueAt <= now } }

    /// Returns the report, which the log may get later or never.
    mutating func attempt(_ mail: OwedMail) -> MailReport {
        let recipient = mail.order.recipient
        let items = recipient == "pagerduty:pager" ? [mail.incidentItems[0]] : mail.incidentItems
        if down.contains(recipient) {
            return .failed(mail.id, attempt: mail.attempts + 1, reason: "down")
        }
        if items.contains(where: { $0.incident.key.subject == refused[recipient] }) {
            return .refused(mail.id, attempt: mail.attempts + 1, reason: "no")
        }
        received[recipient, default: []] += items.sorted { $0.incident.id < $1.incident.id }
        return .delivered(mail.id)
    }

    mutating func deliver() {
        while let mail = due { report(attempt(mail)) }
    }

    mutating func recover() {
        (down, refused) = ([], [:])
        wait(seconds: 3_600)
        deliver()
    }

    /// The target gets a new secret, which leads to another receiver.
    mutating func correct(_ recipient: String) {
        guard let target = ChatTarget(recipient) else { return }
        let row = TargetRow(
            name: target.name, kind: target.kind, text: "", key: .random(),
            random: RandomBytes.make(count: 12))
        received[recipient] = []
        apply(.target(.update(row, isNewKey: false)))
    }

    mutating func restart() throws {
        var (ledger, _) = try TestLog.begin()
        ledger.directory = directory
        var bytes: [UInt8] = []
        ledger.appendState(to: &bytes)
        var cursor = ByteCursor(0..<bytes.count)
        let read = try Ledger(
            state: &cursor, bytes.span, seed: RevisionKey.Seed(1), archive: TestArchive())
        let whole = directory.whole
        let told = try Directory(whole: whole.span)
        #expect(told.mail == directory.mail)
        #expect(read.directory.mail == directory.mail)
        directory = read.directory
    }

    /// The jobs that the recipient takes for broken. PagerDuty has an alert for each incident.
    func broken(at recipient: String) -> [UInt64] {
        var open: [UInt64: UInt64] = [:]
        for item in received[recipient] ?? [] {
            let job = item.incident.key.subject
            if recipient == "pagerduty:pager" {
                open[item.incident.id] = item.news == .closed ? nil : job
            } else {
                open[job] = item.incident.closure == nil ? job : nil
            }
        }
        return open.values.sorted()
    }

    func news(_ recipient: String) -> [IncidentNotice.News] {
        received[recipient]?.map(\.news) ?? []
    }
}

@Suite struct NoticeQueueTests {
    @Test(arguments: 1...UInt64(sampleSize(100)))
    func `each target's last message about each job matches its state`(seed: UInt64) throws {
        var state = seed
        func next(_ bound: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % bound
        }
        var targets = Set(Site.recipients.filter { _ in next(4) > 0 })
        var site = Site(targets.sorted())
        var broken: Set<UInt64> = []
        var late: MailReport?
        for _ in 0..<80 {
            let (recipient, job) = (Site.recipients[next(4)], UInt64(next(4)))
            switch next(20) {
            case 0..<6:
                let jobs = job...job + UInt64(next(20) == 0 ? 22 : next(2))
                broken.formSymmetricDifference(jobs)
                site.toggle(jobs)
            case 6, 7: site.down.formSymmetricDifference([recipient])
            case 8: site.refused[recipient] = job
            case 9:
                if targets.remove(recipient) == nil {
                    targets.insert(recipient)
                    site.received[recipient] = []
                }
                site.apply(.monitor(.update(Site.definition(targets.sorted()))))
            case 10:
                if let report = late.take() { site.report(report) }
                site.correct(recipient)
            case 11:
                site.apply(
                    .monitor(.mute(name: "m", until: site.now.advanced(byMicroseconds: 60_000_000)))
                )
            case 12: try site.restart()
            case 13:
                site.find([.announce(IncidentKey(monitor: 1, problem: .failing, subject: job))])
            case 14, 15: site.wait(seconds: [10, 200, 200, 4_000, 90_000][next(5)])
            case 16: late = site.due.map { site.attempt($0) }
            default:
                if let report = late.take() { site.report(report) }
                site.deliver()
            }
        }
        site.wait(seconds: 60)
        site.find(
            site.directory.monitors.incidents.open.filter { $0.announcedAt == nil }.map {
                .announce($0.key)
            })
        site.recover()
        #expect(site.directory.mail.owed.isEmpty)
        for target in targets { #expect(site.broken(at: target) == broken.sorted(), "\(target)") }
    }

    @Test(arguments: [true, false])
    func `after a month's outage people get the state, and programs every event`(isUpgraded: Bool) {
        var site = Site(Site.recipients, keepsNotices: isUpgraded)
        site.down = Set(Site.recipients)
        for job: UInt64 in [1, 1, 2, 2, 2] {
            site.toggle(job...job)
            site.deliver()
        }
        site.report(.keepNotices)
        site.wait(seconds: 30 * 86_400)
        site.recover()
        for person in Site.recipients[..<2] { #expect(site.news(person) == [.passed, .opened]) }
        for program in Site.recipients[2...] {
            #expect(site.news(program) == [.opened, .closed, .opened, .closed, .opened])
        }
        #expect(
            site.directory.mail.notifications.map(\.state) == Array(repeating: .delivered, count: 4)
        )
    }

    @Test func `a refused recovery blocks nothing, and is not the last word on a broken job`() {
        var site = Site(["a@b.c"])
        site.refused["a@b.c"] = 1
        for _ in 0..<2 { site.toggle(1...1) }
        site.deliver()
        site.refused = [:]
        site.toggle(1...1, .hung)
        site.deliver()
        #expect(site.news("a@b.c") == [.opened])
        site.recover()
        #expect(site.news("a@b.c") == [.opened, .passed, .reminder])
    }

    @Test func `news beyond the limit join a summary`() throws {
        var site = Site(["a@b.c"])
        for job: UInt64 in 1...130 { site.toggle(job...job) }
        site.toggle(131...1_500)
        try site.restart()
        let owed = site.directory.mail.owed.compactMap(\.notice)
        #expect(
            owed.count == NoticeLimits.toPeople
                && owed.last?.unlisted.count == NoticeLimits.unlisted)
        #expect(owed.map { $0.items.count + Int($0.furtherOpen) }.reduce(0, +) == 1_500)
    }

    @Test func `events beyond PagerDuty's limit keep their order`() throws {
        var site = Site(["pagerduty:pager"])
        for _ in 0..<2 { site.toggle(1...260) }
        try site.restart()
        #expect(site.directory.mail.owed.count == NoticeLimits.toPrograms)
        while !site.directory.mail.owed.isEmpty {
            let reports = site.directory.mail.owed.prefix(250).map { site.attempt($0) }
            site.apply(.mail(.reports(reports)))
        }
        #expect(
            site.received["pagerduty:pager"]?.map(\.incident.id) == Array(1...260) + Array(1...260))
    }

    @Test func `messages to a removed target expire`() {
        var site = Site(["ntfy:phnoe"])
        site.toggle(1...1)
        site.apply(.monitor(.update(Site.definition(["ntfy:phone"]))))
        site.wait(seconds: 86_400)
        #expect(site.directory.mail.owed.map(\.order.recipient) == ["ntfy:phone"])
    }

    @Test func `a restore keeps an unsent recovery, without the runs that it cuts off`() {
        var site = Site(["a@b.c"])
        for _ in 0..<2 { site.toggle(1...1) }
        let (unsent, now) = (site.directory.mail.owed, site.now)
        site.directory.restartMail()
        site.directory.resendEnds(among: unsent, before: Sequence(7), at: now)
        site.deliver()
        #expect(
            site.news("a@b.c") == [.closed] && site.received["a@b.c"]?[0].incident.cause.run == nil)
    }
}
