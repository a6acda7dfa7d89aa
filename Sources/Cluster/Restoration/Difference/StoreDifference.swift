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
            skipsErasures: skipsErasures)
        events = try LaterEvents(in: history, recovering: Set(recovered), erased: erasures.inForce)
        let stops = history.outboundStops
        // The store that decides about an erasure or a receiver may be one that is not recovered.
        let holders = erasures.all.map { erasure in
            recovered.first { history.stores[$0].ledger.retention.isClosed(erasure.mark) }
        }
        for index in recovered {
            var store = try StoreDifference(of: index, in: history, after: stores)
            store.missing = (events.missing[index].eventCount, events.missing[index].revisionCount)
            store.erasures = zip(erasures.all, holders).filter { $1 == index }.map(\.0)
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
    package let recordErasureCount: Int
    /// The old store's events that the present one has erased.
    package let erasedSinceCount: Int
    package let holds: [(id: String, reason: String)]
    package let cases: [CaseHold]
    /// Cases whose period of recording reaches beyond the fork, and ends. Recovered events may lie after it.
    package let endedCases: [CaseHold]
    package let revokedTokens: [TokenRow]
    package private(set) var deletedUsers: [UserRow] = []
    package private(set) var suspendedUsers: [UserRow] = []
    /// Its administrative changes that are not repeated, the oldest first. A subject may be empty.
    package private(set) var changes: [(action: String, subject: String)] = []
    /// Revisions before the fork that the present store has lost, to damage or by age.
    package let droppedCount: Int
    /// Whether a part of the old store's state or later events cannot be read.
    package let hasLoss: Bool
    /// Whether records of its later changes may have expired.
    package let hasExpiredChanges: Bool

    /// `earlier` has the holds and revocations that need not be repeated twice.
    fileprivate init<Source: Disk>(
        of index: Int, in history: StoreHistory<Source>, after earlier: [Self]
    ) throws {
        let (old, present) = (history.stores[index], history.present)
        let (then, now, fork, loss) = (old.ledger, present.ledger, old.fork, old.log.log.loss)
        droppedCount = try old.log.recordCount(prunedIn: present.log, before: fork.sequence)
        let lacksState = loss.lostState != nil || loss.mayIncludeCommands
        hasLoss =
            lacksState
            || loss.gaps.contains { $0.sequences.upperBound > fork.sequence || $0.isOpenEnded }
        hasExpiredChanges = then.expiryBound ?? .absent > fork.time
        // A hold that a later store has released stays released.
        var released: Set<String> = []
        for change in history.changes
        where ["holds/", "case_holds/"].contains(where: change.action.hasPrefix) {
            if change.action.hasSuffix("/delete") {
                released.insert(change.subject)
            } else {
                released.remove(change.subject)
            }
        }
        let held = Set(now.retention.holds.map(\.mark))
        let repeatedIDs = Set(earlier.flatMap(\.holds).map(\.id))
        holds = then.retention.holds
            .filter {
                $0.since > fork.time && !held.contains($0.mark) && !now.retention.isClosed($0.mark)
                    && !released.contains("\(then.subject(of: $0.mark))")
            }
            .map { (String(decoding: $0.uniqueID, as: UTF8.self), $0.reason) }
            .filter { !repeatedIDs.contains($0.id) }
        cases = then.retention.cases.rows.filter { $0.since > fork.time }.map(\.hold).filter {
            now.retention.cases[$0.name]?.scope != $0.scope
                && !earlier.flatMap(\.cases).contains($0)
                && !released.contains(String(decoding: $0.name, as: UTF8.self))
        }
        endedCases = then.retention.cases.rows.map(\.hold).filter {
            $0.scope.recordedUntil ?? .absent > fork.time
        }
        let revoked = Set(earlier.flatMap(\.revokedTokens).map(\.id))
        revokedTokens = now.directory.tokens.filter {
            $0.revokedAt == nil && then.directory.token($0.id)?.revokedAt != nil
                && !revoked.contains($0.id)
        }
        recordErasureCount = old.log.erasures(beyond: present.log).count(
            where: RecordErasure.isMark)
        erasedSinceCount = try old.log.events(marked: Set(present.log.erasures(beyond: old.log)))
            .count
        compareUsers(of: index, in: history, after: earlier)
        listChanges(of: index, in: history)
    }

    /// The newest change of a user decides, so that one who was reinstated stays so.
    private mutating func compareUsers<Source: Disk>(
        of index: Int, in history: StoreHistory<Source>, after earlier: [Self]
    ) {
        let (old, now) = (history.stores[index], history.present.ledger.directory)
        let then = old.ledger.directory
        let deleted = Set(earlier.flatMap(\.deletedUsers).map(\.id))
        let own = history.changes.filter { $0.store == index }
        let deletions = Set(own.filter { $0.action == "users/delete" }.map(\.subject))
        let updates = history.changes.filter { $0.action == "users/update" }
        let lastUpdater = Dictionary(updates.map { ($0.subject, $0.store) }) { _, last in last }
        // After damage, a user may be absent without a deletion.
        let isWhole = old.log.log.loss.lostState == nil && !old.log.log.loss.mayIncludeCommands
        for user in now.users where !deleted.contains(user.id) {
            guard let row = then.user(user.id) else {
                let isDeleted = isWhole && user.createdAt <= old.fork.time
                if isDeleted || deletions.contains("\(user.id)") { deletedUsers.append(user) }
                continue
            }
            if row.updatedAt > old.fork.time, then.keepsOut(row), !now.keepsOut(user),
                lastUpdater["\(user.id)"].map({ $0 == index }) ?? (user.updatedAt < row.updatedAt)
            {
                suspendedUsers.append(user)
            }
        }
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
