package import Consensus
package import Ledger
package import PeerWire
package import Records
import SegmentLog

// Invariants:
// - a question is answered once, after the entries that it must see are applied
// - a turn looks at parked slices only if one of them is due

/// Questions that a node cannot answer yet.
package struct WaitingQueries {
    /// A question whose read is not yet confirmed, or not yet applied.
    private struct Waiting {
        let client: ClientID
        let query: Query
        /// Answered when this entry is applied.
        var index: LogIndex
    }

    /// A slice that found nothing and waits for events.
    private struct Parked {
        let client: ClientID
        let id: UInt64
        let request: SliceRequest
        let deadline: Instant
        let fingerprint: ReadFingerprint
    }

    private var unconfirmed: [ReadTicket: Waiting] = [:]
    /// Those that need no confirmation, or have it.
    private var waiting: [Waiting] = []
    /// In the order of their deadlines.
    private var parked: ArraySlice<Parked> = []
    /// No parked slice waits for an earlier sequence.
    private var lowestAwaited: Sequence?
    /// Is told which read is being planned, and nil afterwards, so that a crash can be blamed on it.
    package var onPlanning: (ReadFingerprint?) -> Void = { _ in }

    package init() {}

    package var count: Int { unconfirmed.count + waiting.count }

    /// When the next parked slice is answered, whatever there is.
    package var deadline: Instant? { parked.first?.deadline }

    /// `ticket`: of the read that is to confirm it, if it needs one. Each question has its own.
    package mutating func add(
        _ query: Query, from client: ClientID, ticket: ReadTicket? = nil, index: LogIndex = .zero
    ) {
        let question = Waiting(client: client, query: query, index: index)
        if let ticket { unconfirmed[ticket] = question } else { waiting.append(question) }
    }

    package mutating func confirm(_ ticket: ReadTicket, at index: LogIndex) {
        guard var question = unconfirmed.removeValue(forKey: ticket) else { return }
        question.index = index
        waiting.append(question)
    }

    /// Takes out what waits for this confirmation: it will not come.
    package mutating func fail(_ ticket: ReadTicket) -> [(client: ClientID, id: UInt64)] {
        unconfirmed.removeValue(forKey: ticket).map { [($0.client, $0.query.id)] } ?? []
    }

    package mutating func forget(_ client: ClientID) {
        unconfirmed = unconfirmed.filter { $0.value.client != client }
        waiting.removeAll { $0.client == client }
        parked.removeAll { $0.client == client }
    }

    /// Whether something can be answered now.
    package func isDue(applied: LogIndex, next: Sequence, now: Instant) -> Bool {
        waiting.contains { $0.index <= applied } || hasNews(before: next)
            || deadline.map { $0 <= now } ?? false
    }

    private func hasNews(before next: Sequence) -> Bool { lowestAwaited.map { $0 < next } ?? false }

    /// Begins what can be answered, while `mayGoOn` says so of the look-ups that were made. False when
    /// something had to be left for the next turn.
    package mutating func begin(
        _ context: inout ReadContext, patienceNanoseconds: UInt64, into jobs: inout [ReadJob],
        while mayGoOn: (Int) -> Bool
    ) throws(IndexDamage) -> Bool {
        let questions = waiting
        waiting.removeAll(keepingCapacity: true)
        var isWhole = true
        for question in questions {
            guard question.index <= context.ledger.applied,
                !question.query.needsNewerArchive(than: context.catalogue.archive, context.ledger)
            else {
                waiting.append(question)
                continue
            }
            guard mayGoOn(context.lookups) else {
                waiting.append(question)
                isWhole = false
                continue
            }
            let (query, client) = (question.query, question.client)
            let fingerprint = ReadFingerprint(query.subject)
            if case .slice(let request) = query.subject, request.waits,
                context.ledger.nextSequence <= request.from
            {
                parked.append(
                    Parked(
                        client: client, id: query.id, request: request,
                        deadline: context.now.advanced(byNanoseconds: patienceNanoseconds),
                        fingerprint: fingerprint))
                lowestAwaited = min(lowestAwaited ?? request.from, request.from)
            } else {
                jobs.append(
                    try plan(fingerprint) { () throws(IndexDamage) in
                        try context.job(for: query, of: client)
                    })
            }
        }
        try wake(&context, into: &jobs)
        return isWhole
    }

    private mutating func wake(
        _ context: inout ReadContext, into jobs: inout [ReadJob]
    ) throws(IndexDamage) {
        let next: Sequence = context.ledger.nextSequence
        var due: [Parked] = []
        if hasNews(before: next) {
            due = parked.filter { $0.request.from < next }
            parked.removeAll { $0.request.from < next }
            lowestAwaited = parked.lazy.map(\.request.from).min()
        }
        while let first = parked.first, first.deadline <= context.now {
            due.append(parked.removeFirst())
        }
        for slice in due {
            jobs.append(
                try plan(slice.fingerprint) { () throws(IndexDamage) in
                    try context.job(
                        for: slice.request, id: slice.id, of: slice.client, stale: 0)
                })
        }
    }

    private func plan(
        _ fingerprint: ReadFingerprint, _ makeJob: () throws(IndexDamage) -> ReadJob
    ) throws(IndexDamage) -> ReadJob {
        onPlanning(fingerprint)
        defer { onPlanning(nil) }
        var job = try makeJob()
        job.fingerprint = fingerprint
        return job
    }
}
