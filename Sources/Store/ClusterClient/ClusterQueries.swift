package import Bytes
package import PeerWire
package import Records

// Sends each read to an eligible node, and resends it elsewhere if that node stops being eligible.
//
// Thousands of reads may be queued, so an event loop iteration examines only the reads that it can
// send, and the head of each queue.

extension ClusterClient {
    /// Queues a read. `anywhere`: an `.after` read may go to any node that has applied the log that
    /// far. `readsAhead`: the caller will read to the end of the range, one slice at a time, and
    /// does not care where slices end.
    package mutating func query(
        _ consistency: Query.Consistency, _ subject: Query.Subject, anywhere: Bool = false,
        readsAhead: Bool = false, until limit: Instant = .never, exchange: ExchangeID, now: Instant
    ) {
        var subject = subject
        if readsAhead, !anywhere, case .slice(var request) = subject {
            if case .after(let end) = consistency, spread(request, after: end, exchange) { return }
            if consistency == .linearizable, request.form == .aggregate, readerCount > 1 {
                request.matchLimit = min(request.matchLimit, ReadAhead.firstMatches)
                subject = .slice(request)
            }
        }
        if readAhead?.exchange == exchange { abandon(exchange) }
        let query = Query(id: takeID(), consistency: consistency, subject: subject)
        enqueue(query, anywhere: anywhere, isPart: false, until: limit, exchange, now: now)
    }

    private mutating func enqueue(
        _ query: Query, anywhere: Bool, isPart: Bool, until limit: Instant = .never,
        _ exchange: ExchangeID, now: Instant
    ) {
        let isScan =
            switch query.subject {
            case .event: false
            case .slice(let slice): !slice.waits && slice.form != .moments
            }
        let isShort: Bool = isScan && hasNothingToScan(query.subject)
        queries.store(
            PendingQuery(
                exchange: exchange, query: query,
                deadline: min(now.advanced(byNanoseconds: deadlineNanoseconds), limit),
                extendsUntil: now.advanced(byNanoseconds: 4 * deadlineNanoseconds), limit: limit,
                queuedInRound: scanRound, isScan: isScan && !isShort, isShort: isShort,
                goesAnywhere: anywhere, isPart: isPart))
    }

    /// Whether the query asks for a log range that is empty, or that starts at or after the log's
    /// end as last reported by the leader.
    private func hasNothingToScan(_ subject: Query.Subject) -> Bool {
        guard case .slice(let slice) = subject else { return false }
        if let until = slice.until, until <= slice.from { return true }
        let leader: NodeID? = leader
        let end: Sequence = nodes.first { $0.id == leader }?.status?.nextSequence ?? .zero
        return end > .zero && slice.from >= end
    }

    /// The number of queries not yet sent to a node.
    package var queuedQueryCount: Int { queries.queues.reduce(0) { $0 + $1.count } }

    /// Cancels a request's pending reads. Events that the request is appending are not affected.
    package mutating func abandon(_ exchange: ExchangeID) {
        if readAhead?.exchange == exchange { readAhead = nil }
        for id in queries.ids(of: exchange) {
            guard var pending = queries[id], pending.node != nil, pending.isScan else {
                queries.remove(id)
                continue
            }
            pending.isAbandoned = true
            queries.store(pending)
        }
        waitingTreeFetches.removeAll { $0.exchange == exchange }
    }

    /// Handles a node's response to a query.
    package mutating func rows(
        _ payload: Range<Int>, _ bytes: Span<UInt8>, from node: NodeID
    ) throws(ByteDefect) {
        var rows = 0..<0
        let head = try RowsHead(payload, bytes, rows: &rows)
        guard let pending = queries[head.id], acceptAnswer(head, to: pending, from: node) else {
            return
        }
        guard case .slice = pending.query.subject else {
            queries.remove(head.id)
            return deliveries.append(.rows(pending.exchange, head, rows: bytes.copy(rows)))
        }
        var slice = try Slice(head: head, rows, bytes)
        slice.isGap = head.outcome == .damaged && head.next < .greatest
        queries.remove(head.id)
        deliver(.slice(pending.exchange, slice), of: pending)
    }

    /// False if the answer cannot be used. Its query is then sent again.
    mutating func acceptAnswer(_ head: RowsHead, to sent: PendingQuery, from node: NodeID) -> Bool {
        var pending: PendingQuery = sent
        if head.outcome == .elsewhere {
            guard pending.node == node else { return false }
            // Mark the node as refusing reads only if the query was meant for the leader. A
            // follower that redirects a query is merely further behind than assumed.
            if !pending.goesAnywhere { update(node) { $0.isRefusing = true } }
            pending.goesAnywhere = false
            requeue(pending)
        } else if pending.query.consistency != .linearizable, !hasAppliedErasures(node) {
            // Retry the read, because the node has not applied an erasure that became known
            // meanwhile. Linearizable reads are exempt, so repeated erasures cannot starve them.
            guard pending.node == node else { return false }
            if leader != nil { pending.makeLinearizable() }
            requeue(pending)
        } else {
            if pending.takesTurns { hasAnsweredScan = true }
            return true
        }
        return false
    }

    private mutating func deliver(_ result: ClusterResult, of pending: PendingQuery) {
        guard pending.isPart else { return deliveries.append(result) }
        readAhead?.store(result, of: pending.query.id)
    }

    /// Puts a sent query back in the send queue, or drops it if it was cancelled.
    private mutating func requeue(_ sent: PendingQuery) {
        guard !sent.isAbandoned else { return queries.remove(sent.query.id) }
        var pending: PendingQuery = sent
        pending.deadline = extendedDeadline(of: sent)
        (pending.node, pending.queuedInRound) = (nil, scanRound)
        queries.store(pending)
    }

    /// Temporarily blocks a read that `node` reported as the cause of its crash.
    package mutating func crashed(_ node: NodeID, in read: ReadFingerprint) {
        quarantine.add(read, crashing: node)
    }

    /// Handles the loss of `node`: fails each of its reads that was also running during an earlier
    /// node loss, because the read may be crashing nodes. A node cannot report the cause itself if
    /// it was killed for lack of memory.
    mutating func failQueries(lostWith node: NodeID) {
        for id in queries.ids(at: node) {
            guard var pending = queries[id] else { continue }
            if pending.wasLost {
                if !pending.isAbandoned { deliver(.noRows(pending.exchange), of: pending) }
                queries.remove(id)
            } else {
                pending.wasLost = true
                queries.store(pending)
            }
        }
    }

    /// Requeues the queries sent to `node` that only a leader can answer. If the connection to
    /// `node` is closed, requeues all queries sent to it.
    mutating func recallQueries(from node: NodeID) {
        let isOpen = nodes.contains { $0.id == node && $0.isOpen }
        guard !isOpen || queries.loads[node]?.leaderCount ?? 0 > 0 else { return }
        for id in queries.ids(at: node) {
            if let pending = queries[id], !pending.outlivesLeaders || !isOpen { requeue(pending) }
        }
    }

    // MARK: Reading ahead

    /// Tries to serve the request by prefetching (`ReadAhead`); returns false if it must be sent as
    /// an ordinary query. Data prefetched before the latest erasure is discarded.
    private mutating func spread(
        _ request: SliceRequest, after logEnd: Sequence, _ exchange: ExchangeID
    ) -> Bool {
        if readAhead?.exchange == exchange {
            if readAhead?.erasedThrough == erasedThrough, readAhead?.resume(with: request) == true {
                return true
            }
            abandon(exchange)
        }
        guard readAhead == nil else { return false }
        readAhead = ReadAhead(
            request, after: logEnd, exchange: exchange, erasedThrough: erasedThrough,
            readerCount: readerCount)
        return readAhead != nil
    }

    /// Delivers the next prefetched slice of the log if it is ready, and prefetches further slices.
    mutating func advanceReadAhead(now: Instant) {
        guard var ahead = readAhead.take() else { return }
        if let result = ahead.takeResult(now: now) { deliveries.append(result) }
        if ahead.isOver || ahead.expiresAt.map({ $0 <= now }) == true {
            return abandon(ahead.exchange)
        }
        let readerCount = readerCount
        while let request = ahead.nextRequest(id: nextID, readerCount: readerCount) {
            let query = Query(
                id: takeID(), consistency: .after(ahead.logEnd), subject: .slice(request))
            enqueue(query, anywhere: false, isPart: true, ahead.exchange, now: now)
        }
        readAhead = ahead
    }

    // MARK: Sending

    /// Sends queued queries, oldest first, while their nodes have capacity.
    mutating func sendQueries(leader: NodeID?, now: Instant) {
        if !quarantine.isEmpty { refuseQuarantined(now: now) }
        for index in nodes.indices {
            let scanCount = queries.loads[nodes[index].id]?.scanCount ?? 0
            let readerCount = nodes[index].status?.readerCount ?? 1
            nodes[index].scans.note(scanCount: scanCount, readerCount: readerCount, now: now)
        }
        // One bit for each queue whose queries have to wait.
        var blocked: UInt16 = 0
        var lastID: UInt64 = 0
        while let (queue, pending) = oldestQueued(after: lastID, skipping: blocked) {
            lastID = pending.query.id
            if send(pending, leader: leader, now: now) { continue }
            // If any node may answer, later queries in this queue may still find a free node.
            let mayOthersGo: Bool =
                pending.goesAnywhere && (!pending.isScan || nodes.contains { $0.scans.isFree })
                && (!pending.isShort || nodes.allSatisfy { takesShortRead($0.id) })
            if !mayOthersGo { blocked |= 1 << queue }
        }
        hasScans = nodes.contains { !$0.scans.isIdle }
    }

    private func takesShortRead(_ node: NodeID) -> Bool {
        queries.loads[node]?.shortCount ?? 0 < ClusterLimits.shortReads
    }

    private func oldestQueued(
        after id: UInt64, skipping blocked: UInt16
    ) -> (queue: Int, pending: PendingQuery)? {
        var oldest: (queue: Int, id: UInt64)?
        for queue in queries.queues.indices where blocked & (1 << queue) == 0 {
            let index: Int = queries.position(of: id + 1, in: queue)
            guard index < queries.queues[queue].count else { continue }
            let next: UInt64 = queries.queues[queue][index]
            if next < oldest?.id ?? .max { oldest = (queue, next) }
        }
        guard let oldest, let pending = queries[oldest.id] else { return nil }
        return (oldest.queue, pending)
    }

    /// Sends one query. Returns false if it must stay queued.
    private mutating func send(_ queued: PendingQuery, leader: NodeID?, now: Instant) -> Bool {
        var pending: PendingQuery = queued
        guard let id = reader(of: &pending, leader: leader),
            let node = nodes.firstIndex(where: { $0.id == id }),
            !pending.isScan || nodes[node].scans.isFree, !pending.isShort || takesShortRead(id)
        else { return false }
        var query = pending.query
        if case .slice(var request) = query.subject, request.takesStored,
            nodes[node].version ?? .newest < StoredSlice.spoken
        {
            request.takesStored = false
            query = Query(id: query.id, consistency: query.consistency, subject: .slice(request))
        }
        guard nodes[node].understands(query) else {
            queries.remove(pending.query.id)
            deliver(.unspoken(pending.exchange), of: pending)
            return true
        }
        if pending.isScan { nodes[node].scans.begin(now: now) }
        // A scan that waited behind other scans gets a fresh deadline.
        if pending.takesTurns, pending.queuedInRound < scanRound {
            pending.deadline = now.advanced(byNanoseconds: deadlineNanoseconds)
        }
        pending.node = id
        queries.store(pending)
        send(.query, to: id) { query.append(to: &$0) }
        return true
    }

    private mutating func refuseQuarantined(now: Instant) {
        quarantine.expire(nodes, now: now)
        for id in queries.queues.joined().sorted() {
            guard let pending = queries[id],
                let node = quarantine.node(crashedBy: pending.query.subject)
            else { continue }
            queries.remove(id)
            deliver(.readCrashed(pending.exchange, node), of: pending)
        }
    }

    // MARK: Deadlines

    /// The query's deadline, extended while the scans ahead of it are completing or its node is
    /// still sending data. Timing out and retrying then would fill the link with unwanted
    /// responses.
    private func extendedDeadline(of pending: PendingQuery) -> Instant {
        let progressAt: Instant? =
            if let node = pending.node {
                nodes.first { $0.id == node }?.receivedAt
            } else {
                pending.takesTurns && pending.queuedInRound < scanRound ? scanAnsweredAt : nil
            }
        guard let progressAt else { return min(pending.deadline, pending.limit) }
        let start: Instant = min(progressAt, pending.extendsUntil)
        return min(
            max(pending.deadline, start.advanced(byNanoseconds: deadlineNanoseconds)), pending.limit
        )
    }

    mutating func giveUpQueries(now: Instant) {
        if hasAnsweredScan { (scanRound, scanAnsweredAt) = (scanRound + 1, now) }
        hasAnsweredScan = false
        guard let deadline = queries.earliestDeadline, deadline <= now else { return }
        var table = QueryTable()
        swap(&table, &queries)
        let expired: [PendingQuery] = table.removeExpired(now: now, deadline: extendedDeadline)
        queries = table
        for pending in expired { deliver(.noRows(pending.exchange), of: pending) }
    }
}
