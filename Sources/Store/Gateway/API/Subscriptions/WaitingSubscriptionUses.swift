import Ledger
package import Records

// The leases of subscribers. A request that claims one or acknowledges events waits until the
// directory shows that. A renewal needs no reply: a reader goes on for as long as the directory
// names it.

/// Claims, renewals and positions on their way to the leader, one for each key.
package struct WaitingSubscriptionUses {
    /// Subscriptions at once. Requests beyond it are `not-ready`.
    static let limit: Int = 65_536

    private struct Waiting {
        var use: LeaseChange
        /// When a request of its reader last added it.
        var addedAt: Instant
        var reportedAt: Instant?
    }

    private var uses: [LeaseChange.Key: Waiting] = [:]
    /// Those that were not sent yet.
    private var fresh: [LeaseChange.Key] = []
    /// When all are checked against the directory again.
    private var nextCheck: Instant = .zero

    package var isEmpty: Bool { uses.isEmpty && fresh.isEmpty }

    /// False when there is no room. Another reader's use replaces one only after that was sent.
    mutating func add(_ use: LeaseChange, now: Instant) -> Bool {
        if let waiting = uses[use.key], waiting.use.generation == use.generation {
            let isOther: Bool = waiting.use.holder != use.holder
            if !isOther { uses[use.key]?.addedAt = now }
            guard isOther ? waiting.reportedAt != nil : waiting.use.position < use.position else {
                return true
            }
        } else if uses.count >= Self.limit {
            return false
        }
        uses[use.key] = Waiting(use: use, addedAt: now)
        fresh.append(use.key)
        return true
    }

    /// The uses to send to the leader now: new uses, and each second those the directory does not
    /// show. A use ends with the deadline of its last request, or it would renew a dead reader's lease.
    package mutating func take(at moment: Moment, _ state: GatewayState) -> [LeaseRequest] {
        guard !fresh.isEmpty || !uses.isEmpty && moment.now >= nextCheck else { return [] }
        if moment.now >= nextCheck {
            nextCheck = moment.now.advanced(byNanoseconds: WaitingSessionUses.reportNanoseconds)
            uses = uses.filter { _, waiting in
                guard waiting.reportedAt != nil else { return true }
                let age = moment.now.nanoseconds(since: waiting.addedAt)
                return age < state.settings.requestDeadlineNanoseconds
                    && state.directory?.isNews(waiting.use, at: moment.wall) ?? true
            }
            fresh = uses.keys.filter { key in
                uses[key]?.reportedAt.map {
                    moment.now.nanoseconds(since: $0) >= WaitingSessionUses.reportNanoseconds
                } ?? true
            }
        }
        let due: [LeaseChange.Key] = Set(fresh.prefix(LeaseChange.limit)).sorted()
        fresh.removeFirst(min(fresh.count, LeaseChange.limit))
        var requests: [LeaseRequest] = []
        for key in due {
            guard let use = uses[key]?.use else { continue }
            uses[key]?.reportedAt = moment.now
            requests.append(LeaseRequest(use))
        }
        return requests
    }

    /// Schedules all uses to be reported again, because the previous leader may have lost them.
    package mutating func reportAgain() {
        for key in uses.keys { uses[key]?.reportedAt = nil }
        nextCheck = .zero
    }
}
