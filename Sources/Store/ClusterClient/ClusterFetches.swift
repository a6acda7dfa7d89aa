package import Bytes
package import PeerWire
package import Records

// Pieces of a node's files, for somebody who makes a backup or checks the log. Each is asked of the node
// that was named and of no other; who asked verifies what comes.

struct PendingFetch {
    let exchange: ExchangeID
    let item: FetchItem
    let node: NodeID
    var id: UInt64 = 0
    /// Later with each part of a long file, and while the node's data is on its way.
    var deadline: Instant
    /// When the piece, or its present part, was asked for.
    var askedAt: Instant
    /// The parts of the file received so far.
    var gathered = GatheredFile()
    /// The request that this is a step of.
    var tree: TreeFetch?
}

extension ClusterClient {
    /// `node`: nil for the leader, or any other while none is known. For the tree, `TreeFetch` chooses.
    package mutating func fetch(
        _ item: FetchItem, from node: NodeID?, exchange: ExchangeID, now: Instant
    ) {
        if node == nil, case .tree(let asked) = item {
            let deadline: Instant = now.advanced(byNanoseconds: deadlineNanoseconds)
            return advance(TreeFetch(exchange: exchange, item: asked, deadline: deadline), now: now)
        }
        var item: FetchItem = item
        // A node of the release before has only uncompressed chunks to give.
        if case .frame(let name, let number) = item,
            nodes.contains(where: { $0.id == node && $0.version ?? .newest < item.spoken })
        {
            item = .chunk(name, number: number)
        }
        guard let node = node ?? leader ?? nodes.first(where: \.isOpen)?.id,
            let link = nodes.first(where: { $0.id == node }), link.isOpen,
            item.spoken <= link.version ?? .newest
        else {
            deliveries.append(.fetched(exchange, item, nil))
            return
        }
        ask(
            PendingFetch(
                exchange: exchange, item: item, node: node,
                deadline: now.advanced(byNanoseconds: deadlineNanoseconds), askedAt: now))
    }

    /// The shortest time between two requests for an early checkpoint.
    private static let checkpointPauseNanoseconds: UInt64 = 50_000_000

    /// Asks the leader to sign the events so far. The request may be lost, so callers repeat it.
    package mutating func requestCheckpoint(now: Instant) {
        guard let leader, now >= nextCheckpointRequest else { return }
        nextCheckpointRequest = now.advanced(byNanoseconds: Self.checkpointPauseNanoseconds)
        let request = Fetch(id: takeID(), item: .tree(.earlyCheckpoint))
        send(.fetch, to: leader) { request.append(to: &$0) }
    }

    private mutating func advance(_ fetch: TreeFetch, now: Instant) {
        var fetch: TreeFetch = fetch
        switch fetch.next(nodes, leader: leader, now: now) {
        case .wait: waitingTreeFetches.append(fetch)
        case .finish(let response):
            deliveries.append(.fetched(fetch.exchange, .tree(fetch.item), response))
        case .ask(let node, let item):
            ask(
                PendingFetch(
                    exchange: fetch.exchange, item: .tree(item), node: node,
                    deadline: fetch.deadline, askedAt: now, tree: fetch))
        }
    }

    /// Goes on with requests about the tree that wait, or whose leader has been replaced.
    mutating func advanceTreeFetches(leader: NodeID?, now: Instant) {
        if let leader {
            failFetches { $0.item == .tree(.checkpointSize) && $0.node != leader }
        }
        guard !waitingTreeFetches.isEmpty else { return }
        let waiting: [TreeFetch] = waitingTreeFetches
        waitingTreeFetches = []
        for fetch in waiting { advance(fetch, now: now) }
    }

    /// Delivers the response, unless it is only a step of a request about the tree.
    private mutating func finish(_ fetch: PendingFetch, with response: Fetched?, now: Instant) {
        guard var tree = fetch.tree, case .tree(let asked) = fetch.item else {
            return deliveries.append(.fetched(fetch.exchange, fetch.item, response))
        }
        guard let result = tree.take(response, to: asked, now: now) else {
            return waitingTreeFetches.append(tree)
        }
        deliveries.append(.fetched(fetch.exchange, .tree(tree.item), result))
    }

    /// Longest that a slow line keeps a fetch waiting: less than commands wait for a response.
    private static let slowFetchNanoseconds: UInt64 = 25_000_000_000

    /// Data from the node is arriving. Its fetches and reads wait for the line, so they do not time out yet.
    package mutating func receiving(from node: NodeID, now: Instant) {
        update(node) { $0.receivedAt = now }
        let extended: Instant = now.advanced(byNanoseconds: deadlineNanoseconds)
        for index in fetches.indices where fetches[index].node == node {
            let limit: Instant = fetches[index].askedAt.advanced(
                byNanoseconds: Self.slowFetchNanoseconds)
            fetches[index].deadline = max(fetches[index].deadline, min(extended, limit))
        }
    }

    /// Asks for the next part of a file that comes in parts, else for all of the item.
    private mutating func ask(_ fetch: PendingFetch) {
        let part = fetch.item.part(from: fetch.gathered.offset)
        var next = fetch
        next.id = takeID()
        fetches.append(next)
        send(.fetch, to: fetch.node) { Fetch(id: next.id, item: part ?? next.item).append(to: &$0) }
    }

    package mutating func fetched(
        _ payload: Range<Int>, _ bytes: Span<UInt8>, from node: NodeID, now: Instant
    ) throws(ByteDefect) {
        var answer = try Fetched(payload, bytes)
        guard
            let place = fetches.firstIndex(where: { $0.id == answer.id && $0.node == node })
        else { return }
        var fetch = fetches.remove(at: place)
        receiving(from: node, now: now)
        if fetch.item.part(from: 0) != nil, answer.outcome == .found {
            switch fetch.gathered.take(answer.bytes) {
            case .more where fetch.gathered.offset > 0:
                fetch.deadline = now.advanced(byNanoseconds: deadlineNanoseconds)
                fetch.askedAt = now
                return ask(fetch)
            // Another file lies there by now.
            case .more: answer = Fetched(id: answer.id, outcome: .absent)
            case .whole(let file):
                answer = Fetched(id: answer.id, outcome: .found, bytes: file)
            case .wrong: answer = Fetched(id: answer.id, outcome: .damaged)
            }
        }
        finish(fetch, with: answer, now: now)
        if fetch.tree != nil { advanceTreeFetches(leader: leader, now: now) }
    }

    mutating func failFetches(from node: NodeID) {
        failFetches { $0.node == node }
    }

    mutating func giveUpFetches(now: Instant) {
        failFetches { $0.deadline <= now }
    }

    private mutating func failFetches(where isOver: (PendingFetch) -> Bool) {
        guard !fetches.isEmpty else { return }
        for fetch in fetches where isOver(fetch) { finish(fetch, with: nil, now: fetch.askedAt) }
        fetches.removeAll(where: isOver)
    }
}
