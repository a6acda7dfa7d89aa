import Bytes
import ClusterClient
import Ledger
import PeerWire
import Records

@testable import Delivery

/// Gateways with one sink, a leader that logs what they report, and one clock that the test moves.
struct SinkBench {
    static let row: SubscriptionRow = row(.splunk)

    static func row(_ kind: Sink.Kind, options: Sink.Options = []) -> SubscriptionRow {
        SubscriptionRow(
            name: "siem", application: Sink.application, reach: .all, filters: [], term: "",
            maker: "1", position: Sequence(10),
            sink: Sink(kind, address: "https://example.com", options: options))
    }

    var directory: Directory = .init()
    var desks: [SinkScheduler]
    var now: Instant = .init(nanoseconds: 100_000_000_000)
    var hearsCluster: Bool = true
    /// While set, reports about the sink never reach the leader.
    var losesReports: Bool = false
    /// Pending attempts and queries, by desk.
    var attempts: [(desk: Int, attempt: SinkScheduler.Attempt)] = []
    var questions: [(desk: Int, question: SinkScheduler.Question)] = []
    /// The state of `serve`: the sequences of the log's events, and those that the receiver took.
    var events: [UInt64] = []
    var taken: [UInt64] = []
    private var renewedAt: Instant = .zero

    init(desks count: UInt64 = 2, _ row: SubscriptionRow = SinkBench.row) {
        desks = (1...count).map { number in
            var desk = SinkScheduler(gateway: Identifier(high: number, low: number))
            desk.names = ["siem"]
            return desk
        }
        make(.knowOwners)
        make(.createSubscription(row))
    }

    var wall: Timestamp { Timestamp(microseconds: Int64(now.nanoseconds / 1_000)) }
    var sink: SubscriptionRow? { directory.sink("siem") }
    var history: SinkHistory { sink?.sink?.history ?? SinkHistory() }
    var skipped: [Range<UInt64>] {
        history.skipped.map { $0.sequences.lowerBound.value..<$0.sequences.upperBound.value }
    }
    var told: [(state: String, reason: String)] {
        directory.mail.notifications.filter { $0.readAt == nil }.map { ($0.state.slug, $0.reason) }
    }

    mutating func make(_ change: DirectoryChange) {
        let fits: Bool = directory.apply(.directory(change), at: wall)
        precondition(fits, "\(change)")
    }

    mutating func change(_ change: SinkChange) { make(.changeSink(Self.row.id, change)) }

    /// Lets time pass for these desks; what they report is in the log at once.
    mutating func pass(seconds: Double = 1, _ numbers: [Int] = [0]) {
        for _ in 1...max(Int(seconds * 4), 1) {
            now = now.advanced(byNanoseconds: 250_000_000)
            expireLease()
            for number in numbers { advance(number) }
        }
    }

    private mutating func advance(_ number: Int) {
        if hearsCluster { desks[number].heardAt = now }
        desks[number].advance(directory, at: Moment(now: now, wall: wall))
        attempts += desks[number].attempts.map { (number, $0) }
        questions += desks[number].questions.map { (number, $0) }
        let reports: [MailReport] = desks[number].reports.filter { directory.isNews($0, at: wall) }
        if !reports.isEmpty, !losesReports { make(.mail(.reports(reports))) }
        for request in desks[number].leaseRequests { receive(request, from: number) }
        desks[number].attempts = []
        desks[number].questions = []
        desks[number].reports = []
        desks[number].leaseRequests = []
    }

    mutating func receive(_ request: LeaseRequest, from number: Int) {
        let change: LeaseChange = request.change
        if directory.isNews(change, at: wall) { make(.leases([change])) }
        guard sink?.reader == change.holder, change.action == .hold else { return }
        renewedAt = now
        desks[number].receive(LeaseGrant(for: request))
    }

    private mutating func expireLease() {
        guard let lease = sink?.lease, lease.until == .untilReleased,
            now.nanoseconds(since: renewedAt) >= lease.termNanoseconds
        else { return }
        make(.leases([lease.change(.release, by: lease.holder, position: .zero)]))
    }

    /// Answers the last question with events of these sequences.
    mutating func answer(_ sequences: ClosedRange<UInt64>) {
        let next: UInt64 = sequences.upperBound + 1
        answer(Array(sequences), next: next, end: next)
    }

    private mutating func answer(_ sequences: [UInt64], next: UInt64, end: UInt64) {
        guard let (number, question) = questions.popLast() else { return }
        var slice = Slice(head: RowsHead(id: 1, outcome: .found))
        slice.head.next = Sequence(next)
        slice.head.end = Sequence(end)
        slice.rows = sequences.flatMap { Array("{\"unique_id\":\"u\",\"sequence\":\($0)}\n".utf8) }
        desks[number].take(slice, of: question.exchange, now: now)
    }

    mutating func finish(_ outcome: SinkOutcome) {
        guard let (number, attempt) = attempts.popLast() else { return }
        desks[number].finished(attempt, outcome, now: now)
    }

    /// The sequences that the last attempt has.
    var sent: [UInt64] {
        guard let rows = attempts.last?.attempt.rows else { return [] }
        return SinkEncoder.lines(of: rows.span).map { RowSequence(rows.span.extracting($0)).value }
    }

    /// Lets time pass while a node answers from `events`, and `receiver` responds to each attempt.
    mutating func serve(seconds: Int, _ receiver: ([UInt64]) -> SinkOutcome = { _ in .taken }) {
        for _ in 0..<(seconds * 4) {
            pass(seconds: 0.25)
            answerFromEvents()
            let sent: [UInt64] = self.sent
            guard !sent.isEmpty else { continue }
            let outcome: SinkOutcome = receiver(sent)
            if outcome == .taken { taken += sent }
            finish(outcome)
        }
    }

    private mutating func answerFromEvents() {
        guard let question = questions.last?.question else { return }
        let end: UInt64 = max((events.last ?? 0) + 1, question.known.value)
        guard question.from.value < end || !question.waits else { return }
        let request: SliceRequest = question.slice(filter: EventFilter())
        let until: UInt64 = request.until?.value ?? end
        let all: [UInt64] = events.filter { request.from.value <= $0 && $0 < until }
        let found: [UInt64] = Array(all.prefix(Int(request.matchLimit)))
        answer(found, next: found.count < all.count ? found[found.count - 1] + 1 : until, end: end)
    }
}
