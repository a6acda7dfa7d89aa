import Consensus
import Ledger
package import Records
import SegmentLog

// Uses of subscriptions under rules 3: gateways report them and the leader logs all of a second in one entry,
// so that thousands of readers cost little. Gateways report again what the directory does not show.

/// Subscription positions that the leader has yet to propose.
struct PendingSubscriptionUses {
    /// Subscriptions whose use waits. More are reported again.
    static let limit = 65_536
    static let intervalNanoseconds: UInt64 = 1_000_000_000

    private var uses: [SubscriptionID: SubscriptionUse] = [:]
    /// When the next entry may be written.
    private var nextAt = Instant.zero

    var isEmpty: Bool { uses.isEmpty }
    /// When they have to be written down; nil where none waits.
    var deadline: Instant? { uses.isEmpty ? nil : nextAt }

    /// Queues a use. If two readers report the same subscription, the first one wins.
    mutating func add(_ use: SubscriptionUse) {
        guard var waiting = uses[use.subscription] else {
            if uses.count < Self.limit { uses[use.subscription] = use }
            return
        }
        guard waiting.reader == use.reader else { return }
        waiting.position = max(waiting.position, use.position)
        uses[use.subscription] = waiting
    }

    /// The reader has left: what it said before would hold the subscription for it again.
    mutating func forget(_ subscription: SubscriptionID) { uses[subscription] = nil }

    /// Those that go into one entry now.
    mutating func take(now: Instant) -> [SubscriptionUse] {
        guard now >= nextAt else { return [] }
        let taken = uses.values.sorted { $0.subscription < $1.subscription }
            .prefix(SubscriptionUses.limit)
        for use in taken { uses[use.subscription] = nil }
        if !taken.isEmpty { nextAt = now.advanced(byNanoseconds: Self.intervalNanoseconds) }
        return Array(taken)
    }
}

extension Replica {
    /// Uses of subscriptions, from a gateway.
    package mutating func noteUses(_ uses: [SubscriptionUse]) {
        guard log.serves else { return }
        chores.wake(.bookkeeping)
        for use in uses where isCurrent(use) { subscribing.add(use) }
    }

    /// Only the holder has a position. One from anybody else may be for a deleted row of that name.
    private func isCurrent(_ use: SubscriptionUse) -> Bool {
        guard !keepsLeases, let row = log.ledger.directory.subscription(use.subscription) else {
            return false
        }
        return use.position == .zero || row.reader == use.reader
    }

    /// Proposes one entry for the uses that wait.
    mutating func proposeSubscriptionUses(_ turn: inout Turn) {
        guard log.serves, !subscribing.isEmpty else { return }
        let time = log.nextClock(turn)
        let uses = subscribing.take(now: turn.now).filter {
            isCurrent($0) && log.ledger.directory.isNews($0, at: time)
        }
        if !uses.isEmpty { log.propose(.useSubscriptions(uses), &turn) }
    }
}
