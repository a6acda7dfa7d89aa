package import ClusterClient
package import Ledger
import Monitoring
package import PeerWire
package import Records

// Invariants:
// - an attempt that begins here ends here exactly once, after `timeoutNanoseconds` at the latest
// - its runs were asked for after the newest erasure that is known by then

/// Reads the runs that notices name, and their scripts' histories, before each attempt to send them.
///
/// It waits at most 8 s for names and notes, and 2 s for learned schedules. An erasure withdraws a chat
/// request that is not sent yet, but not a mail that has reached its thread.
package struct NoticeReader: Sendable {
    /// After it a message goes out without the names that are not there yet.
    static let timeoutNanoseconds: UInt64 = 8_000_000_000
    /// The part of it in which histories are read. After it a message lacks its learned schedule.
    private static let historyNanoseconds: UInt64 = 2_000_000_000

    package enum Attempt: Sendable {
        case mail(MailScheduler.Attempt)
        case chat(ChatScheduler.Attempt)

        package var mails: [OwedMail] {
            switch self {
            case .mail(let attempt): [attempt.mail]
            case .chat(let attempt): attempt.alerts
            }
        }
    }

    package enum Action: Sendable {
        /// A linearizable read, so that it sees every erasure that was acknowledged.
        case query(ExchangeID, SliceRequest)
        case abandon(ExchangeID)
        case send(Attempt, NoticeContext)
    }

    private struct Read: Sendable {
        let attempt: Attempt
        let sequences: [Sequence]
        let deadline: Instant
        let historyDeadline: Instant
        /// The open incidents whose monitors learn schedules.
        let learned: [Incident]
        var lookup: RunLookup
        var history: HistoryReader?
        /// The newest erasure that was known when `lookup` began.
        var erasedThrough: LogIndex
        /// The id of the query in flight.
        var exchange: ExchangeID?
        var hasFailed: Bool = false
        var expiredBefore: Sequence = .zero

        /// The next query; nil if nothing more is needed, or there is no time for it.
        mutating func question(now: Instant) -> SliceRequest? {
            guard !sequences.isEmpty, !hasFailed, now < deadline else { return nil }
            guard lookup.isOver else { return lookup.question(reach: .all) }
            let names = Set(
                learned.compactMap { $0.cause.run.flatMap { lookup[$0] }?.key.scriptName })
            guard !names.isEmpty, now < historyDeadline, history?.isOver != true,
                let time = learned.map(\.openedAt).max()
            else { return nil }
            var filter = EventFilter()
            filter.reach = .all
            filter.require(.any(names.map { .term(.exact(.scriptName, $0)) }))
            if history == nil { history = HistoryReader(now: time) }
            return history?.question(filter)
        }

        mutating func take(_ slice: Slice) {
            if history == nil {
                lookup.take(slice)
                expiredBefore = max(expiredBefore, slice.head.horizon?.before ?? .zero)
            } else {
                history?.take(slice, end: slice.head.end)
            }
        }
    }

    /// One for each attempt, so the schedulers' limits bound them.
    private var reads: [Read] = []
    private var queryCount: UInt32 = 0

    package init() {}

    package var isIdle: Bool { reads.isEmpty }

    package mutating func begin(
        _ attempt: Attempt, of book: MonitorBook = .init(), erasedThrough: LogIndex, now: Instant
    ) {
        let items: [IncidentNotice.Item] = attempt.mails.flatMap { $0.notice?.items ?? [] }
        let named: [Sequence?] = items.flatMap { (item: IncidentNotice.Item) -> [Sequence?] in
            [item.incident.cause.run, item.incident.closure?.run]
        }
        let sequences: [Sequence] = Set(named.compactMap { $0 }).sorted()
        let learned = items.map(\.incident).filter {
            $0.closure == nil && book.monitor($0.key.monitor)?.definition.rule.schedule == .observed
                && attempt.mails[0].order.target?.kind != .json
        }
        reads.append(
            Read(
                attempt: attempt, sequences: sequences,
                deadline: now.advanced(byNanoseconds: Self.timeoutNanoseconds),
                historyDeadline: now.advanced(byNanoseconds: Self.historyNanoseconds),
                learned: learned,
                lookup: RunLookup(sequences), erasedThrough: erasedThrough))
    }

    package mutating func take(_ result: ClusterResult) {
        switch result {
        case .slice(let exchange, let slice): finish(exchange) { $0.take(slice) }
        // It is asked again.
        case .noRows(let exchange): finish(exchange) { _ in }
        case .readCrashed(let exchange, _), .unspoken(let exchange):
            finish(exchange) { $0.hasFailed = true }
        case .receipt, .notAppended, .rows, .command, .cluster, .fetched: break
        }
    }

    private mutating func finish(_ exchange: ExchangeID, _ update: (inout Read) -> Void) {
        guard let offset = reads.firstIndex(where: { $0.exchange == exchange }) else { return }
        reads[offset].exchange = nil
        update(&reads[offset])
    }

    package mutating func advance(erasedThrough: LogIndex, now: Instant) -> [Action] {
        var actions: [Action] = []
        var waiting: [Read] = []
        for var read in reads {
            if read.erasedThrough < erasedThrough {
                if let exchange = read.exchange { actions.append(.abandon(exchange)) }
                (read.exchange, read.history) = (nil, nil)
                (read.lookup, read.erasedThrough) = (RunLookup(read.sequences), erasedThrough)
            }
            guard let question = read.question(now: now) else {
                if let exchange = read.exchange { actions.append(.abandon(exchange)) }
                actions.append(.send(read.attempt, Self.context(of: read)))
                continue
            }
            if read.exchange == nil {
                queryCount &+= 1
                let exchange = ExchangeID(UInt64(queryCount), of: .notice)
                read.exchange = exchange
                actions.append(.query(exchange, question))
            }
            waiting.append(read)
        }
        reads = waiting
        return actions
    }

    /// Gives up all reads, and returns their attempts.
    package mutating func cancel() -> [Attempt] {
        defer { reads = [] }
        return reads.map(\.attempt)
    }

    private static func context(of read: Read) -> NoticeContext {
        var context = NoticeContext()
        context.isComplete =
            read.sequences.isEmpty
            || read.lookup.isOver && read.lookup.failure == nil && !read.lookup.hasGaps
        context.expiredBefore = read.expiredBefore
        for sequence in read.sequences { context.runs[sequence] = read.lookup[sequence] }
        if let history = read.history, history.isComplete { context.histories = history.histories }
        return context
    }
}
