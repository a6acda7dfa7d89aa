import Bytes
import Ledger
package import Records
import SegmentLog

// Invariants:
// - no change gives anybody more access, or releases a hold
// - a revocation or a deletion of a user counts from any store. For everything else, the store that
//   changed it last decides, so that access which was granted again stays

/// A hold or a withdrawal of access that an old store has, as a command for the present one.
package struct RepeatedChange {
    package enum Kind: CaseIterable, Sendable {
        case hold, token, session, deletedUser, narrowedUser, password, role, route, provider
    }

    package let kind: Kind
    /// The object's name for people.
    package let name: String
    package let change: DirectoryCommand.Change
    /// The old store that has it.
    let store: Int
    /// The action and subject of its administrative event, by which a later restore finds it.
    let action: String
    let subject: String
}

/// Finds the holds and the withdrawals of access that old stores have beyond the present one.
struct Withdrawals<Source: Disk> {
    private let history: StoreHistory<Source>
    /// The present directory, with the changes found so far.
    private var now: Directory
    private var heldMarks: Set<Digest>
    private var cases: [CaseHold]
    /// The old store that is being compared.
    private var index: Int = 0
    private(set) var all: [RepeatedChange] = []

    private var old: StoreHistory<Source>.Store { history.stores[index] }
    private var then: Directory { old.ledger.directory }

    /// An erasure that stands leaves nothing to hold.
    init(in history: StoreHistory<Source>, of stores: [Int], _ erasures: LostErasures) {
        let present = history.present.ledger
        (self.history, now) = (history, present.directory)
        heldMarks = Set(present.retention.holds.map(\.mark) + erasures.standing.map(\.mark))
        cases = present.retention.cases.rows.map(\.hold)
        for store in stores
        where history.stores[store].log.nextSequence > history.stores[store].fork.sequence {
            index = store
            compareHolds()
            compareCredentials()
            for user in now.users { compare(user) }
            for role in now.roles { compare(role) }
            compareRoutes()
            compareProvider()
        }
    }

    private mutating func add(
        _ kind: RepeatedChange.Kind, _ name: String, _ change: DirectoryCommand.Change,
        as action: String, of subject: String
    ) {
        let time = history.present.ledger.lastTimestamp
        // Each token that ends with the change gets a revocation of its own, and so is named.
        for id in now.tokens(endingWith: change, rules: .newest, at: time) {
            if let token = now.token(id) { revoke(token) }
        }
        guard kind == .hold || now.apply(change, at: time, endingLostAccess: true) else { return }
        all.append(
            RepeatedChange(
                kind: kind, name: name, change: change, store: index, action: action,
                subject: subject))
    }

    private mutating func revoke(_ token: TokenRow) {
        add(
            .token, token.name.isEmpty ? "\(token.id)" : token.name, .revokeToken(token.id),
            as: "tokens/revoke", of: "\(token.id)")
    }

    private mutating func compareHolds() {
        for hold in old.ledger.retention.holds {
            let subject = "\(old.ledger.subject(of: hold.mark))"
            guard history.isLast(index, toChange: ["holds:\(subject)"]) != false,
                !history.present.ledger.retention.isClosed(hold.mark),
                heldMarks.insert(hold.mark).inserted
            else { continue }
            let id = NamedID(mark: hold.mark, uniqueID: hold.uniqueID)
            add(
                .hold, "event " + String(decoding: hold.uniqueID, as: UTF8.self),
                .addHold(id, reason: hold.reason), as: "holds/create", of: subject)
        }
        for hold in old.ledger.retention.cases.rows.map(\.hold) {
            let own = String(decoding: hold.name, as: UTF8.self)
            // A name that is taken by another scope gets a number, so that both stay in force.
            let names = (1...).lazy.map { $0 == 1 ? own : "\(own.prefix(50))-\($0)" }
            let taken = Dictionary(cases.map { ($0.name, $0.scope) }) { first, _ in first }
            guard history.isLast(index, toChange: ["case_holds:\(own)"]) != false,
                let name = names.first(where: { taken[Array($0.utf8)] ?? hold.scope == hold.scope }
                ),
                taken[Array(name.utf8)] == nil
            else { continue }
            let added = CaseHold(name: Array(name.utf8), scope: hold.scope, reason: hold.reason)
            cases.append(added)
            add(.hold, "case \(name)", .addCaseHold(added), as: "case_holds/create", of: name)
        }
    }

    /// A restore without the old tokens has ended them once its cluster has taken an event. Until
    /// then, the administrator may repeat it to keep them.
    private mutating func compareCredentials() {
        let hasForgotten = old.restores.contains { !$0.keptTokens }
        let hasReplaced = old.restores.contains { !$0.keptTokens && $0.sequence < old.lastEvent }
        let founders = history.present.restores.filter { $0.sequence >= old.fork.sequence }
        for token in now.tokens where token.revokedAt == nil {
            let isShared =
                token.createdAt <= old.fork.time && !founders.contains { $0.token == token.id }
            guard then.token(token.id).map({ $0.revokedAt != nil }) ?? (hasReplaced && isShared)
            else { continue }
            revoke(token)
        }
        for session in now.sessions {
            guard let user = now.user(session.user),
                session.createdAt <= old.fork.time
                    || !history.changes(of: "sessions:\(session.id)").isEmpty
            else { continue }
            // The provider's roles are renewed only by signing in again.
            let hasLostRole = then.user(user.id).map {
                !user.mappedRoles.allSatisfy($0.mappedRoles.contains)
            }
            let hasEnded = then.session(session.id) == nil && (hasReplaced || !hasForgotten)
            guard hasEnded || hasLostRole == true else { continue }
            add(
                .session, user.email, .directory(.deleteSession(session.id)),
                as: "sessions/delete", of: "\(session.id)")
        }
    }

    private mutating func compare(_ user: UserRow) {
        let subject = "\(user.id)"
        guard let row = then.user(user.id) else {
            // After damage, a user may be absent without a deletion.
            guard old.isWhole && user.createdAt <= old.fork.time || hasDeletion(of: user) else {
                return
            }
            return add(
                .deletedUser, user.email, .directory(.deleteUser(user.id)), as: "users/delete",
                of: subject)
        }
        let access: [Substring] = [
            "records", "roles", "cluster_administrator", "assigned_roles_only",
        ]
        if history.decides(index, about: ["users:\(subject)"], access),
            let change = then.narrowing(user, to: row)
        {
            add(
                .narrowedUser, user.email, .directory(.updateUser(change)), as: "users/update",
                of: subject)
        }
        guard
            history.decides(
                index, about: ["users:\(subject)"], ["password", "sso_subject", "identity"]),
            let user = now.user(user.id), let change = user.lockingOut(unlessLike: row)
        else {
            return
        }
        add(.password, user.email, .directory(.updateUser(change)), as: "users/update", of: subject)
    }

    /// Whether a deletion of the user is on record, or a later one of a user with the same address: after
    /// a restore, a person may have been created a second time.
    private func hasDeletion(of user: UserRow) -> Bool {
        let own = history.changes(of: "users:\(user.id)")
        let created = own.first { $0.action == "users/create" }?.moment
        let others = history.stores.compactMap { $0.ledger.directory.user(email: user.email)?.id }
        return own.contains { $0.action == "users/delete" }
            || others.flatMap { history.changes(of: "users:\($0)") }.contains { change in
                change.action == "users/delete" && change.store == index && !change.isRepeated
                    && created.map { $0 < change.moment } ?? true
            }
    }

    /// A deleted application loses its roles. It stays itself, so that its events can be recovered.
    private mutating func compare(_ role: RoleRow) {
        let (name, subject) = (
            RoleAssignment(application: role.application, role: role.slug),
            "\(role.application)/\(role.slug)"
        )
        guard
            history.decides(index, about: ["roles:\(subject)", "applications:\(role.application)"])
        else { return }
        guard let row = then.role(name) else {
            return add(
                .role, subject, .directory(.deleteRole(name)), as: "roles/delete", of: subject)
        }
        guard let change = then.narrowing(role, to: row) else { return }
        add(.role, subject, .directory(change), as: "roles/update", of: subject)
    }

    private mutating func compareRoutes() {
        for name in then.withdrawnServices
        where !now.withdrawnServices.contains(name)
            && history.decides(index, about: ["services:\(name)"])
        {
            add(
                .route, name, .directory(.deployService(name, false)), as: "services/withdraw",
                of: name)
        }
        for name in then.withdrawnRoutes
        where !now.withdrawnRoutes.contains(name)
            && history.decides(index, about: ["routes:\(name)"])
        {
            add(
                .route, name, .directory(.deployRoute(name, false)), as: "routes/withdraw", of: name
            )
        }
    }

    private mutating func compareProvider() {
        guard let provider = now.provider, history.decides(index, about: ["sso:"]),
            case let narrowed = then.provider.map(provider.narrowed), narrowed != provider
        else { return }
        add(
            .provider, provider.issuer, .directory(.setProvider(narrowed)),
            as: narrowed == nil ? "sso/delete" : "sso/set", of: "")
    }
}
