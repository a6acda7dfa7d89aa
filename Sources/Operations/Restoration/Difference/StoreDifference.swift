import Bytes
import Ledger
package import Records
package import SegmentLog

/// The events and changes that old stores have beyond the present one of the same history.
package struct HistoryDifference<Source: Disk> {
    package let events: LaterEvents<Source>
    /// One for each store that is recovered, in the given order. What several have is in the first.
    package private(set) var stores: [StoreDifference] = []

    /// The first `recoveredCount` old stores of `history` are recovered. The others only help to order
    /// revisions and erasures. `LostErasures` explains the two flags.
    package init(
        in history: StoreHistory<Source>, recoveredCount: Int, isRequested: Bool = false,
        skipsErasures: Bool = false
    ) throws {
        let recovered = history.oldIndices.prefix(recoveredCount)
        let erasures = try LostErasures(
            in: history, requestedStore: isRequested ? recovered.first : nil,
            declines: skipsErasures)
        events = try LaterEvents(
            in: history, recovering: Set(recovered), erased: Set(erasures.standing.map(\.mark)))
        let withdrawals = Withdrawals(in: history, of: Array(recovered), erasures).all
        let stops = history.outboundStops
        // The store that decides about a receiver may be one that is not recovered.
        for index in recovered {
            var store = try StoreDifference(of: index, in: history)
            store.missing = (events.missing[index].eventCount, events.missing[index].revisionCount)
            let own = erasures.all.filter { $0.holders.first?.store == index }
            store.erasures = own.filter { !$0.isOfRecords }
            store.recordErasureCount = own.count { $0.isOfRecords && $0.undoneID == nil }
            store.withdrawals = withdrawals.filter { $0.store == index && $0.isRecovered }
            store.stops = stops.filter {
                recovered.contains($0.store) ? $0.store == index : index == recovered.first
            }.map(\.stop)
            stores.append(store)
        }
    }
}

/// What one old store has beyond the present one.
package struct StoreDifference {
    /// The actions whose effect `daybook recover` repeats.
    private static let repeatedActions: Set<String> = [
        "tokens/revoke", "users/delete", "holds/create", "case_holds/create",
        "audit_events_fmp/erase",
    ]

    package fileprivate(set) var missing: (events: Int, revisions: Int) = (0, 0)
    package fileprivate(set) var erasures: [LostErasures.Erasure] = []
    package fileprivate(set) var stops: [OutboundStop] = []
    package fileprivate(set) var recordErasureCount: Int = 0
    /// The old store's events that the present one has erased.
    package let erasedSince: [String]
    package fileprivate(set) var withdrawals: [RepeatedChange] = []
    /// Cases whose period of recording reaches beyond the fork, and ends. Recovered events may lie after it.
    package let endedCases: [CaseHold]
    /// Its administrative changes that are not repeated, the oldest first. A subject may be empty.
    package private(set) var changes: [(action: String, subject: String)] = []
    /// Revisions before the fork that the present store has lost, to damage or by age.
    package let droppedCount: Int
    /// Whether a part of the old store's state or later events cannot be read.
    package let hasLoss: Bool
    /// Whether records of its later changes may have expired.
    package let hasExpiredChanges: Bool

    fileprivate init<Source: Disk>(of index: Int, in history: StoreHistory<Source>) throws {
        let (old, present) = (history.stores[index], history.present)
        let (then, fork) = (old.ledger, old.fork)
        droppedCount = try old.log.recordCount(prunedIn: present.log, before: fork.sequence)
        hasLoss =
            !old.isWhole
            || old.log.log.loss.gaps.contains {
                $0.sequences.upperBound > fork.sequence || $0.isOpenEnded
            }
        hasExpiredChanges = then.expiryBound ?? .absent > fork.time
        endedCases = then.retention.cases.rows.map(\.hold).filter {
            $0.scope.recordedUntil ?? .absent > fork.time
        }
        erasedSince = try old.log.events(marked: Set(present.log.erasures(beyond: old.log))).values
            .map { String(decoding: $0.uniqueID, as: UTF8.self) }.sorted()
        listChanges(of: index, in: history)
    }

    private mutating func listChanges<Source: Disk>(of index: Int, in history: StoreHistory<Source>)
    {
        // Subjects are ids or hashes where a name is personal, and the state still knows most names.
        var names: [String: String] = [:]
        for ledger in history.stores.map(\.ledger).reversed() {
            for user in ledger.directory.users { names["\(user.id)"] = user.email }
            for token in ledger.directory.tokens where !token.name.isEmpty {
                names["\(token.id)"] = token.name
            }
            for hold in ledger.retention.holds {
                names["\(ledger.subject(of: hold.mark))"] = String(
                    decoding: hold.uniqueID, as: UTF8.self)
            }
        }
        for session in history.present.ledger.directory.sessions {
            names["\(session.id)"] = "a session of \(names["\(session.user)"] ?? "\(session.user)")"
        }
        // Copies of one log have the same change at the same moment.
        var last: Moment?
        for change in history.changes {
            defer { last = change.moment }
            guard change.store == index, change.moment != last,
                !Self.repeatedActions.contains(change.action),
                change.action != "sessions/delete" || names[change.subject] != nil
            else { continue }
            changes.append((change.action, names[change.subject] ?? change.subject))
        }
    }
}

extension RepeatedChange {
    /// Whether `daybook recover` repeats it too: a hold, a revocation, or a user's deletion or suspension.
    fileprivate var isRecovered: Bool {
        if case .directory(.updateUser(let user)) = change { return user.records?.isEmpty == true }
        return [.hold, .token, .deletedUser].contains(kind)
    }
}
