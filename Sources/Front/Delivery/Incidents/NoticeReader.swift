package import ClusterClient
package import Ledger
import Monitoring
package import PeerWire
package import Records

// Invariants:
// - an attempt that begins here ends here exactly once, after `timeoutNanoseconds` at the latest
// - its runs were asked for after the newest erasure that is known by then

/// Reads the runs that notices name, before each attempt to send them.
package struct NoticeReader: Sendable {
    /// After it a message goes out without the names that are not there yet.
    static let timeoutNanoseconds: UInt64 = 8_000_000_000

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
        var lookup: RunLookup
        /// The newest erasure that was known when `lookup` began.
        var erasedThrough: LogIndex
        /// The id of the query in flight.
        var exchange: ExchangeID?
        var hasFailed: Bool = false
    }

    /// One for each attempt, so the schedulers' limits bound them.
    private var reads: [Read] = []
    private var queryCount: UInt32 = 0

    package init() {}

    package var isIdle: Bool { reads.isEmpty }

    package mutating func begin(_ attempt: Attempt, erasedThrough: LogIndex, now: Instant) {
        let items: [IncidentNotice.Item] = attempt.mails.flatMap { $0.notice?.items ?? [] }
        let named: [Sequence?] = items.flatMap { (item: IncidentNotice.Item) -> [Sequence?] in
            [item.incident.cause.run, item.incident.closure?.run]
        }
        let sequences: [Sequence] = Set(named.compactMap { $0 }).sorted()
        reads.append(
            Read(
                attempt: attempt, sequences: sequences,
                deadline: now.advanced(byNanoseconds: Self.timeoutNanoseconds),
                lookup: RunLookup(sequences), erasedThrough: erasedThrough))
    }

    package mutating func take(_ result: ClusterResult) {
        switch result {
        case .slice(let exchange, let slice): finish(exchange) { $0.lookup.take(slice) }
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
                read.exchange = nil
                (read.lookup, read.erasedThrough) = (RunLookup(read.sequences), erasedThrough)
            }
            if read.sequences.isEmpty || read.lookup.isOver || read.hasFailed
                || now >= read.deadline
            {
                if let exchange = read.exchange { actions.append(.abandon(exchange)) }
                actions.append(.send(read.attempt, Self.context(of: read)))
                continue
            }
            if read.exchange == nil {
                queryCount &+= 1
                let exchange = ExchangeID(UInt64(queryCount), of: .notice)
                read.exchange = exchange
                actions.append(.query(exchange, read.lookup.question(reach: .all)))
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
        for sequence in read.sequences { context.runs[sequence] = read.lookup[sequence] }
        return context
    }
}
