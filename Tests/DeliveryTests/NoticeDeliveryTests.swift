import ClusterClient
import PeerWire
import Records
import Testing

@testable import Delivery
@testable import Ledger

@Suite struct NoticeReaderTests {
    private var reader: NoticeReader = .init()
    /// The exchange id of the newest query.
    private var exchange: ExchangeID = .init(0)
    private var queryCount: Int = 0

    init() {
        let now: Instant = NoticeSamples.moment(seconds: 0).now
        let attempt = MailScheduler.Attempt(
            mail: NoticeSamples.mail(1, [NoticeSamples.item()]), startedAt: now)
        reader.begin(.mail(attempt), erasedThrough: .zero, now: now)
    }

    /// The context, if the attempt may be sent.
    private mutating func advance(seconds: Int = 0, erasure: UInt64 = 0) -> NoticeContext? {
        let actions: [NoticeReader.Action] = reader.advance(
            erasedThrough: LogIndex(erasure), now: NoticeSamples.moment(seconds: seconds).now)
        for action in actions {
            switch action {
            case .query(let id, _): (exchange, queryCount) = (id, queryCount + 1)
            case .abandon: break
            case .send(_, let context): return context
            }
        }
        return nil
    }

    private mutating func respond(to exchange: ExchangeID, hasRun: Bool) {
        var slice = Slice(head: RowsHead(id: 0, outcome: .found))
        (slice.head.next, slice.head.end) = (Sequence(2), Sequence(9))
        if hasRun {
            slice.places = [EventPlace(sequence: Sequence(1), startedAt: NoticeSamples.start)]
            slice.rows = NoticeSamples.record()
        }
        reader.take(.slice(exchange, slice))
    }

    @Test mutating func `a lost read is repeated, and other reads are left alone`() {
        _ = advance()
        reader.take(.noRows(ExchangeID(5)))
        reader.take(.noRows(exchange))
        _ = advance(seconds: 5)
        respond(to: exchange, hasRun: true)
        let context: NoticeContext? = advance(seconds: 6)
        #expect(queryCount == 2 && reader.isIdle)
        #expect(context?.isComplete == true && context?.hasRuns == true)
    }

    @Test mutating func `a read that takes too long lets the message go without names`() {
        let early: NoticeContext? = advance(seconds: 7)
        let late: NoticeContext? = advance(seconds: 8)
        #expect(early == nil && late?.isComplete == false && reader.isIdle)
    }

    @Test mutating func `what was read before an erasure is read again`() {
        _ = advance()
        let first: ExchangeID = exchange
        respond(to: first, hasRun: true)
        let early: NoticeContext? = advance(erasure: 4)
        respond(to: first, hasRun: true)
        respond(to: exchange, hasRun: false)
        let context: NoticeContext? = advance(erasure: 4)
        #expect(early == nil && context?.isComplete == true && context?.hasRuns == false)
    }
}

@Suite struct NoticeSchedulingTests {
    private typealias Samples = NoticeSamples

    private static let opened: IncidentNotice.Item = Samples.item()
    private static let closed: IncidentNotice.Item = Samples.item(news: .closed, ending: .recovered)
    private static let other: IncidentNotice.Item = Samples.item(subject: 2)

    /// A failure whose first attempt has failed, its recovery, and the failure of another script.
    private static func book(to recipient: String) -> MailBook {
        var book = MailBook()
        for item in [opened, closed, other] {
            book.owe(Samples.order([item], to: recipient), at: Samples.start)
        }
        _ = book.apply(.reports([.failed(1, attempt: 1, reason: "down")]), at: Samples.start)
        return book
    }

    @Test func `a failed notice is retried until it is set aside`() {
        var book = Self.book(to: "a@b.c")
        book.keepsNotices = true
        #expect(book.isRetrying(to: "a@b.c"))
        #expect(!book.isRetrying(to: "d@e.f"))
        _ = book.apply(.reports([.refused(1, attempt: 2, reason: "spam")]), at: Samples.start)
        #expect(book.owed(1)?.isSetAside == true)
        #expect(!book.isRetrying(to: "a@b.c"))
    }

    @Test func `a mail waits for earlier mail to its recipient, and for no other`() {
        var book: MailBook = Self.book(to: "a@b.c")
        book.owe(Samples.order([Self.closed], to: "d@e.f"), at: Samples.start)
        var due = DueMail()
        due.update(book, busy: [], at: Samples.moment(seconds: 1))
        #expect(due.first.map(\.id) == [4])
        _ = book.apply(.reports([.delivered(1)]), at: Samples.start)
        due.update(book, busy: [], at: Samples.moment(seconds: 6))
        #expect(due.first.map(\.id) == [2, 4])
    }

    /// The numbers of the messages in each request to `slack:ops`.
    private static func requests(
        _ original: MailBook, seconds: Int, respond: ([UInt64]) -> SinkOutcome
    ) -> [[UInt64]] {
        var book = original
        var scheduler = ChatScheduler(gateway: Identifier(high: 1, low: 1))
        scheduler.names = ["ops"]
        var record: LeaseRecord = book.leaseRecord(ofTarget: "ops")
        (record.holder, record.until) = (Identifier(high: 1, low: 1), .untilReleased)
        book.store(record, ofTarget: "ops")
        var batches: [[UInt64]] = []
        for second in 0..<seconds {
            let moment: Moment = Samples.moment(seconds: second)
            scheduler.advance(book, version: UInt64(second), at: moment)
            for request in scheduler.leaseRequests { scheduler.receive(LeaseGrant(for: request)) }
            for attempt in scheduler.attempts {
                batches.append(attempt.alerts.map(\.id))
                let outcome = respond(attempt.alerts.map(\.id))
                scheduler.finished(attempt, outcome, at: moment)
                scheduler.deliveries.note(
                    TargetOutcome(name: "ops", error: outcome.reason), at: moment.wall)
            }
            _ = book.apply(.reports(scheduler.reports), at: moment.wall)
            (scheduler.attempts, scheduler.reports, scheduler.leaseRequests) = ([], [], [])
        }
        return batches
    }

    @Test func `a chat target gets its messages in order`() {
        #expect(
            Self.requests(Self.book(to: "slack:ops"), seconds: 10) { _ in .taken } == [[1, 2, 3]])
    }

    @Test func `a busy target gets few requests however many messages wait`() {
        var book = Self.book(to: "slack:ops")
        for _ in 0..<50 {
            book.owe(
                Samples.order([Samples.item(news: .noRoom)], to: "slack:ops"), at: Samples.start)
        }
        #expect(Self.requests(book, seconds: 300) { _ in .later("HTTP 429") }.count == 7)
    }

    @Test func `a refused message is found in its batch, and blocks no other`() {
        var book = Self.book(to: "slack:ops")
        book.keepsNotices = true
        let requests = Self.requests(book, seconds: 300) {
            $0.contains(2) ? .refused("HTTP 400") : .taken
        }
        #expect(
            requests.filter { !$0.contains(2) } == [[1], [3]] && requests.suffix(2) == [[3], [2]])
    }

    @Test func `a refused message is retried until the upgrade is finished`() {
        let requests = Self.requests(Self.book(to: "slack:ops"), seconds: 300) { _ in
            .refused("HTTP 400")
        }
        #expect(requests.count > 3 && requests.allSatisfy { $0.first == 1 })
    }

    @Test func `ntfy gets a batched failure and its recovery as one quiet entry`() throws {
        let request = ChatEncoder.request(
            [Samples.mail(1, [Self.opened]), Samples.mail(2, [Self.closed])], kind: .ntfy,
            try SinkSecret("https://ntfy.example.com/t?p=5", of: .ntfy),
            cluster: Identifier(high: 1, low: 1),
            console: nil, context: NoticeContext(), at: Samples.start)
        #expect(
            request.headers.contains("Priority: default")
                && request.body.starts(with: "Ended: ".utf8))
    }

    @Test func `a summary has a request of its own`() {
        let single: OwedMail = Samples.mail(1, [Self.opened])
        let summary: OwedMail = Samples.mail(2, [Self.opened, Self.other])
        #expect(ChatEncoder.batch([single, single, summary, single], kind: .slack).count == 2)
        #expect(ChatEncoder.batch([summary, single], kind: .teams).map(\.id) == [2])
        #expect(ChatEncoder.batch([single, single], kind: .json).count == 1)
    }

    @Test func `mail that no gateway claims is reported after ten seconds`() {
        var book = MailBook()
        for item in [Self.opened, Self.closed] {
            book.owe(Samples.order([item]), at: Samples.start)
        }
        var scheduler = MailScheduler(
            gateway: Identifier(high: 1, low: 1), delivers: false)
        var reports: [[MailReport]] = []
        for second in [0, 9, 10] {
            let moment: Moment = Samples.moment(seconds: second)
            scheduler.advance(book, now: moment.now, wall: moment.wall)
            reports.append(scheduler.reports)
        }
        #expect(reports == [[], [], [.overdue(1)]])
    }
}

@Suite struct HeartbeatTests {
    private static let gateway: Identifier = .init(high: 1, low: 1)

    private var heartbeat: Heartbeat = .init(
        gateway: HeartbeatTests.gateway, periodNanoseconds: 60_000_000_000)
    private var book: MonitorBook = .init()

    private mutating func step(
        at second: Int, change: (inout Heartbeat.Health) -> Void = { _ in }
    ) -> Heartbeat.Step {
        let now: Instant = NoticeSamples.moment(seconds: second).now
        var health = Heartbeat.Health()
        (health.hasLeader, health.heardAt) = (true, now)
        change(&health)
        let step: Heartbeat.Step = heartbeat.advance(health, monitors: book, now: now)
        if step == .send { heartbeat.finished() }
        return step
    }

    @Test mutating func `it keeps its period, and says once why it stops`() {
        let steps: [Heartbeat.Step] = [
            step(at: 0), step(at: 59), step(at: 60) { $0.hasLeader = false },
            step(at: 63) { $0.heardAt = .zero }, step(at: 64) { $0.hasLeader = false },
            step(at: 65) { $0.areDisksFull = true }, step(at: 66),
        ]
        let expected: [Heartbeat.Step] = [
            .send, .wait, .wait, .pause("no leader serves this gateway"), .wait,
            .pause("the disks are full"), .send,
        ]
        #expect(steps == expected)
    }

    @Test mutating func `monitors need a gateway that evaluates them`() {
        _ = book.apply(
            .create(MonitorDefinition(name: "m", rule: MonitorRule())), at: NoticeSamples.start,
            logTime: NoticeSamples.start)
        var sent: [Bool] = [step(at: 0) == .send]
        book.holder = Self.gateway
        sent.append(step(at: 100) == .send)
        sent.append(step(at: 200) { $0.isEvaluating = true } == .send)
        book.holder = Identifier(high: 2, low: 2)
        sent.append(step(at: 300) == .send)
        sent.append(step(at: 400) { $0.hasMonitorProblem = true } == .send)
        #expect(sent == [false, false, true, true, false])
    }
}
