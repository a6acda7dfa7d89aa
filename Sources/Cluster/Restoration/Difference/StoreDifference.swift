import Bytes
import Ledger
package import Records
package import SegmentLog

/// The events and changes that an old store has beyond the present one of the same history.
package struct StoreDifference<Source: Disk> {
    package let events: LaterEvents<Source>
    /// The present store's events that the old one has erased.
    package private(set) var erasedIDs: [String] = []
    /// Erasures of administrative records, and of events that the present store never had.
    package private(set) var otherErasureCount: Int = 0
    /// The old store's events that the present one has erased.
    package private(set) var erasedSince: [String] = []
    package let holds: [(id: String, reason: String)]
    package let cases: [CaseHold]
    /// Cases whose period of recording reaches beyond the fork, and ends. Recovered events may lie after it.
    package let endedCases: [CaseHold]
    package let revokedTokens: [TokenRow]
    package let newTokens: [TokenRow]
    package private(set) var deletedUsers: [UserRow] = []
    package private(set) var suspendedUsers: [UserRow] = []
    /// Users who are new in the old store, or have other access or another password there.
    package private(set) var changedUsers: [UserRow] = []
    /// Revisions before the fork that the present store has lost, to damage or by age.
    package let droppedCount: Int
    /// Whether a part of the old store's state or later events cannot be read.
    package let hasLoss: Bool

    /// `others`: further stores of this history, whose erased events stay away too.
    package init(
        of old: StoredLog<Source>, beyond present: StoredLog<Source>, others: [StoredLog<Source>]
    )
        throws
    {
        let fork = try old.fork(from: present)
        let (then, now) = (old.log.ledger, present.log.ledger)
        events = try LaterEvents(of: old, from: fork.sequence, present, others: others)
        droppedCount = try old.recordCount(prunedIn: present, before: fork.sequence)
        let loss = old.log.loss
        let lacksState = loss.lostState != nil || loss.mayIncludeCommands
        hasLoss =
            lacksState
            || loss.gaps.contains {
                $0.sequences.upperBound > fork.sequence || $0.isOpenEnded
            }
        let held = Set(now.retention.holds.map(\.mark))
        holds = then.retention.holds
            .filter {
                $0.since > fork.time && !held.contains($0.mark) && !now.retention.isClosed($0.mark)
            }
            .map { (String(decoding: $0.uniqueID, as: UTF8.self), $0.reason) }
        cases = then.retention.cases.rows
            .filter {
                $0.since > fork.time && now.retention.cases[$0.hold.name]?.scope != $0.hold.scope
            }
            .map(\.hold)
        endedCases = then.retention.cases.rows.map(\.hold).filter {
            $0.scope.recordedUntil ?? .absent > fork.time
        }
        revokedTokens = now.directory.tokens.filter {
            $0.revokedAt == nil && then.directory.token($0.id)?.revokedAt != nil
        }
        newTokens = then.directory.tokens.filter {
            $0.revokedAt == nil && $0.createdAt > fork.time && now.directory.token($0.id) == nil
                && $0.id != then.genesis?.administrator.id
        }
        compareUsers(then.directory, now.directory, since: fork.time)
        // After damage, a user may be absent without a deletion.
        if lacksState { (changedUsers, deletedUsers) = (changedUsers + deletedUsers, []) }
        (erasedIDs, otherErasureCount) = try present.events(erasedOnlyBy: old)
        erasedSince = try old.events(erasedOnlyBy: present).ids
    }

    private mutating func compareUsers(_ then: Directory, _ now: Directory, since fork: Timestamp) {
        deletedUsers = now.users.filter { $0.createdAt <= fork && then.user($0.id) == nil }
        for user in then.users where user.updatedAt > fork {
            guard let own = now.user(user.id) else {
                if user.createdAt > fork, now.user(email: user.email) == nil {
                    changedUsers.append(user)
                }
                continue
            }
            if then.keepsOut(user) {
                guard !now.keepsOut(own) else { continue }
                // A later change may have reinstated the user.
                if own.updatedAt < user.updatedAt {
                    suspendedUsers.append(own)
                } else {
                    changedUsers.append(own)
                }
            } else if own.updatedAt < user.updatedAt,
                (own.password, own.roles, own.records, own.standing)
                    != (user.password, user.roles, user.records, user.standing)
            {
                changedUsers.append(own)
            }
        }
    }

}
