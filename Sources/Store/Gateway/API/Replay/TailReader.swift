package import ClusterClient
import Crypto
package import PeerWire
package import Records

// Invariants:
// - a reader has had every row of its own before `max(next, its from)`, and none from there on
// - a reader gets what a node would answer to its request, or is sent to a node with that request
// - `next` passes no event before the readers' access was checked against the directory of its arrival
// - nothing is handed out of a batch that was requested before the newest known erasure
// - it holds one batch at most, and nothing for a reader whose connection has no room

/// A following reader's request for its next rows.
package struct Follower: Sendable {
    let request: SliceRequest
    let access: EventAccess
    package let isStale: Bool
    /// The furthest end of the log that a node has shown to it.
    let logEnd: Sequence
    var lease: LeaseRecord?
}

/// Reads the end of the log once for all following readers of a loop, and answers their requests in
/// place of a node. A reader is told nothing while nothing concerns it.
///
/// Equal filters share one test, and an index finds those that may accept a record. A reader still asks
/// a node while it is slow, and for what only a node can decide: removed events, and administrative
/// events under the reach `own`.
package struct TailReader {
    package enum Action: Sendable {
        /// Ask the cluster, for this reader itself or for one that has to read alone.
        case query(ExchangeID, Query.Consistency, SliceRequest)
        /// Give this to the reader's `Replay`.
        case input(ExchangeID, ReadInput)
    }

    /// Work of one `advance`, in tests of a filter; about a millisecond. The rest waits for the next.
    static let workPerTurn: Int = 16_384
    private static let checkWork: Int = 32
    private static let deliveryWork: Int = 128
    /// Bytes of records after which a batch ends. Their rows are about as long as a replay's page.
    static let batchBytes: UInt32 = 65_536
    /// Reading does not start further before the end of the log: others would wait for it to catch up.
    static let startLagEvents: UInt64 = 4_096
    /// Batches in a row that erasures may overtake. Then the readers read alone, which cannot starve.
    static let overtakenLimit: Int = 8
    /// Terms of a query that may each read all notes. With more, one test could hold the loop for too
    /// long, and the reader reads alone.
    static let scanLimit: Int = 16
    /// Shared reading pauses this long after a node fails to return the records.
    static let pauseNanoseconds: UInt64 = 10_000_000_000

    private enum State {
        case idle
        case asking
        case matching
        case serving
        /// All readers get the failure, or are sent to read alone.
        case failing, releasing
    }

    /// Under which it asks the cluster.
    package let exchange: ExchangeID
    private let isStale: Bool
    private var state: State = .idle
    private var readers: ReaderGroups = .init()
    /// The first sequence that was not handed out.
    private var next: Sequence = .zero
    private var logEnd: Sequence = .zero
    /// Counts the batches that were handed out, also empty ones.
    private var roundCount: UInt64 = 0
    private var batch: TailBatch?
    /// The readers that the state has yet to deal with, last first.
    private var due: [ExchangeID] = []
    /// Those who were answered since the last batch arrived. They may return though they are not at the
    /// end of the log.
    private var served: Set<ExchangeID> = []
    /// The newest erasure that was known when the batch was requested.
    private var erasedThrough: LogIndex = .zero
    private var overtakenCount: Int = 0
    private var pausedUntil: Instant = .zero
    private var checks: AccessChecks = .init()

    package init(exchange: ExchangeID, isStale: Bool) {
        self.exchange = exchange
        self.isStale = isStale
    }

    /// Whether `advance` need not be called.
    package var isUnused: Bool { readers.isEmpty && served.isEmpty && !hasWork }

    /// Whether `advance` has something to do at once.
    package var hasWork: Bool {
        state == .idle && !readers.isEmpty || state != .idle && state != .asking || checks.isRunning
    }

    // MARK: Readers

    /// Takes over the reader's request. False if it has to be sent to a node.
    package mutating func join(
        _ follower: Follower, as reader: ExchangeID, _ context: ReaderContext,
        _ gateway: GatewayState
    ) -> Bool {
        let from: Sequence = follower.request.from
        // One that has not seen the end may have begun after an erasure that the batch still shows.
        guard context.time.now >= pausedUntil, follower.request.waits || served.contains(reader),
            follower.request.filter.query?.scanCount ?? 0 <= Self.scanLimit,
            checks.admits(follower, context, gateway)
        else { return false }
        if state == .idle, readers.isEmpty {
            guard
                from.value >= gateway.logEnd.value - min(gateway.logEnd.value, Self.startLagEvents)
            else { return false }
            next = min(from, follower.logEnd)
        }
        guard from >= batch?.head.next ?? next else { return false }
        logEnd = max(logEnd, follower.logEnd)
        readers.insert(follower, as: reader, round: roundCount)
        return true
    }

    package mutating func leave(_ reader: ExchangeID) {
        readers.remove(reader)
        served.remove(reader)
    }

    package func has(_ reader: ExchangeID) -> Bool { readers[reader] != nil }

    /// How far the log was read for a waiting reader. It must have this before any other input.
    package func progress(of reader: ExchangeID) -> ReadInput? {
        readers[reader].flatMap(progress)
    }

    private func progress(of reader: ReaderGroups.Reader) -> ReadInput? {
        guard reader.round < roundCount else { return nil }
        return .skipped(to: max(next, reader.follower.request.from), logEnd: logEnd)
    }

    // MARK: The cluster's replies

    package mutating func take(_ slice: Slice, now: Instant, _ gateway: GatewayState) {
        guard state == .asking else { return }
        guard let batch = TailBatch(slice, from: next) else { return pause(now: now) }
        (self.batch, state) = (batch, .matching)
        served = []
        if batch.head.next > next { checks.require(gateway) }
    }

    /// No node answered in time. `leaderEnd`: as in `ReaderContext`.
    package mutating func timeOut(leaderEnd: Sequence?) {
        guard state == .asking else { return }
        served = []
        if let leaderEnd, leaderEnd <= next {
            // A node holds a waiting read for longer than a short request deadline.
            (state, roundCount) = (.idle, roundCount + 1)
        } else {
            (state, due) = (.failing, readers.all.reversed())
        }
    }

    /// The records are damaged, or the node cannot be asked for them. Each reader finds out alone
    /// what that means for it.
    package mutating func pause(now: Instant) {
        guard state == .asking else { return }
        pausedUntil = now.advanced(byNanoseconds: Self.pauseNanoseconds)
        releaseAll()
    }

    // MARK: Turns

    /// Does a bounded amount of work, and returns how much. The actions are to be performed before any
    /// other call. `erasedThrough`: the newest erasure that is known.
    @discardableResult
    package mutating func advance(
        _ context: ReaderContext, _ gateway: GatewayState, erasedThrough newest: LogIndex,
        into actions: inout [Action]
    ) -> Int {
        if batch != nil, newest > erasedThrough { dropBatch() }
        var leaf = Leaf(hash: gateway.hash)
        var work: Int = 0
        while work < Self.workPerTurn {
            if checks.isDue(isStale: isStale, context, gateway) {
                checks.begin(readers.all, context, gateway)
            }
            if let reader = checks.next() {
                check(reader, context, gateway, &actions)
                work += Self.checkWork
            } else if let cost = step(&leaf, &actions) {
                work += cost
            } else {
                break
            }
        }
        // Those who were served are about to return, but it does not wait for them.
        if state == .idle, !readers.isEmpty || !served.isEmpty {
            erasedThrough = newest
            ask(&actions)
        }
        return work
    }

    /// nil when there is nothing to do.
    private mutating func step(_ leaf: inout Leaf, _ actions: inout [Action]) -> Int? {
        if state == .idle || state == .asking { return nil }
        if state == .matching {
            if let cost = batch?.matchNext(readers) { return cost }
            if let batch { due = readers.concerned(by: batch).reversed() }
            state = .serving
            return due.count
        }
        guard let reader = due.popLast() else {
            finishRound()
            return 0
        }
        if state == .serving { return Self.deliveryWork + serve(reader, &leaf, &actions) }
        if state == .failing { fail(reader, &actions) } else { release(reader, &actions) }
        return Self.deliveryWork
    }

    private mutating func ask(_ actions: inout [Action]) {
        var filter = EventFilter()
        filter.resources = .all
        var request = SliceRequest(
            from: next, until: nil, form: .records, byteLimit: Self.batchBytes, filter: filter)
        // Also while it lags: otherwise it would queue behind the scans of slow readers.
        request.waits = true
        state = .asking
        actions.append(.query(exchange, consistency, request))
    }

    private var consistency: Query.Consistency { isStale ? .stale : .after(logEnd) }

    private mutating func finishRound() {
        if let head = batch?.head {
            (next, logEnd) = (head.next, max(logEnd, head.end))
            (roundCount, overtakenCount) = (roundCount + 1, 0)
        }
        (batch, state) = (nil, .idle)
    }

    /// Those who were served are ahead of `next`, and get nothing twice when it is read again.
    private mutating func dropBatch() {
        (batch, state, due) = (nil, .idle, [])
        overtakenCount += 1
        if overtakenCount >= Self.overtakenLimit { releaseAll() }
    }

    private mutating func releaseAll() {
        (state, due, served) = (.releasing, readers.all.reversed(), [])
        overtakenCount = 0
    }

    // MARK: One reader

    /// Returns the cost of its rows.
    private mutating func serve(
        _ exchange: ExchangeID, _ leaf: inout Leaf, _ actions: inout [Action]
    ) -> Int {
        guard let reader = readers[exchange], var batch = batch.take() else { return 0 }
        defer { self.batch = batch }
        let request: SliceRequest = reader.follower.request
        guard request.from < batch.head.next else { return 0 }
        guard !batch.needsNode(for: request, group: reader.group) else {
            release(exchange, &actions)
            return 0
        }
        let (slice, cost) = batch.slice(for: request, group: reader.group, leaf: &leaf)
        // A reader whose reach has changed drops the slice, and continues from its last position.
        dismiss(exchange, &actions)
        served.insert(exchange)
        actions.append(.input(exchange, .slice(slice)))
        return cost + slice.rows.count / 64
    }

    private mutating func fail(_ exchange: ExchangeID, _ actions: inout [Action]) {
        guard dismiss(exchange, &actions) != nil else { return }
        served.insert(exchange)
        actions.append(.input(exchange, .sliceFailed))
    }

    /// Sends the rest of its request to a node.
    private mutating func release(_ exchange: ExchangeID, _ actions: inout [Action]) {
        guard var request = dismiss(exchange, &actions)?.request else { return }
        request.from = max(next, request.from)
        actions.append(.query(exchange, consistency, request))
    }

    /// A reader whose access has ended or changed learns that from its own check.
    private mutating func check(
        _ exchange: ExchangeID, _ context: ReaderContext, _ gateway: GatewayState,
        _ actions: inout [Action]
    ) {
        guard let reader = readers[exchange], !checks.admits(reader.follower, context, gateway)
        else { return }
        release(exchange, &actions)
        actions.append(.input(exchange, .tick))
    }

    /// Removes the reader, and tells it how far it has come.
    @discardableResult
    private mutating func dismiss(_ exchange: ExchangeID, _ actions: inout [Action]) -> Follower? {
        guard let reader = readers.remove(exchange) else { return nil }
        if let progress = progress(of: reader) { actions.append(.input(exchange, progress)) }
        return reader.follower
    }
}
