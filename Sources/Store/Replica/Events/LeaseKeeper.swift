import BugZoo
import Consensus
import Ledger
package import PeerWire
package import Records
import SegmentLog

// Invariants:
// - a lease is released for expiry only after a full term without a renewal, on this leader's clock
// - a term that this leader finds in the log starts when it is found, so it outlasts every grant of
//   an earlier leader
// - a grant goes only to the applied holder, never while its release is proposed, and only after a
//   majority has confirmed this leader since the request arrived

/// The leader's lease state that is not in the log.
///
/// - A subscriber's claim or position is proposed at once, and a sink's within a second. There is one
///   such entry at a time, so busy readers share entries. Compactions empty them once both state tables
///   are newer.
/// - A subscriber's position counts without the lease. Otherwise a slow reader and its standby would
///   take the same page from each other for ever.
/// - A lease entry never overtakes the holder's reports, so the next holder sees what was delivered.
struct LeaseKeeper {
    /// Subjects with a waiting change, and grants that wait. Gateways repeat what is dropped.
    static let limit: Int = 65_536
    /// Between two entries with only the claims and positions of sinks, and between two checks for expiry.
    static let intervalNanoseconds: UInt64 = 1_000_000_000

    private struct Tenure {
        let holder: Identifier
        let createdAt: Timestamp
        let endsAt: Instant
    }

    struct AddressedGrant {
        let grant: LeaseGrant
        let client: ClientID
    }

    private var tenures: [LeaseSubject: Tenure] = [:]
    private var waiting: [LeaseChange.Key: LeaseChange] = [:]
    /// Subjects that the newest entry releases, until it is applied.
    private var releasing: Set<LeaseSubject> = []
    /// Whether a change must not wait for the interval: clients wait for mail and for their
    /// subscriptions, and a process that releases its leases may be about to stop this node.
    private var isUrgent: Bool = false
    private var nextEntryAt: Instant = .zero
    private var nextCheckAt: Instant = .zero
    /// The newest entry. There is one at a time, so that changes are validated by what they meet.
    var proposed: LogIndex = .zero
    /// Grants for which no confirmation was requested yet, and those that wait for one.
    var unconfirmed: [AddressedGrant] = []
    var confirming: [ReadTicket: [AddressedGrant]] = [:]
    /// When there is something to do although nothing arrives.
    var deadline: Instant?

    var nextDeadline: Instant? {
        guard waiting.isEmpty else { return min(nextCheckAt, nextEntryAt) }
        return tenures.isEmpty ? nil : nextCheckAt
    }

    /// Until then a leader that serves has nothing to do, unless a request comes.
    var idleUntil: Instant { waiting.isEmpty && unconfirmed.isEmpty ? nextCheckAt : .zero }

    /// Renews the sender's lease if it holds it, and queues what has to be logged.
    mutating func receive(
        _ request: LeaseRequest, from client: ClientID, _ directory: Directory,
        time: Timestamp, now: Instant
    ) {
        let change: LeaseChange = request.change
        guard let record = directory.lease(of: change.subject) else { return }
        let isHolder: Bool =
            record.holder == change.holder
            && record.generation.createdAt == change.generation.createdAt
        // A release that is not applied yet makes a renewal a new claim.
        let isReleasing: Bool = releasing.contains(change.subject)
        if directory.isNews(change, at: time) || isHolder && isReleasing {
            queue(change, directory)
        }
        guard isHolder, change.action == .hold, record.until == .untilReleased, !isReleasing,
            waiting[change.key]?.action != .release
        else { return }
        tenures[change.subject] = Self.tenure(of: record, from: now)
        if request.sentAt != .zero, unconfirmed.count < Self.limit {
            unconfirmed.append(AddressedGrant(grant: LeaseGrant(for: request), client: client))
        }
    }

    /// Queues a lease change. The first of two claimants wins. A holder's later change replaces its
    /// earlier one.
    private mutating func queue(_ change: LeaseChange, _ directory: Directory) {
        var merged: LeaseChange = change
        if let earlier = waiting[change.key] {
            let isSameRow: Bool = earlier.generation.createdAt == change.generation.createdAt
            guard earlier.holder == change.holder || !isSameRow else { return }
            if earlier.generation == change.generation {
                merged.position = max(earlier.position, change.position)
            }
        } else if waiting.count >= Self.limit {
            return
        }
        waiting[change.key] = merged
        if case .subscription(let id) = change.subject, change.action == .hold,
            directory.subscription(id)?.sink != nil
        {
            return
        }
        isUrgent = true
    }

    /// The changes for the next entry. `directory` must have the last one applied.
    mutating func takeChanges(
        _ directory: Directory, time: Timestamp, now: Instant
    ) -> [LeaseChange] {
        releasing.removeAll()
        var changes: [LeaseChange] = []
        if !waiting.isEmpty, isUrgent || now >= nextEntryAt {
            changes = Array(
                waiting.values.sorted { $0.key < $1.key }.prefix(LeaseChange.limit))
            for change in changes { waiting[change.key] = nil }
            changes.removeAll { !directory.isNews($0, at: time) }
            if !isUrgent, !changes.isEmpty {
                nextEntryAt = now.advanced(byNanoseconds: Self.intervalNanoseconds)
            }
            isUrgent = isUrgent && !waiting.isEmpty
        }
        if now >= nextCheckAt {
            nextCheckAt = now.advanced(byNanoseconds: Self.intervalNanoseconds)
            let changed: Set<LeaseSubject> = Set(changes.map(\.subject))
            changes += expire(directory.heldLeases(at: time), now: now)
                .filter { !changed.contains($0.subject) }
                .prefix(LeaseChange.limit - changes.count)
        }
        for change in changes {
            if change.action == .release { releasing.insert(change.subject) }
            // The lease's next holder after a release or a claim starts a new tenure.
            let isHeld: Bool = directory.lease(of: change.subject)?.until == .untilReleased
            if change.action == .release || !isHeld { tenures[change.subject] = nil }
        }
        return changes
    }

    /// Starts the terms of holders that are new to this leader, and releases those that are over.
    private mutating func expire(_ held: [LeaseRecord], now: Instant) -> [LeaseChange] {
        var current: [LeaseSubject: Tenure] = [:]
        var releases: [LeaseChange] = []
        for record in held {
            var tenure: Tenure = Self.tenure(of: record, from: now)
            if let known = tenures[record.subject], known.holder == tenure.holder,
                known.createdAt == tenure.createdAt
            {
                tenure = known
            }
            current[record.subject] = tenure
            if PlantedBug.leaseNeverExpires.isPlanted { continue }
            if tenure.endsAt <= now { releases.append(record.change(.release, by: record.holder)) }
        }
        tenures = current
        return releases
    }

    private static func tenure(of record: LeaseRecord, from now: Instant) -> Tenure {
        // A holder from before the upgrade relies on the term of rules 3.
        let term: UInt64 =
            record.until == .untilReleased ? record.termNanoseconds : record.loggedTermNanoseconds
        return Tenure(
            holder: record.holder, createdAt: record.generation.createdAt,
            endsAt: now.advanced(byNanoseconds: term))
    }
}

extension Replica {
    /// Claims, renewals and releases from a gateway.
    package mutating func noteLeases(
        _ requests: [LeaseRequest], from client: ClientID, _ turn: inout Turn
    ) {
        guard log.serves else { return }
        chores.wake(.bookkeeping)
        let time: Timestamp = log.nextClock(turn)
        let acceptsAll: Bool = log.ledger.rules.version.acceptsAnyAcknowledgement
        for request in requests where acceptsAll || request.change.action != .acknowledge {
            leases.receive(request, from: client, log.ledger.directory, time: time, now: turn.now)
        }
    }

    /// Asks a majority to confirm the renewals of this turn, and proposes what has to be logged.
    mutating func advanceLeases(_ turn: inout Turn) {
        leases.deadline = nil
        if !leases.unconfirmed.isEmpty {
            if let ticket = log.requestRead(&turn) {
                leases.confirming[ticket] = leases.unconfirmed
                log.carryOut(&turn)
            }
            leases.unconfirmed.removeAll()
        }
        // A holder's reports go first: the next holder must see what became of its attempts.
        guard log.serves, leases.proposed <= log.ledger.applied,
            mailing.reports.isEmpty
        else { return }
        let changes: [LeaseChange] = leases.takeChanges(
            log.ledger.directory, time: log.nextClock(turn), now: turn.now)
        if !changes.isEmpty { leases.proposed = log.propose(leases: changes, &turn) }
        leases.deadline = leases.nextDeadline
    }

    /// A majority has confirmed this leader since the renewals of `ticket` arrived.
    mutating func sendLeaseGrants(_ ticket: ReadTicket, _ turn: inout Turn) {
        guard let grants = leases.confirming.removeValue(forKey: ticket) else { return }
        for client in clients {
            let own: [LeaseGrant] = grants.filter { $0.client == client.id }.map(\.grant)
            guard !own.isEmpty else { continue }
            turn.send(to: .client(client.id)) { bytes in
                Frame.append(.leaseGrants, to: &bytes) { LeaseFrames.append(own, to: &$0) }
            }
        }
    }
}
