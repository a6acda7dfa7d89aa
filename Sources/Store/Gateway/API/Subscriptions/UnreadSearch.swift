import Diagnosis
import Ledger
import PeerWire
package import Records

/// How far a gateway has searched for a reader's oldest unread revision.
package struct UnreadMark: Sendable {
    let generation: RowGeneration
    /// The reader selects nothing in this range.
    var searched: Range<Sequence>
    /// When the revision that follows the range was recorded, if the reader selects it.
    var recordedAt: Timestamp?
    var searchedAt: Instant = .zero
}

/// The oldest unread revision of sinks and subscriptions. A reader that is missing is unknown.
package struct UnreadTimes: Sendable {
    /// nil for a reader with nothing unread.
    fileprivate var times: [SubscriptionID: Timestamp?] = [:]
    fileprivate var now: Timestamp = .absent

    func view(of row: SubscriptionRow) -> UnreadView {
        var view = UnreadView()
        view.oldestAt = times[row.id]
        view.ageSeconds = view.oldestAt.map { time in
            UInt64(clamping: (now.microseconds - (time ?? now).microseconds) / 1_000_000)
        }
        return view
    }

    package func appendMetrics(_ state: GatewayState, to output: inout [UInt8]) {
        var text = Exposition()
        for (kind, name) in [
            ("sink", "daybook_sink_oldest_unread_age_seconds"),
            ("subscription", "daybook_subscription_oldest_unread_age_seconds"),
        ] {
            text.metric(
                name, "gauge",
                "The age of the oldest revision that a \(kind) selects and has yet to get; 0 if there is none. Missing while unknown."
            )
            for row in state.directory?.subscriptions ?? []
            where (row.sink != nil) == (kind == "sink") {
                guard let age = view(of: row).ageSeconds else { continue }
                let owner = row.sink == nil ? "application=\"\(row.application)\"," : ""
                text.sample("{\(owner)\(kind)=\"\(row.name)\"}", age)
            }
        }
        output += text.text.utf8
    }
}

/// Finds `UnreadTimes` for a list or for the metrics. It never fails, and continues from the marks of
/// earlier requests. It looks again at a revision that it has found, which may have been removed.
struct UnreadSearch: GatewayReader {
    typealias Continuation = @Sendable (UnreadTimes, GatewayState) -> RequestPlan

    /// The search for the oldest unread revisions, in one list or scrape of the metrics. Readers that it has
    /// not reached keep their marks, and go first the next time.
    private static let budgetNanoseconds: UInt64 = 1_000_000_000

    /// The next reader is the last.
    private var pending: [SubscriptionRow]
    /// nil for a search that no request waits for.
    private let respond: Continuation?
    /// Whether a reader whose conditions cannot be parsed selects all in its reach, or is unknown.
    var ignoresUnreadableConditions: Bool = false
    private var marks: [SubscriptionID: UnreadMark] = [:]
    private(set) var result: UnreadTimes = .init()
    private var logEnd: Sequence = .zero
    private var deadline: Instant = .zero

    init(_ rows: [SubscriptionRow], then respond: Continuation? = nil) {
        (pending, self.respond) = (rows, respond)
    }

    var firstQuestion: Query.Subject? { nil }

    mutating func step(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState,
        into actions: inout [ExchangeAction]
    ) {
        switch input {
        case .start: begin(context, state)
        case .slice(let slice), .sliceWhileDrained(let slice): take(slice, now: context.time.now)
        default: pending = []
        }
        while context.time.now < deadline, let row = pending.last, let mark = marks[row.id] {
            var filter = SubscriptionFilter.revisions(of: row, state)
            if filter == nil, ignoresUnreadableConditions {
                filter = SubscriptionFilter.reachableRevisions(of: row, state)
            }
            guard let filter else {
                result.times.removeValue(forKey: row.id)
                pending.removeLast()
                continue
            }
            var request = SliceRequest(
                from: mark.searched.upperBound, until: logEnd, form: .records,
                byteLimit: GatewayLimits.pageBytes, filter: filter)
            request.matchLimit = 1
            return actions.append(.askUntil(deadline, .after(logEnd), request))
        }
        result.now = context.time.wall
        actions.append(.noteUnread(marks))
        if let respond { actions.append(.carryOut(respond(result, state))) }
    }

    private mutating func begin(_ context: ReaderContext, _ state: GatewayState) {
        // Without a leader, neither the positions nor the log's end are known.
        guard let leaderEnd = context.leaderEnd else { return pending = [] }
        logEnd = max(leaderEnd, state.logEnd)
        deadline = context.time.now.advanced(byNanoseconds: Self.budgetNanoseconds)
        for row in pending {
            var mark = UnreadMark(generation: row.generation, searched: row.position..<row.position)
            if let known = state.unreadMarks[row.id], known.generation == row.generation,
                (known.searched.lowerBound...known.searched.upperBound).contains(row.position)
            {
                mark = known
            }
            note(mark, of: row.id)
        }
        pending.removeAll { result.times[$0.id] == .some(nil) }
        pending.sort { [marks] in
            marks[$0.id]?.searchedAt ?? .zero > marks[$1.id]?.searchedAt ?? .zero
        }
    }

    private mutating func take(_ slice: Slice, now: Instant) {
        guard let row = pending.last, var mark = marks[row.id] else { return }
        let isRead = slice.head.outcome == .found
        let end = slice.places.first?.sequence ?? (isRead ? slice.head.next : .zero)
        mark.searched = mark.searched.lowerBound..<max(end, mark.searched.upperBound)
        (mark.recordedAt, mark.searchedAt) = (slice.places.first?.startedAt, now)
        note(mark, of: row.id)
        if !isRead || result.times[row.id] != nil { pending.removeLast() }
    }

    private mutating func note(_ mark: UnreadMark, of id: SubscriptionID) {
        marks[id] = mark
        let isKnown = mark.recordedAt != nil || mark.searched.upperBound >= logEnd
        result.times[id] = isKnown ? .some(mark.recordedAt) : .none
    }
}

extension GatewayState {
    package mutating func noteUnread(_ marks: [SubscriptionID: UnreadMark]) {
        unreadMarks.merge(marks) { $1 }
        guard let directory, unreadMarks.count > directory.subscriptions.count else { return }
        unreadMarks = unreadMarks.filter { directory.subscription($0.key) != nil }
    }
}
