import PeerWire
import Records

// Invariants:
// - one load at a time, for all waiting monitors that can share it
// - names of scripts and hosts are kept only until a load has been handed to its monitors

/// The monitors whose histories are being read.
struct LoadQueue: Sendable {
    struct Request: Sendable {
        let id: UInt64
        let plan: MonitorPlan
        let changedAt: Timestamp
        /// The first event that it has to follow; nil for wherever the others are when its turn comes.
        var from: Sequence?
        /// Whether the query of its load may select more than its own.
        var isShared: Bool
    }

    private struct Load: Sendable {
        /// Those that are left to fill, last first.
        var requests: [Request]
        var loader: MonitorLoader
        let from: Sequence
        let reach: EventReach
        let isShared: Bool
        /// The state of `requests.last`, and how many histories it has had.
        var filling: MonitorState?
        var filledCount: Int = 0
    }

    private var waiting: [Request] = []
    private var load: Load?
    private var isAsking: Bool = false
    private(set) var ready: [MonitorState] = []
    private var readyBytes: Int = 0
    /// Failed loads, for the caller to remove and handle.
    var failures: [(id: UInt64, fault: MonitorFault)] = []
    var incompleteIDs: [UInt64] = []

    var count: Int { waiting.count + (load?.requests.count ?? 0) + ready.count }
    var isLoading: Bool { !waiting.isEmpty || load != nil }
    var hasWork: Bool { load?.loader.result != nil && !isFull }

    /// The first event that one of them has to follow.
    var firstNeeded: Sequence? {
        (waiting.compactMap(\.from) + ready.map(\.next) + [load?.from].compactMap { $0 }).min()
    }

    mutating func add(_ request: Request) { waiting.append(request) }

    mutating func remove(_ ids: Set<UInt64>) {
        waiting.removeAll { ids.contains($0.id) }
        ready.removeAll { ids.contains($0.id) }
        if let id = load?.filling?.id, ids.contains(id) {
            load?.filling = nil
            load?.filledCount = 0
        }
        load?.requests.removeAll { ids.contains($0.id) }
        if !isAsking, load?.requests.isEmpty == true { load = nil }
    }

    mutating func takeReady() -> [MonitorState] {
        defer { (ready, readyBytes) = ([], 0) }
        return ready
    }

    // MARK: Reading

    /// The read to begin now, from a node that has the events before `known`.
    mutating func question(cursor: Sequence, now: Timestamp) -> (
        slice: SliceRequest, known: Sequence
    )? {
        if load == nil { begin(cursor: cursor, now: now) }
        guard !isAsking, let load, load.loader.result == nil else { return nil }
        isAsking = true
        return (load.loader.question(reach: load.reach), load.from)
    }

    /// Monitors that are not evaluated yet go first, and among them those that share a load.
    private mutating func begin(cursor: Sequence, now: Timestamp) {
        let first: Request? =
            waiting.first { $0.from != nil && $0.isShared } ?? waiting.first { $0.from != nil }
            ?? waiting.first
        guard let first else { return }
        let plan: MonitorPlan = first.plan
        let days: Int = plan.historyDays
        func joins(_ other: Request) -> Bool {
            other.isShared == first.isShared && other.plan.historyDays == days
                && other.plan.filter.reach == plan.filter.reach
                && (first.isShared
                    || other.plan.query == plan.query && other.plan.failedQuery == plan.failedQuery)
        }
        let group: [Request] = waiting.filter(joins)
        waiting.removeAll(where: joins)
        let from: Sequence = group.map { $0.from ?? cursor }.min() ?? cursor
        let isShared: Bool = group.contains { $0.plan.query != plan.query }
        let query: QueryExpression = isShared ? Self.union(group.map(\.plan)) : plan.query
        load = Load(
            requests: group.reversed(),
            loader: MonitorLoader(plan, query: query, days: days, before: from, now: now),
            from: from,
            reach: plan.filter.reach, isShared: isShared)
    }

    /// Selects at least the runs of all plans.
    private static func union(_ plans: [MonitorPlan]) -> QueryExpression {
        let bytes: Int = plans.reduce(0) { $0 + $1.rule.query.utf8.count }
        guard bytes <= QueryLimits.bytes, plans.allSatisfy({ !$0.query.terms.isEmpty }),
            plans.reduce(0, { $0 + $1.query.terms.count }) <= QueryLimits.terms / 4
        else { return .all([]) }
        return .any(plans.map(\.query))
    }

    /// nil if no node answered: then it asks again.
    mutating func take(_ slice: Slice?) {
        endRead { if let slice { $0.take(slice) } }
    }

    mutating func endRead(_ change: (inout MonitorLoader) -> Void) {
        guard isAsking, var current = load else { return }
        (isAsking, load) = (false, nil)
        change(&current.loader)
        if !current.requests.isEmpty { load = current }
    }

    // MARK: Filling

    /// Hands a finished load to its monitors, until `work` is used up.
    mutating func fill(_ environment: MonitorEnvironment, work: inout Int) {
        guard var current = load, let result = current.loader.result else { return }
        load = nil
        switch result {
        case .failure(let fault):
            for var request in current.requests.reversed() {
                // The runs of one monitor must not keep the others from theirs.
                request.isShared = false
                if current.isShared {
                    waiting.append(request)
                } else {
                    failures.append((request.id, fault))
                }
            }
        case .success(let runs):
            while work > 0, !isFull, let request = current.requests.last {
                var state: MonitorState =
                    current.filling.take()
                    ?? MonitorState(
                        id: request.id, request.plan, changedAt: request.changedAt,
                        next: current.from)
                while work > 0, current.filledCount < runs.histories.count {
                    work -= state.load(
                        runs.histories[current.filledCount], of: runs, environment)
                    current.filledCount += 1
                }
                if current.filledCount < runs.histories.count {
                    current.filling = state
                } else {
                    current.filledCount = 0
                    current.requests.removeLast()
                    finish(state, isComplete: runs.isComplete)
                }
            }
            if !current.requests.isEmpty { load = current }
        }
    }

    private mutating func finish(_ state: MonitorState, isComplete: Bool) {
        let bytes: Int = state.heldBytes
        guard bytes <= LiveMonitors.byteLimit else {
            return failures.append((state.id, LiveMonitors.memoryFault))
        }
        if !isComplete { incompleteIDs.append(state.id) }
        readyBytes += bytes
        ready.append(state)
    }

    /// Whether `ready` has to be taken before more is filled.
    var isFull: Bool { readyBytes >= LiveMonitors.byteLimit / 2 }
}
