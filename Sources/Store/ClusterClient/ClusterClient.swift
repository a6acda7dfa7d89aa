import BugZoo
package import Bytes
import Crypto
package import PeerWire
package import Records

// Invariants:
// - batches stand in the order of their ids, and are sent in it, so that what one connection posted
//   in turn reaches the log in turn
// - an item is delivered exactly once: its receipt, or a failure that says whether the outcome is
//   known
// - a batch that may have been appended never fails with the outcome `none`

/// The gateway's side of the cluster: finds the leader, follows changes, sends again what was not
/// answered. Repeating is safe: the leader knows equal content (docs/internals/peer-protocol.md, Submit).
package struct ClusterClient {
    /// What must be sent, and to whom.
    package struct Frames: Sendable {
        package let node: NodeID
        package let bytes: [UInt8]
    }

    package struct Node: Sendable {
        package let id: NodeID
        package var isOpen = false
        package var status: NodeStatus?
        /// What it speaks; nil while nobody has heard it.
        package var versions: ClosedRange<UInt16>?
        /// The protocol of the link to it; nil while that is closed.
        var version: PeerVersion? { versions.flatMap { PeerVersion(common: $0) } }
        /// It refused what it was sent; its next status says when it takes more.
        var isRefusing = false
        var scans = ScanTurns()
        /// When a part of a frame last arrived from it.
        var receivedAt: Instant?
        /// When its last status arrived.
        package internal(set) var heardAt: Instant?
        /// The disk that it named when the link opened.
        var disk: Identifier = .unknown
    }

    struct PendingCommand {
        let exchange: ExchangeID
        let request: CommandRequest
        let deadline: Instant
        var node: NodeID?
        var mayBeDone = false
    }

    package internal(set) var nodes: [Node]
    package var frames: [Frames] = []
    package var deliveries: [ClusterResult] = []
    /// The driver hands these to its schedulers, and clears them.
    package var leaseGrants: [LeaseGrant] = []
    /// Who this loop is, for the nodes that it hears; nil: it does not tell them.
    package var presence: GatewayPresence?
    var nextPresence: Instant = .zero
    var nextRaiseRequest: Instant = .zero
    var nextCheckpointRequest: Instant = .zero
    package var bulkWindow: BulkWindow = .init()
    /// The newest erasure that is known. No read goes to a node that has not applied this entry.
    package var erasedThrough: LogIndex = .zero
    /// Submits that were sent a second time or more, for the metrics.
    package private(set) var resentCount: UInt64 = 0

    let deadlineNanoseconds: UInt64
    /// Of events, by which one that was sent twice is known again.
    private let salts: KeyStream
    private(set) var nextID: UInt64 = 1
    private var batches: [Batch] = []
    private var open: Batch?
    private var commands: [PendingCommand] = []
    var queries: QueryTable = .init()
    /// Only one read at a time is spread, which bounds the memory. It can keep every reader busy.
    var readAhead: ReadAhead?
    /// Whether a node's `scans` had a slice or a pause under way at the last look.
    var hasScans: Bool = false
    /// Since the last turn.
    var hasAnsweredScan = false
    /// Counts the turns in which a scan was answered; the last was at `scanAnsweredAt`.
    var scanRound: UInt64 = 0
    var scanAnsweredAt: Instant = .zero
    var quarantine = ReadQuarantine()
    var requests: [PendingRequest] = []
    var fetches: [PendingFetch] = []
    /// Requests about the tree that no node is working on.
    var waitingTreeFetches: [TreeFetch] = []
    private var waitingBytes = 0 {
        didSet { hasRoom = waitingBytes < waitingLimitBytes }
    }
    /// Lower than the default under a memory limit.
    package var waitingLimitBytes = ClusterLimits.waitingBytes

    /// `key`: 32 random bytes, others for each process.
    package init(nodes: [NodeID], deadlineNanoseconds: UInt64, key: [UInt8]) {
        salts = KeyStream(key: key)
        self.nodes = nodes.sorted().map { Node(id: $0) }
        self.deadlineNanoseconds = deadlineNanoseconds
    }

    /// The node that leads and takes events, as far as is known.
    package private(set) var leader: NodeID?

    /// The slices that the leader can read at once.
    package var readerCount: Int {
        guard let leader, let index = nodes.firstIndex(where: { $0.id == leader }) else { return 1 }
        return nodes[index].status?.readerCount ?? 1
    }

    /// Whether more events may wait; if not, requests are `not-ready`.
    package private(set) var hasRoom = true

    package var isIdle: Bool {
        batches.isEmpty && open == nil && queries.isEmpty && commands.isEmpty && requests.isEmpty
            && fetches.isEmpty && waitingTreeFetches.isEmpty
    }

    /// The earliest time at which something that waits must be given up.
    package func nextDeadline() -> Instant? {
        var earliest: Instant?
        func note(_ deadline: Instant?) {
            guard let deadline else { return }
            earliest = min(earliest ?? deadline, deadline)
        }
        note(batches.first?.deadline)
        note(queries.earliestDeadline)
        note(readAhead?.deadline)
        for command in commands { note(command.deadline) }
        note(requests.first?.deadline)
        note(fetches.first?.deadline)
        note(open?.sendsAt)
        for index in nodes.indices { note(nodes[index].scans.pausesUntil) }
        return earliest
    }

    // MARK: Requests

    /// Takes an event: its stored record is at `range` of `drafts`. `expectsMore`: it may wait
    /// for further events until `flush` or `ClusterLimits.lingerBytes`, and then for the receipts of
    /// earlier batches, but for no longer than `lingerNanoseconds` in all.
    package mutating func append(
        _ drafts: [UInt8], _ range: Range<Int>, expected: Revision?, exchange: ExchangeID,
        item: Int, expectsMore: Bool = false, now: Instant
    ) {
        if let batch = open, batch.payload.count + range.count > ClusterLimits.submitBytes {
            closeBatch()
        }
        if open == nil {
            var batch = Batch(
                id: takeID(), payload: [],
                deadline: now.advanced(byNanoseconds: deadlineNanoseconds),
                sendsAt: now.advanced(byNanoseconds: ClusterLimits.lingerNanoseconds))
            batch.payload.reserveCapacity(
                Submit.headByteCount + Submit.itemHeaderByteCount + range.count)
            Submit.begin(batch: batch.id, in: &batch.payload)
            open = batch
        }
        open?.add(drafts, range, expected: expected, salts, exchange: exchange, item: item)
        waitingBytes += range.count
        if !expectsMore { open?.sendsAt = .zero }
        if open?.payload.count ?? 0 >= ClusterLimits.lingerBytes { flush() }
    }

    /// Has all events sent at the end of the first turn in which no earlier batch is unanswered.
    package mutating func flush() { open?.isReady = true }

    package mutating func command(
        _ command: DirectoryCommand, record: [UInt8], basis: [UInt8]? = nil, exchange: ExchangeID,
        now: Instant
    ) {
        commands.append(
            PendingCommand(
                exchange: exchange,
                request: CommandRequest(
                    id: takeID(), record: record, command: command, basis: basis),
                deadline: now.advanced(byNanoseconds: deadlineNanoseconds)))
    }

    /// Tells the leader of uses of sessions, when there is one; whoever asked looks at the directory
    /// for what became of it.
    package mutating func report(_ uses: [SessionUse]) {
        guard !uses.isEmpty, let leader else { return }
        send(.sessionUses, to: leader) { SessionUses.append(uses, to: &$0) }
    }

    /// Tells the leader about mail, when there is one; as with uses of sessions.
    package mutating func report(_ reports: [MailReport]) {
        guard !reports.isEmpty, let leader else { return }
        send(.mailReports, to: leader) { MailReports.append(reports, to: &$0) }
    }

    mutating func takeID() -> UInt64 {
        defer { nextID += 1 }
        return nextID
    }

    private mutating func closeBatch() {
        guard let batch = open else { return }
        batches.append(batch)
        open = nil
    }

    // MARK: Nodes

    package mutating func opened(
        _ id: NodeID, speaking versions: ClosedRange<UInt16> = PeerVersion.spoken,
        disk: Identifier = .unknown
    ) {
        update(id) {
            $0.isOpen = true
            $0.disk = disk
            $0.versions = versions
            $0.isRefusing = false
        }
    }

    /// The link is lost: what was sent on it may have been done.
    package mutating func lost(_ id: NodeID) {
        update(id) {
            $0.isOpen = false
            $0.status = nil
            $0.versions = nil
        }
        quarantine.lost(id)
        failQueries(lostWith: id)
        recall(from: id)
        failFetches(from: id)
    }

    /// The cluster's members are these. What was sent to others may have been done.
    package mutating func follow(_ members: [NodeID]) {
        for node in nodes where !members.contains(node.id) { lost(node.id) }
        nodes.removeAll { !members.contains($0.id) }
        for id in members where !nodes.contains(where: { $0.id == id }) {
            nodes.append(Node(id: id))
        }
        nodes.sort { $0.id < $1.id }
    }

    /// A leader's members, without the position of one that runs on another disk than the leader knows.
    func checkingDisks(of members: [NodeStatus.Member]) -> [NodeStatus.Member] {
        members.map { member in
            let disk = nodes.first { $0.id == member.id && $0.isOpen }?.disk ?? .unknown
            guard !member.isReachable, member.incarnation != .unknown, disk != .unknown,
                disk != member.incarnation
            else { return member }
            var replaced = member
            (replaced.durable, replaced.isDistrusted) = (.zero, true)
            return replaced
        }
    }

    package mutating func heard(_ status: NodeStatus, at now: Instant? = nil) {
        var status = status
        if status.serves { status.members = checkingDisks(of: status.members) }
        erasedThrough = max(erasedThrough, status.erasedThrough)
        update(status.node) {
            ($0.status, $0.heardAt) = (status, now)
            $0.isRefusing = false
        }
        guard let leader else { return }
        for node in nodes where node.id != leader { recall(from: node.id) }
    }

    /// Keeps `leader` current, so a node's link and status must change through it.
    mutating func update(_ id: NodeID, _ change: (inout Node) -> Void) {
        for place in nodes.indices where nodes[place].id == id { change(&nodes[place]) }
        var best: (id: NodeID, term: Term)?
        for node in nodes where node.isOpen && !node.isRefusing {
            guard let status = node.status, status.serves else { continue }
            if best.map({ $0.term < status.term }) ?? true { best = (node.id, status.term) }
        }
        leader = best?.id
    }

    /// Takes back what was sent to a node that does not lead any more, to send it elsewhere.
    private mutating func recall(from id: NodeID) {
        for place in batches.indices where batches[place].node == id {
            batches[place].node = nil
            batches[place].mayBeAppended = true
        }
        recallQueries(from: id)
        for place in commands.indices where commands[place].node == id {
            commands[place].node = nil
            commands[place].mayBeDone = true
        }
        recallRequests(from: id)
    }

    // MARK: Answers

    /// The answer to a submit.
    package mutating func receipts(
        _ payload: Range<Int>, _ bytes: Span<UInt8>, from node: NodeID
    ) throws(ByteDefect) {
        let head = try Receipts.Head(payload, bytes)
        guard let place = batches.firstIndex(where: { $0.id == head.batch }) else { return }
        switch head.outcome {
        case .decided:
            let batch = batches[place]
            guard head.count == batch.waiters.count else {
                throw ByteDefect(offset: payload.lowerBound)
            }
            let delivered = deliveries.count
            do throws(ByteDefect) {
                let own = batch.mayBeAppended ? try batch.salts() : []
                for (ordinal, waiter) in batch.waiters.enumerated() {
                    var receipt = try head.receipt(ordinal, bytes)
                    // Whom the batch was sent to since may take the event.
                    guard receipt.isInLog || batch.node == node else {
                        return deliveries.removeLast(deliveries.count - delivered)
                    }
                    if receipt.verdict == .duplicate, batch.mayBeAppended,
                        receipt.salt == own[ordinal]
                    {
                        receipt.verdict = .appended
                    }
                    // What another node may have appended cannot be told from what is there.
                    let isUnknown = receipt.verdict == .unjudged && batch.mayBeAppended
                    deliveries.append(
                        isUnknown
                            ? .notAppended(waiter.exchange, item: waiter.item, .unknown)
                            : .receipt(waiter.exchange, item: waiter.item, receipt))
                }
            } catch {
                // The batch is sent again: what was taken from a broken answer would come twice.
                deliveries.removeLast(deliveries.count - delivered)
                throw error
            }
            batches.remove(at: place)
            waitingBytes -= batch.eventBytes
        case .unknown:
            guard batches[place].node == node else { return }
            batches[place].mayBeAppended = true
            batches[place].node = nil
            update(node) { $0.isRefusing = true }
        case .full where !batches[place].mayBeAppended,
            .overloaded where !batches[place].mayBeAppended:
            guard batches[place].node == node else { return }
            let batch = batches.remove(at: place)
            waitingBytes -= batch.eventBytes
            for waiter in batch.waiters {
                let why = head.outcome == .full ? NotAppended.full : .overloaded
                deliveries.append(.notAppended(waiter.exchange, item: waiter.item, why))
            }
        case .none, .full, .overloaded:
            guard batches[place].node == node else { return }
            batches[place].node = nil
            update(node) { $0.isRefusing = true }
        }
    }

    /// The answer to a command.
    package mutating func commandAnswer(
        _ payload: Range<Int>, _ bytes: Span<UInt8>, from node: NodeID
    ) throws(ByteDefect) {
        let reply = try CommandReply(payload, bytes)
        guard let place = commands.firstIndex(where: { $0.request.id == reply.id }) else { return }
        switch reply.outcome {
        case .none, .unknown:
            guard commands[place].node == node else { return }
            if reply.outcome == .unknown { commands[place].mayBeDone = true }
            commands[place].node = nil
            update(node) { $0.isRefusing = true }
        case .refused, .unknownToken, .unknownID, .running, .held, .closed, .full, .objected,
            .erasures, .heldForCase:
            // Whom it was sent to since may do it: what was in its way goes by.
            guard commands[place].node == node else { return }
            fallthrough
        case .done:
            deliveries.append(.command(commands[place].exchange, reply.outcome))
            commands.remove(at: place)
        }
    }

    // MARK: Turns

    /// Sends what waits to whom it is for, and gives up what has waited too long.
    package mutating func endTurn(now: Instant) {
        if open?.sendsAt ?? .never <= now || (open?.isReady == true && batches.isEmpty) {
            closeBatch()
        }
        giveUp(now: now)
        reportPresence(now: now)
        if let leader { sendToLeader(leader) }
        if readAhead != nil { advanceReadAhead(now: now) }
        if !queries.isEmpty || !quarantine.isEmpty || hasScans {
            sendQueries(leader: leader, now: now)
        }
        advanceTreeFetches(leader: leader, now: now)
    }

    private mutating func sendToLeader(_ leader: NodeID) {
        for place in batches.indices where batches[place].node == nil {
            if batches[place].mayBeAppended { resentCount += 1 }
            batches[place].node = leader
            for index in nodes.indices where nodes[index].id == leader {
                nodes[index].scans.hasEvents = true
            }
            let (events, oldest) = (batches[place].payload, batches[0].id)
            send(.submit, to: leader, reserving: events.count) { payload in
                let start = payload.count
                payload.append(contentsOf: events)
                Submit.setOldest(oldest, at: start, in: &payload)
            }
        }
        for place in commands.indices where commands[place].node == nil {
            commands[place].node = leader
            let isAgain = commands[place].mayBeDone && PlantedBug.retryWithNewRequest.isPlanted
            var request = isAgain ? renamed(commands[place].request) : commands[place].request
            if nodes.first(where: { $0.id == leader })?.version?.checksCommandBasis != true {
                request.basis = nil
            }
            send(.command, to: leader) { request.append(to: &$0) }
        }
        if !requests.isEmpty { sendRequests(to: leader) }
    }

    /// The command under another request id: `PlantedBug.retryWithNewRequest`.
    private func renamed(_ request: CommandRequest) -> CommandRequest {
        let old = request.command
        let id = Identifier(high: ~old.request.high, low: old.request.low &+ 1)
        return CommandRequest(
            id: request.id, record: request.record,
            command: DirectoryCommand(request: id, author: old.author, change: old.change))
    }

    mutating func send(
        _ kind: FrameKind, to node: NodeID, reserving byteCount: Int = 0,
        _ write: (inout [UInt8]) -> Void
    ) {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Frame.headerByteCount + byteCount)
        Frame.append(kind, to: &bytes, write)
        frames.append(Frames(node: node, bytes: bytes))
    }

    private mutating func giveUp(now: Instant) {
        while let batch = batches.first, batch.deadline <= now {
            batches.removeFirst()
            waitingBytes -= batch.eventBytes
            let isUnknown =
                (batch.mayBeAppended || batch.node != nil)
                && !PlantedBug.timeoutToldAsFailure.isPlanted
            for waiter in batch.waiters {
                deliveries.append(
                    .notAppended(
                        waiter.exchange, item: waiter.item, isUnknown ? .unknown : .none))
            }
        }
        giveUpQueries(now: now)
        for command in commands where command.deadline <= now {
            let isUnknown = command.mayBeDone || command.node != nil
            deliveries.append(.command(command.exchange, isUnknown ? .unknown : .none))
        }
        if !commands.isEmpty { commands.removeAll { $0.deadline <= now } }
        if !requests.isEmpty { giveUpRequests(now: now) }
        giveUpFetches(now: now)
    }
}
