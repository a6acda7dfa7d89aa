import PeerWire
import Records

// Invariants:
// - each query is either in one queue or counted at one node
// - no operation on one query looks at the others, and every list of ids is in ascending order

struct PendingQuery {
    let exchange: ExchangeID
    var query: Query
    /// `ClusterClient.extendedDeadline` may be later.
    var deadline: Instant
    /// From then on, waiting no longer moves the deadline.
    let extendsUntil: Instant
    /// The caller's own deadline, which nothing moves.
    var limit: Instant = .never
    /// `ClusterClient.scanRound` when it began to wait for a node.
    var queuedInRound: UInt64
    /// It reads a stretch of the log, and does not wait for news.
    let isScan: Bool
    /// It would be a scan, but has nothing to read except what was recorded a moment ago.
    let isShort: Bool
    /// Any node that has what the query is after may answer it; without one the leader does.
    var goesAnywhere: Bool
    /// Its result goes to the `ReadAhead`.
    let isPart: Bool
    var node: NodeID?
    /// Nobody waits for its answer any more, but a node is at work on it.
    var isAbandoned = false
    /// A link was lost while its node worked on it.
    var wasLost = false

    /// A node gets only so many of its kind at a time.
    var takesTurns: Bool { isScan || isShort }

    /// Its answer does not depend on who leads.
    var outlivesLeaders: Bool { query.consistency == .stale || goesAnywhere }

    /// Leaves it to the leader, whose response includes everything that was acknowledged.
    mutating func makeLinearizable() {
        goesAnywhere = false
        query = Query(id: query.id, consistency: .linearizable, subject: query.subject)
    }

    /// Queries in one queue are routed alike, unless they go anywhere.
    fileprivate var queue: Int {
        (goesAnywhere ? 2 : query.consistency == .stale ? 1 : 0) + (isScan ? 3 : isShort ? 6 : 0)
    }
}

/// The queries that have no response yet, by id, by exchange and by node.
struct QueryTable {
    /// The queries in flight to one node.
    struct Load {
        var ids: Set<UInt64> = []
        var scanCount: Int = 0
        var shortCount: Int = 0
        /// The number of queries that only a leader may answer.
        var leaderCount: Int = 0
    }

    private var queries: [UInt64: PendingQuery] = [:]
    private var idsOfExchange: [ExchangeID: [UInt64]] = [:]
    /// The ids of the queries that wait for a node.
    private(set) var queues: [[UInt64]] = Array(repeating: [], count: 9)
    private(set) var loads: [NodeID: Load] = [:]
    /// When to look for expired queries. It may be the deadline of one that was answered since.
    private(set) var earliestDeadline: Instant?

    var isEmpty: Bool { queries.isEmpty }

    subscript(id: UInt64) -> PendingQuery? { queries[id] }

    func ids(of exchange: ExchangeID) -> [UInt64] { idsOfExchange[exchange] ?? [] }

    func ids(at node: NodeID) -> [UInt64] { loads[node]?.ids.sorted() ?? [] }

    /// Adds the query, or replaces the one with its id.
    mutating func store(_ pending: PendingQuery) {
        let id: UInt64 = pending.query.id
        if let old = queries.updateValue(pending, forKey: id) {
            unlist(old)
        } else {
            idsOfExchange[pending.exchange, default: []].append(id)
        }
        earliestDeadline = min(earliestDeadline ?? pending.deadline, pending.deadline)
        guard let node = pending.node else {
            let index: Int = position(of: id, in: pending.queue)
            return queues[pending.queue].insert(id, at: index)
        }
        loads[node, default: Load()].ids.insert(id)
        count(pending, at: node, by: 1)
    }

    mutating func remove(_ id: UInt64) {
        guard let pending = queries.removeValue(forKey: id) else { return }
        unlist(pending)
        let others: [UInt64] = ids(of: pending.exchange).filter { $0 != id }
        idsOfExchange[pending.exchange] = others.isEmpty ? nil : others
        if queries.isEmpty { earliestDeadline = nil }
    }

    /// Removes and returns the queries whose `deadline` has passed. Looks at all of them, so it is
    /// called only when `earliestDeadline` has come.
    mutating func removeExpired(
        now: Instant, deadline: (PendingQuery) -> Instant
    ) -> [PendingQuery] {
        var expired: [PendingQuery] = []
        var earliest: Instant?
        for pending in queries.values {
            let end: Instant = deadline(pending)
            if end <= now { expired.append(pending) } else { earliest = min(earliest ?? end, end) }
        }
        // From the back, so that a queue does not move its other ids each time.
        expired.sort { $0.query.id > $1.query.id }
        for pending in expired { remove(pending.query.id) }
        // Thousands expire one after the other, and must not cost a pass each: 1 ms for every 256.
        let rested: Instant = now.advanced(byNanoseconds: UInt64(queries.count / 256) * 1_000_000)
        earliestDeadline = earliest.map { max($0, rested) }
        return expired.reversed()
    }

    private mutating func unlist(_ pending: PendingQuery) {
        guard let node = pending.node else {
            let index: Int = position(of: pending.query.id, in: pending.queue)
            queues[pending.queue].remove(at: index)
            return
        }
        loads[node]?.ids.remove(pending.query.id)
        count(pending, at: node, by: -1)
    }

    private mutating func count(_ pending: PendingQuery, at node: NodeID, by change: Int) {
        if pending.isScan { loads[node]?.scanCount += change }
        if pending.isShort { loads[node]?.shortCount += change }
        if !pending.outlivesLeaders { loads[node]?.leaderCount += change }
    }

    /// The index of the first id in the queue that is at least `id`.
    func position(of id: UInt64, in queue: Int) -> Int {
        var (low, high): (Int, Int) = (0, queues[queue].count)
        while low < high {
            let middle: Int = (low + high) / 2
            if queues[queue][middle] < id { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
