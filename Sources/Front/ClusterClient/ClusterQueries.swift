package import Bytes
package import PeerWire
package import Records

// Reads: each is sent to a node that may answer it, and again elsewhere when that one may not any more.
//
// Hundreds of searches may wait while each turn of the gateway looks through them: only those are copied, and a node
// looked for, that could have their turn.

struct PendingQuery {
    let exchange: ExchangeID
    var query: Query
    /// Later while the read waits for its turn or for a slow line, and responses keep coming.
    var deadline: Instant
    /// From then on, waiting no longer moves the deadline.
    let extendsUntil: Instant
    /// It has waited for other scans, and gets a whole deadline once it is sent.
    var wasQueued = false
    /// It reads a stretch of the log, and does not wait for news.
    let isScan: Bool
    /// Any node that has what the query is after may answer it; without one the leader does.
    var goesAnywhere: Bool
    var node: NodeID?
    /// Nobody waits for its answer any more, but a node is at work on it.
    var isAbandoned = false
    /// A link was lost while its node worked on it.
    var wasLost = false

    /// Its answer does not depend on who leads.
    var outlivesLeaders: Bool { query.consistency == .stale || goesAnywhere }

    /// Leaves it to the leader, whose response includes everything that was acknowledged.
    mutating func makeLinearizable() {
        goesAnywhere = false
        query = Query(id: query.id, consistency: .linearizable, subject: query.subject)
    }
}

/// Where the next page of a search or a replay could be read.
private struct ScanRoom {
    private let isAnywhere: Bool
    private let isWithLeader: Bool

    init(_ nodes: [ClusterClient.Node], leader: NodeID?) {
        isAnywhere = nodes.contains { $0.scans.isFree }
        isWithLeader = nodes.contains { $0.id == leader && $0.scans.isFree }
    }

    func takes(_ query: borrowing PendingQuery) -> Bool {
        !query.isScan || (query.outlivesLeaders ? isAnywhere : isWithLeader)
    }
}

extension ClusterClient {
    /// A read. `anywhere`: one that is to see all below a sequence may go to any node that has
    /// applied that much.
    package mutating func query(
        _ consistency: Query.Consistency, _ subject: Query.Subject, anywhere: Bool = false,
        exchange: ExchangeID, now: Instant
    ) {
        let isScan =
            switch subject {
            case .event: false
            case .page(let page): !page.waits
            case .slice(let slice): !slice.waits && slice.form != .moments
            }
        queries.append(
            PendingQuery(
                exchange: exchange,
                query: Query(id: takeID(), consistency: consistency, subject: subject),
                deadline: now.advanced(byNanoseconds: deadlineNanoseconds),
                extendsUntil: now.advanced(byNanoseconds: 4 * deadlineNanoseconds),
                isScan: isScan, goesAnywhere: anywhere))
    }

    /// Data from the node is arriving, and the responses to its reads wait behind it. If they timed
    /// out and were asked again, the line would fill up with responses that nobody takes.
    mutating func extendQueries(at node: NodeID, now: Instant) {
        for index in queries.indices
        where queries[index].node == node && now < queries[index].extendsUntil {
            queries[index].deadline = now.advanced(byNanoseconds: deadlineNanoseconds)
        }
    }

    /// A scan has been answered, so the queue of scans moves.
    private mutating func extendQueuedScans(now: Instant) {
        for index in queries.indices
        where queries[index].isScan && queries[index].node == nil
            && now < queries[index].extendsUntil
        {
            queries[index].deadline = now.advanced(byNanoseconds: deadlineNanoseconds)
            queries[index].wasQueued = true
        }
    }

    /// The client is gone: nobody waits for its reads any more. Events go on.
    package mutating func abandon(_ exchange: ExchangeID) {
        for place in queries.indices where queries[place].exchange == exchange {
            queries[place].isAbandoned = true
        }
        queries.removeAll { $0.isAbandoned && ($0.node == nil || !$0.isScan) }
        waitingTreeFetches.removeAll { $0.exchange == exchange }
    }

    /// The answer to a query.
    package mutating func rows(
        _ payload: Range<Int>, _ bytes: Span<UInt8>, from node: NodeID
    ) throws(ByteDefect) {
        var rows = 0..<0
        var head = try RowsHead(payload, bytes, rows: &rows)
        guard let place = queries.firstIndex(where: { $0.query.id == head.id }) else { return }
        if head.outcome == .elsewhere {
            guard queries[place].node == node else { return }
            queries[place].node = nil
            // Of one who does not lead it says only that it is behind what it was taken for.
            guard !queries[place].goesAnywhere else {
                queries[place].goesAnywhere = false
                return
            }
            update(node) { $0.isRefusing = true }
        } else if queries[place].query.consistency != .linearizable, !hasAppliedErasures(node) {
            // An erasure became known meanwhile. A linearizable read is never repeated for that,
            // so a series of erasures cannot starve it.
            guard queries[place].node == node else { return }
            queries[place].node = nil
            if leader != nil { queries[place].makeLinearizable() }
        } else {
            if queries[place].isScan { hasAnsweredScan = true }
            guard case .slice = queries[place].query.subject else {
                let query = queries.remove(at: place)
                return deliveries.append(.rows(query.exchange, head, rows: bytes.copy(rows)))
            }
            // By who answers: somebody else may have been asked meanwhile.
            let query = queries[place].query
            let sender = nodes.first { $0.id == node }
            let isPage = sender.map { query.spoken(to: $0) != query }
            if let sender { head.endIfStalled(query, on: sender) }
            let slice =
                try isPage ?? false
                ? Slice(head, page: bytes.copy(rows)) : Slice(head: head, rows, bytes)
            deliveries.append(.slice(queries.remove(at: place).exchange, slice))
        }
    }

    /// The node's last frame: it is crashing in this read.
    package mutating func crashed(_ node: NodeID, in read: ReadFingerprint) {
        quarantine.add(read, crashing: node)
    }

    /// Gives up reads under which a second node was lost. A node cannot report a crash when the kernel
    /// kills it for its memory, or when it runs an older release.
    mutating func failQueries(lostWith id: NodeID) {
        let isLostAgain = { (query: PendingQuery) in query.node == id && query.wasLost }
        for query in queries where isLostAgain(query) && !query.isAbandoned {
            deliveries.append(.noRows(query.exchange))
        }
        queries.removeAll(where: isLostAgain)
        for index in queries.indices where queries[index].node == id {
            queries[index].wasLost = true
        }
    }

    private mutating func refuseQuarantined(now: Instant) {
        quarantine.expire(nodes, now: now)
        guard queries.contains(where: { $0.node == nil }) else { return }
        var allowed: [PendingQuery] = []
        for pending in queries {
            if pending.node == nil, let node = quarantine.node(crashedBy: pending.query.subject) {
                deliveries.append(.readCrashed(pending.exchange, node))
            } else {
                allowed.append(pending)
            }
        }
        queries = allowed
    }

    /// Takes back what was sent to a node that does not lead any more, where that matters.
    mutating func recallQueries(from id: NodeID) {
        let isOpen = nodes.contains { $0.id == id && $0.isOpen }
        for place in queries.indices where queries[place].node == id {
            if !queries[place].outlivesLeaders || !isOpen { queries[place].node = nil }
        }
    }

    mutating func sendQueries(leader: NodeID?, now: Instant) {
        queries.removeAll { $0.isAbandoned && $0.node == nil }
        if !quarantine.isEmpty { refuseQuarantined(now: now) }
        for place in nodes.indices {
            let id = nodes[place].id
            let isScanning = queries.contains { $0.node == id && $0.isScan }
            nodes[place].scans.note(isScanning: isScanning, now: now)
        }
        var room = ScanRoom(nodes, leader: leader)
        var unspoken: [Int] = []
        for place in queries.indices where queries[place].node == nil && room.takes(queries[place])
        {
            var pending = queries[place]
            guard let id = reader(of: &pending, leader: leader),
                let node = nodes.firstIndex(where: { $0.id == id })
            else { continue }
            guard let query = pending.query.spoken(to: nodes[node]) else {
                unspoken.append(place)
                continue
            }
            if pending.isScan {
                guard nodes[node].scans.isFree else { continue }
                nodes[node].scans.begin(now: now)
                room = ScanRoom(nodes, leader: leader)
                if pending.wasQueued {
                    pending.deadline = now.advanced(byNanoseconds: deadlineNanoseconds)
                    pending.wasQueued = false
                }
            }
            pending.node = id
            queries[place] = pending
            send(.query, to: id) { query.append(to: &$0) }
        }
        for place in unspoken.reversed() {
            deliveries.append(.unspoken(queries.remove(at: place).exchange))
        }
    }

    mutating func giveUpQueries(now: Instant) {
        if hasAnsweredScan { extendQueuedScans(now: now) }
        hasAnsweredScan = false
        guard let deadline = earliestQueryDeadline, deadline <= now else { return }
        for query in queries where query.deadline <= now {
            deliveries.append(.noRows(query.exchange))
        }
        queries.removeAll { $0.deadline <= now }
    }

    var earliestQueryDeadline: Instant? {
        queries.indices.lazy.map { queries[$0].deadline }.min()
    }
}
