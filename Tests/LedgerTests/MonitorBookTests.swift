import Bytes
import Records
import Testing

@testable import Ledger

@Suite struct MonitorBookTests {
    private struct Store {
        var ledger: Ledger
        var log: TestLog
        var follower: Directory

        var book: MonitorBook { ledger.directory.monitors }

        init(_ targets: [String: [String]] = ["a": ["slack:ops"]]) throws {
            (ledger, log) = try TestLog.begin()
            follower = ledger.directory
            for (name, list) in targets.sorted(by: { $0.key < $1.key }) {
                var definition = MonitorDefinition(name: name, rule: MonitorRule())
                definition.rule.schedule = .cron("0 3 * * *", zone: "Europe/Vienna")
                definition.delivery.targets = list
                try change(.create(definition))
            }
        }

        private func command(_ change: DirectoryCommand.Change) -> DirectoryCommand {
            DirectoryCommand(
                request: Identifier(high: 5, low: 5), author: TokenID(1), change: change)
        }

        mutating func run(_ change: DirectoryCommand.Change) throws {
            try ledger.apply(log.directory(command(change)))
            try validate()
        }

        mutating func change(_ change: MonitorChange) throws {
            try run(.directory(.monitor(change)))
        }

        mutating func report(_ transitions: [MonitorReport.Transition], revision: UInt64? = nil)
            throws
        {
            let report = MonitorReport(
                revision: revision ?? book.revision, position: Sequence(9), transitions: transitions
            )
            var body: [UInt8] = []
            command(.directory(.mail(.reports([.monitors(report)])))).append(to: &body)
            try ledger.apply(log.entry(.directory, body))
            try validate()
        }

        /// The state survives a restart, and gateways have the same directory.
        mutating func validate() throws {
            for change in ledger.takeChanges() {
                let fits = follower.apply(change)
                #expect(fits)
            }
            #expect(follower == ledger.directory)
            let whole = ledger.directory.whole
            let told = try Directory(whole: whole.span)
            #expect(told == ledger.directory)
            var bytes: [UInt8] = []
            ledger.appendState(to: &bytes)
            var cursor = ByteCursor(0..<bytes.count)
            let read = try Ledger(
                state: &cursor, bytes.span, seed: RevisionKey.Seed(1), archive: TestArchive())
            #expect(cursor.remaining == 0 && read.directory == ledger.directory)
        }

        var notices: [(target: String, notice: IncidentNotice)] {
            ledger.directory.mail.owed.compactMap {
                guard case .incidents(let notice) = $0.order.subject else { return nil }
                return ($0.order.recipient, notice)
            }
        }

        var news: [[IncidentNotice.News]] { notices.map { $0.notice.items.map(\.news) } }
    }

    private static func key(_ subject: UInt64 = 0, monitor: UInt64 = 1) -> IncidentKey {
        IncidentKey(monitor: monitor, problem: .failing, subject: subject)
    }

    private static func open(_ subject: UInt64 = 0, monitor: UInt64 = 1) -> MonitorReport.Transition
    {
        .open(key(subject, monitor: monitor), IncidentCause(run: Sequence(subject)))
    }

    private static let close = MonitorReport.Transition.close(key(), .recovered, run: Sequence(8))

    @Test func `a report that comes again after the recovery opens nothing`() throws {
        var store = try Store()
        let first = store.book.revision
        try store.report([Self.open(), Self.open()])
        try store.report([Self.close])
        try store.report([Self.open()], revision: first)
        #expect(store.book.incidents.count == 1 && store.book.incidents.openCount == 0)
        #expect(store.news == [[.opened], [.closed]])
    }

    @Test func `a pager gets one message for each incident, and a resolve for a passed one`() throws
    {
        var store = try Store(["a": ["pagerduty:p", "ntfy:n"]])
        try store.report([Self.open(), Self.open(1), Self.close])
        #expect(store.news == [[.passed], [.closed], [.opened], [.opened, .passed]])
    }

    @Test func `triggers that fill a pager's queue leave room for their resolves`() throws {
        var store = try Store(["a": ["pagerduty:p"]])
        let count = AlertLimits.owedToTarget
        for first in stride(from: 0, to: UInt64(count), by: 100) {
            try store.report((first..<first + 100).map { Self.open($0) })
        }
        try store.change(.delete(name: "a"))
        #expect(store.news.count { $0 == [.opened] } == count)
        #expect(store.news.count { $0 == [.closed] } == count)
    }

    @Test func `a command voids the reports that did not know of it`() throws {
        var store = try Store()
        let before = store.book.revision
        try store.change(.mute(name: "a", until: nil))
        try store.report([Self.open()], revision: before)
        #expect(store.book.incidents.count == 0 && store.book.position == nil)
    }

    @Test func `an incident that opens and closes in one report gives one message`() throws {
        var store = try Store()
        try store.report([Self.open(), Self.close, Self.open()])
        #expect(store.news == [[.opened, .passed]])
    }

    @Test func `incidents of several monitors become one message for each target`() throws {
        var store = try Store(["a": ["slack:ops", "x@example.com"], "b": ["slack:ops"]])
        try store.report((0..<30).map { Self.open($0) } + [Self.open(monitor: 2)])
        #expect(store.notices.map(\.target) == ["slack:ops", "x@example.com"])
        #expect(store.notices.map(\.notice.furtherOpen) == [11, 10])
    }

    @Test func `a muted monitor keeps its incidents and sends nothing`() throws {
        var store = try Store()
        try store.change(.mute(name: "a", until: Timestamp(microseconds: 4_000_000_000_000_000)))
        try store.report([Self.open(), Self.open(1)])
        try store.change(.mute(name: "a", until: nil))
        try store.report([Self.close])
        #expect(store.news.isEmpty && store.book.incidents.count == 2)
        try store.report([.announce(Self.key(1))])
        try store.report([.announce(Self.key(1))])
        #expect(store.news == [[.opened], [.reminder]])
    }

    @Test func `a deleted monitor's incidents close, and its successor inherits none`() throws {
        var store = try Store()
        try store.report([Self.open()])
        try store.change(.delete(name: "a"))
        try store.change(.create(MonitorDefinition(name: "a", rule: MonitorRule())))
        try store.report([Self.open()])
        #expect(store.book.incidents.closed.map(\.closure?.ending) == [.monitorChanged])
        #expect(store.book.incidents.openCount == 0 && store.book.monitors.map(\.id) == [2])
    }

    @Test func `a restore forgets later sequences and times, and messages that were not sent`()
        throws
    {
        var store = try Store()
        try store.report([Self.open(2), Self.open(7)])
        try store.change(.dismiss(Dismissal(script: 1, problem: .hung, through: Sequence(2))))
        try store.change(.dismiss(Dismissal(script: 2, problem: .hung, through: Sequence(7))))
        var book = store.book
        let time = Timestamp(microseconds: 1)
        book.rewind(to: Sequence(5), at: time, unsent: store.ledger.directory.mail.owed)
        #expect(book.monitors.map(\.checkedThrough) == [time])
        #expect(book.incidents.open.allSatisfy { $0.announcedAt == nil && $0.openedAt == time })
        #expect(book.incidents.open.map(\.cause.run) == [Sequence(2), nil])
        #expect(book.position == Sequence(5) && book.dismissals.count == 1)
        #expect(book.dismissal(of: 1, .hung)?.covers(run: Sequence(3), now: .absent) == false)
    }

    @Test func `beyond the limit of open incidents a notification says so`() throws {
        var store = try Store(["a": []])
        try store.report((0..<15_000).map { Self.open($0) })
        try store.report((15_000..<20_001).map { Self.open($0) })
        #expect(store.book.incidents.openCount == MonitorLimits.openIncidents)
        #expect(store.ledger.directory.mail.notifications.map(\.state) == [.dropped])
    }

    @Test func `the application with the most dismissals loses its oldest`() throws {
        var book = MonitorBook()
        for number in 0...MonitorLimits.dismissals {
            var dismissal = Dismissal(script: UInt64(number), problem: .hung, through: .zero)
            dismissal.application = number == 0 ? "payroll" : "shop"
            let time = Timestamp(microseconds: 1)
            _ = book.apply(.dismiss(dismissal), at: time, logTime: time)
        }
        #expect(book.dismissal(of: 0, .hung) != nil && book.dismissal(of: 1, .hung) == nil)
        var bytes: [UInt8] = []
        book.appendSection(to: &bytes)
        var (read, cursor) = (MonitorBook(), ByteCursor(0..<bytes.count))
        try read.readSection(&cursor, bytes.span)
        #expect(read == book)
    }

    @Test func `a token is usable until its expiry, and makes none that outlasts it`() throws {
        var store = try Store([:])
        let expiry = Timestamp(microseconds: 4_000_000_000_000_000)
        func token(_ id: UInt64, _ expiresAt: Timestamp?) -> DirectoryCommand.Change {
            var row = TokenRow(
                id: TokenID(id), kind: .administrator, application: "", name: "",
                permissions: ["*"],
                secretDigest: [UInt8](repeating: 1, count: 32), createdAt: .absent)
            (row.expiresAt, row.maker) = (expiresAt, "someone")
            return .createToken(row)
        }
        try store.run(token(77, expiry))
        let directory = store.ledger.directory
        let before = expiry.advanced(byMicroseconds: -1)
        #expect(directory.standing(of: TokenID(77), at: before) == .usable)
        #expect(directory.standing(of: TokenID(77), at: expiry) == .expired)
        try directory.judge(token(78, expiry), author: TokenID(77), application: "", at: before)
        for later in [nil, expiry.advanced(byMicroseconds: 1)] {
            #expect(throws: DirectoryObjection.beyondAuthor) {
                try directory.judge(
                    token(78, later), author: TokenID(77), application: "", at: before)
            }
        }
    }

    @Test func `a damaged section is refused or read, and never traps`() throws {
        var store = try Store()
        try store.report([Self.open(), Self.close, Self.open(1)])
        var bytes: [UInt8] = []
        store.book.appendSection(to: &bytes)
        var random = RandomSource(seed: 60)
        var refused = 0
        for _ in 0..<5_000 {
            var damaged = bytes
            for _ in 0...random.below(3) { damaged[random.below(bytes.count)] = random.below(255) }
            var (book, cursor) = (MonitorBook(), ByteCursor(0..<damaged.count))
            do { try book.readSection(&cursor, damaged.span) } catch { refused += 1 }
        }
        #expect((1..<5_000).contains(refused))
    }
}
