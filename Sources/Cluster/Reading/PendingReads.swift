package import Consensus
package import Ledger
package import PeerWire
package import Records

// Invariant: a question is answered once, after the entries that it must see are applied.

/// Questions that a node cannot answer yet.
package struct PendingReads {
    /// A question whose read is not yet confirmed, or not yet applied.
    private struct Waiting {
        let client: ClientID
        let query: Query
        /// nil once confirmed.
        var ticket: ReadTicket?
        /// Answered when this entry is applied.
        var index: LogIndex
    }

    /// A slice that found nothing and waits for events.
    private struct Parked {
        let client: ClientID
        let id: UInt64
        let request: SliceRequest
        let layout: ReadJob.Layout
        let deadline: Instant
        let fingerprint: ReadFingerprint
    }

    private var waiting: [Waiting] = []
    private var parked: [Parked] = []
    /// Is told which read is being planned, and nil afterwards, so that a crash can be blamed on it.
    package var onPlanning: (ReadFingerprint?) -> Void = { _ in }

    package init() {}

    package var count: Int { waiting.count }

    /// When the next parked slice is answered, whatever there is.
    package var deadline: Instant? { parked.map(\.deadline).min() }

    /// `ticket`: of the read that is to confirm it, if it needs one.
    package mutating func add(
        _ query: Query, from client: ClientID, ticket: ReadTicket? = nil, index: LogIndex = .zero
    ) {
        waiting.append(Waiting(client: client, query: query, ticket: ticket, index: index))
    }

    package mutating func confirm(_ ticket: ReadTicket, at index: LogIndex) {
        for place in waiting.indices where waiting[place].ticket == ticket {
            waiting[place].ticket = nil
            waiting[place].index = index
        }
    }

    /// Takes out what waits for this confirmation: it will not come.
    package mutating func fail(_ ticket: ReadTicket) -> [(client: ClientID, id: UInt64)] {
        defer { waiting.removeAll { $0.ticket == ticket } }
        return waiting.filter { $0.ticket == ticket }.map { ($0.client, $0.query.id) }
    }

    package mutating func forget(_ client: ClientID) {
        waiting.removeAll { $0.client == client }
        parked.removeAll { $0.client == client }
    }

    /// Whether something can be answered now.
    package func isDue(applied: LogIndex, next: Sequence, now: Instant) -> Bool {
        waiting.contains { $0.ticket == nil && $0.index <= applied }
            || parked.contains { $0.request.from < next || $0.deadline <= now }
    }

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
            guard question.ticket == nil, question.index <= context.ledger.applied else {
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
            if let (request, layout) = query.slice, request.waits,
                context.ledger.nextSequence <= request.from
            {
                parked.append(
                    Parked(
                        client: client, id: query.id, request: request, layout: layout,
                        deadline: context.now.advanced(byNanoseconds: patienceNanoseconds),
                        fingerprint: fingerprint))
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
        let slices = parked
        parked.removeAll(keepingCapacity: true)
        for slice in slices {
            guard
                slice.request.from < context.ledger.nextSequence || slice.deadline <= context.now
            else {
                parked.append(slice)
                continue
            }
            jobs.append(
                try plan(slice.fingerprint) { () throws(IndexDamage) in
                    try context.job(
                        for: slice.request, slice.layout, id: slice.id, of: slice.client, stale: 0)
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

extension Query {
    /// The slice that it asks for, in the words of any version.
    var slice: (SliceRequest, ReadJob.Layout)? {
        switch subject {
        case .event: nil
        case .page(let page): (SliceRequest(page), .rows)
        case .slice(let request): (request, .slice)
        }
    }
}
