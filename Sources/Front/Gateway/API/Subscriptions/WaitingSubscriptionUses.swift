import Ledger
package import Records

// The leases of subscribers. A request that claims one or acknowledges events waits until the
// directory shows that. A renewal needs no reply: a reader goes on for as long as the directory
// names it.

/// Claims, renewals and positions on their way to the leader, one for each subscription.
package struct WaitingSubscriptionUses {
    /// Subscriptions at once. Requests beyond it are `not-ready`.
    static let limit: Int = 65_536

    private struct Waiting {
        var use: LeaseChange
        var reportedAt: Instant?
    }

    private var uses: [LeaseSubject: Waiting] = [:]
    /// Those that were not sent yet.
    private var fresh: [LeaseSubject] = []
    /// When all are checked against the directory again.
    private var nextCheck: Instant = .zero

    package var isEmpty: Bool { uses.isEmpty && fresh.isEmpty }

    /// False when there is no room. Another reader's use replaces one only after that was sent.
    mutating func add(_ use: LeaseChange) -> Bool {
        if let waiting = uses[use.subject], waiting.use.generation == use.generation {
            let isOther: Bool = waiting.use.holder != use.holder
            guard isOther ? waiting.reportedAt != nil : waiting.use.position < use.position else {
                return true
            }
        } else if uses.count >= Self.limit {
            return false
        }
        uses[use.subject] = Waiting(use: use)
        fresh.append(use.subject)
        return true
    }

    /// Renews the lease of a reader that holds it. Before rules 4 a renewal is an entry in the log,
    /// so it is sent only if the directory would record it.
    mutating func renew(_ use: LeaseChange, at time: Timestamp, _ state: GatewayState) {
        let rules: LogRules = state.logRules
        if rules >= .v4 || state.directory?.awaits(use, rules: rules, at: time) ?? false {
            _ = add(use)
        }
    }

    /// The uses to send to the leader now: new uses, and each second those the directory does not
    /// show.
    package mutating func take(at moment: Moment, _ state: GatewayState) -> [LeaseRequest] {
        guard !fresh.isEmpty || !uses.isEmpty && moment.now >= nextCheck else { return [] }
        let rules: LogRules = state.logRules
        if moment.now >= nextCheck {
            nextCheck = moment.now.advanced(byNanoseconds: WaitingSessionUses.reportNanoseconds)
            uses = uses.filter { _, waiting in
                waiting.reportedAt == nil
                    || state.directory?.awaits(waiting.use, rules: rules, at: moment.wall) ?? true
            }
            fresh = uses.keys.filter { subject in
                uses[subject]?.reportedAt.map {
                    moment.now.nanoseconds(since: $0) >= WaitingSessionUses.reportNanoseconds
                } ?? true
            }
        }
        let due: [LeaseSubject] = Set(fresh.prefix(LeaseChange.limit)).sorted()
        fresh.removeFirst(min(fresh.count, LeaseChange.limit))
        var requests: [LeaseRequest] = []
        for subject in due {
            guard let use = uses[subject]?.use else { continue }
            uses[subject]?.reportedAt = moment.now
            requests.append(LeaseRequest(use, rules: rules))
        }
        return requests
    }

    /// Schedules all uses to be reported again, because the previous leader may have lost them.
    package mutating func reportAgain() {
        for subject in uses.keys { uses[subject]?.reportedAt = nil }
        nextCheck = .zero
    }
}

extension Directory {
    /// Whether an entry has yet to record the use.
    fileprivate func awaits(_ use: LeaseChange, rules: LogRules, at time: Timestamp) -> Bool {
        guard rules < .v4 else { return isNews(use, at: time) }
        guard case .subscription(let id) = use.subject,
            subscription(id)?.generation == use.generation
        else { return false }
        return isNews(
            SubscriptionUse(subscription: id, reader: use.holder, position: use.position), at: time)
    }
}
