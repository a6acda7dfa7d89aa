package import Diagnosis
package import Ledger
package import Records

// Design:
// 1. A subscription is overdue if a revision that it selects has waited for it for a day. The wait
//    begins no earlier than its creation or its last reset, so a reader has a day to catch up.
// 2. Within a generation a position only moves forward. A search therefore shows until when the
//    subscription cannot be overdue, and it is not searched again before then.
// 3. One that is overdue, or whose search failed, is searched again after `recheckMicroseconds`,
//    and as soon as its reader has moved.
// 4. One `UnreadSearch` runs at a time. Where it finds no answer, the earlier answer stands.
// 5. A subscription whose conditions cannot be parsed is stuck, so any revision in its reach counts.

/// Finds the subscriptions whose oldest unread revision is more than a day old.
///
/// Positions alone cannot show that, because a reader may select none of the later events. The demo
/// does not look: nobody reads its subscription.
package struct OverdueWatch: Sendable {
    private static let patienceMicroseconds: Int = 86_400 * 1_000_000
    /// A compaction or an erasure may have removed the unread revision meanwhile.
    private static let recheckMicroseconds: Int = 10 * 1_000_000

    private struct Check: Sendable {
        let generation: RowGeneration
        let position: Sequence
        /// The times at which no new search is needed. A clock that is set back leaves the range.
        let validity: Range<Timestamp>
        /// When the oldest unread revision was recorded; nil unless it is overdue.
        let overdueSince: Timestamp?
    }

    private var checks: [SubscriptionID: Check] = [:]
    private var search: UnreadSearch?
    private var searchedRows: [SubscriptionRow] = []

    package init() {}

    package var isSearching: Bool { search != nil }

    /// When the oldest unread revision of each overdue subscription was recorded.
    package var overdue: [SubscriptionID: Timestamp] { checks.compactMapValues(\.overdueSince) }

    /// `start` begins a search if one is due. The other inputs are the replies to its queries.
    package mutating func step(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) -> [ExchangeAction] {
        if case .start = input { begin(state, at: context.time.wall) }
        var actions: [ExchangeAction] = []
        search?.step(input, context, state, into: &actions)
        if case .noteUnread = actions.last, let times = search.take()?.result {
            for row in searchedRows { note(times.view(of: row), of: row, at: context.time.wall) }
        }
        return actions
    }

    private mutating func begin(_ state: GatewayState, at now: Timestamp) {
        guard let directory = state.directory else { return }
        checks = checks.filter { directory.subscription($0)?.generation == $1.generation }
        searchedRows = directory.subscriptions.filter { row in
            guard row.sink == nil, Self.deadline(row.generation.createdAt) < now else {
                checks[row.id] = nil
                return false
            }
            guard let check = checks[row.id], check.validity.contains(now) else { return true }
            return check.overdueSince != nil && check.position != row.position
        }
        search = searchedRows.isEmpty ? nil : UnreadSearch(searchedRows)
        search?.ignoresUnreadableConditions = true
    }

    private mutating func note(_ unread: UnreadView, of row: SubscriptionRow, at now: Timestamp) {
        var overdueSince = checks[row.id]?.overdueSince
        var validUntil = now.advanced(byMicroseconds: Self.recheckMicroseconds)
        if let oldest = unread.oldestAt {
            let deadline = Self.deadline(min(oldest ?? now, now))
            overdueSince = deadline < now ? oldest : nil
            validUntil = max(validUntil, deadline)
        }
        checks[row.id] = Check(
            generation: row.generation, position: row.position, validity: now..<validUntil,
            overdueSince: overdueSince)
    }

    private static func deadline(_ time: Timestamp) -> Timestamp {
        time.advanced(byMicroseconds: patienceMicroseconds)
    }

    /// `overdue` for the status, the oldest first.
    package static func views(_ overdue: [SubscriptionID: Timestamp], _ directory: Directory?)
        -> [OverdueSubscriptionView]
    {
        overdue.compactMap { id, time -> OverdueSubscriptionView? in
            guard let row = directory?.subscription(id) else { return nil }
            var view = OverdueSubscriptionView()
            (view.name, view.application, view.oldestUnreadAt) = (row.name, row.application, time)
            return view
        }.sorted { ($0.oldestUnreadAt, $0.path) < ($1.oldestUnreadAt, $1.path) }
    }
}
