import Ledger
package import Records

// The leases of subscribers. A request that claims one or acknowledges events waits until the
// directory shows that. A renewal needs no reply: a reader goes on for as long as the directory
// names it.

/// Claims, renewals and positions on their way to the leader, one for each subscription.
struct WaitingSubscriptionUses {
    /// Subscriptions at once. Requests beyond it are `not-ready`.
    static let limit = 65_536

    private struct Waiting {
        var use: LeaseChange
        var reportedAt: Instant?
    }

    private var uses: [LeaseSubject: Waiting] = [:]
    /// Those that were not sent yet.
    private var fresh: [LeaseSubject] = []
    /// When all are checked against the directory again.
    private var nextLook = Instant.zero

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

    /// Whether `take` may return something.
    func isDue(now: Instant) -> Bool { !fresh.isEmpty || !uses.isEmpty && now >= nextLook }

    /// Those to send now: new ones, and each second those that the directory does not show.
    mutating func take(
        _ directory: Directory?, rules: LogRules, at moment: Moment
    ) -> [LeaseRequest] {
        if moment.now >= nextLook {
            nextLook = moment.now.advanced(byNanoseconds: GatewayCore.reportNanoseconds)
            uses = uses.filter { _, waiting in
                waiting.reportedAt == nil
                    || directory?.awaits(waiting.use, rules: rules, at: moment.wall) ?? true
            }
            fresh = uses.keys.filter { subject in
                uses[subject]?.reportedAt.map {
                    moment.now.nanoseconds(since: $0) >= GatewayCore.reportNanoseconds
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

    /// What the last leader was told may be lost.
    mutating func reportAgain() {
        for subject in uses.keys { uses[subject]?.reportedAt = nil }
        nextLook = .zero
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

extension GatewayCore {
    /// `Retry-After` while another reader has a lease whose end only the leader knows.
    private static let leasePollSeconds: Int64 = 5

    /// What to send to the leader now.
    package mutating func takeSubscriptionUses(at moment: Moment) -> [LeaseRequest] {
        guard subscriptionUses.isDue(now: moment.now) else { return [] }
        return subscriptionUses.take(directory, rules: logRules, at: moment)
    }

    /// Claims or renews the lease for a read. nil if the reader has it and may go on.
    mutating func admit(
        reader: Identifier, to row: SubscriptionRow, _ credential: Credential, requestID: String
    ) throws(Refusal) -> Admission? {
        let use: LeaseChange = row.lease.change(.hold, by: reader)
        guard row.reader == reader else {
            guard row.readUntil <= moment.wall else {
                return .answer(inUse(row, requestID: requestID))
            }
            return try record(use, credential)
        }
        if logRules >= .v4 || directory?.awaits(use, rules: logRules, at: moment.wall) ?? false {
            _ = subscriptionUses.add(use)
        }
        return nil
    }

    /// Lets the request wait until the directory shows the use.
    mutating func record(_ use: LeaseChange, _ credential: Credential) throws(Refusal) -> Admission
    {
        guard subscriptionUses.add(use) else {
            throw Refusal(
                .notReady, "Too many subscriptions are read at the moment. Send it again.")
        }
        return .awaitUse(credential.id)
    }

    /// The response to a request without the subscription's lease.
    func inUse(_ row: SubscriptionRow, requestID: String) -> Answer {
        let hint: String = "If that was you, send the `lease` of its last page."
        var detail: String = "This is not the `lease` of its last page. Read a page to get one."
        var seconds: Int64 = 1
        if row.readUntil == .untilReleased {
            detail = "Another reader has it until a minute after its last request. \(hint)"
            seconds = Self.leasePollSeconds
        } else if row.readUntil > moment.wall {
            detail = "Another reader has it until \(RFC3339.text(row.readUntil)). \(hint)"
            seconds = (row.readUntil.microseconds - moment.wall.microseconds) / 1_000_000 + 1
        }
        var response: Answer = problem(409, "subscription-in-use", detail, requestID)
        response.headers = [("Retry-After", "\(seconds)")]
        return response
    }
}
