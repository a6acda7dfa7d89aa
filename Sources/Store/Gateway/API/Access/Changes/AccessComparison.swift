import Ledger
import Records

// Invariants:
// - `after` comes from the function that the ledger applies, and rights from `Directory.authority`,
//   which authorizes requests. No rule of access is repeated here
// - permissions are compared only in applications where a source of the user's rights differs, and
//   once for all users with the same sources there

/// A user's rights in one application, before and after a change.
struct ApplicationDifference {
    let before: Authority
    let after: Authority
    let gains: [String]
    let loses: [String]
    let oldRoles: [RoleRow]
    let newRoles: [RoleRow]
    /// Sources that still give some of what another source stopped giving.
    let keeps: [AccessSource]

    var isChanged: Bool { !gains.isEmpty || !loses.isEmpty }
}

/// The effect of a change on one user.
struct UserDifference {
    let old: UserRow?
    /// The new row, or the last one of a deleted user.
    let user: UserRow
    let oldLogin: LoginState
    let login: LoginState
    let endedSessions: Int
    let wasAdministrator: Bool
    let isAdministrator: Bool
    var applications: [ApplicationDifference] = []
    var keeps: [AccessSource] = []
    var tokens: [TokenRow] = []
    var endedTokens: [TokenRow] = []

    var isLockedOut: Bool { oldLogin.isOpen && !login.isOpen }
    var mayBeLockedOut: Bool { oldLogin.isOpen && login != oldLogin && login == .providerIfMapped }
    var losesAccess: Bool {
        isLockedOut || mayBeLockedOut || applications.contains { !$0.loses.isEmpty }
    }
}

/// Compares users' effective access in the directory before and after a change.
///
/// The gateway also writes the sentences, so the command line and the console agree. A dry run was
/// rejected, because an older gateway would ignore the parameter and make a change that nobody ordered.
/// Ignoring `stop_at_lockout` only makes a change that the sender did order.
struct AccessComparison {
    private struct Holding: Hashable {
        let application: String
        let old: [AccessSource]
        let new: [AccessSource]
    }

    let change: DirectoryChange
    let before: Directory
    let after: Directory
    let time: Timestamp
    private var known: [Holding: ApplicationDifference] = [:]

    /// nil if the change does not fit the directory.
    init?(_ change: DirectoryChange, of before: Directory, rules: LogRules, at time: Timestamp) {
        guard let after = before.after(.directory(change), rules: rules, at: time) else {
            return nil
        }
        (self.change, self.before, self.after, self.time) = (change, before, after, time)
    }

    /// The user whom the change names.
    var subject: UserID? {
        switch change {
        case .createUser(let row): row.id
        case .updateUser(let update): update.id
        case .deleteUser(let id): id
        default: nil
        }
    }

    private var changedRole: RoleRow? {
        switch change {
        case .createRole(let row): row
        case .updateRole(let name, _, _, _), .deleteRole(let name): before.role(name)
        default: nil
        }
    }

    /// The users whom the change can affect.
    var candidates: [UserID] {
        if let subject { return [subject] }
        let groups = changedRole.map { Directory.groups(holding: [$0]) }
        return RowSelection(before.userTable, in: groups).rows.map(\.id)
    }

    /// The effect on logins and sessions. `addRights` adds the rest, which costs more.
    func logins(of id: UserID) -> UserDifference? {
        let (old, new) = (before.user(id), after.user(id))
        guard let user = new ?? old else { return nil }
        let ended = before.sessionTable.ids(in: .user(id)).count {
            before.standing(of: $0, at: time) == .usable
                && after.standing(of: $0, at: time) != .usable
        }
        return UserDifference(
            old: old, user: user, oldLogin: .of(old, in: before, at: time),
            login: .of(new, in: after, at: time), endedSessions: ended,
            wasAdministrator: Self.sources(old).first == .clusterAdministrator,
            isAdministrator: Self.sources(new).first == .clusterAdministrator)
    }

    /// Adds the differences in the applications of `scope`. `onlyFirst` stops when it is clear that
    /// the user is affected.
    mutating func addRights(to row: inout UserDifference, in scope: DirectoryScope, onlyFirst: Bool)
    {
        let user = after.user(row.user.id)
        let (old, new) = (Self.sources(row.old), Self.sources(user))
        var kept = Set<AccessSource>()
        for slug in applications(from: old, to: new) where scope.sees(slug) {
            let holding = Holding(
                application: slug, old: old.filter { $0.application ?? slug == slug },
                new: new.filter { $0.application ?? slug == slug })
            let difference = known[holding] ?? compare(holding, row.old, user)
            known[holding] = difference
            if difference.isChanged { row.applications.append(difference) }
            kept.formUnion(difference.keeps)
            if onlyFirst, difference.isChanged || !kept.isEmpty { break }
        }
        if case .updateUser(let update) = change, update.administersCluster != true,
            update.roles != nil || update.records != nil || update.administersCluster != nil
                || update.hasAssignedRolesOnly != nil
        {
            kept = Set(new.filter { !$0.isSet(by: update) })
        }
        row.keeps = new.filter { kept.contains($0) && $0.application.map(scope.sees) ?? true }
    }

    private func applications(from old: [AccessSource], to new: [AccessSource]) -> [String] {
        guard old != new else { return changedRole.map { [$0.application] } ?? [] }
        let slugs = Set(old).symmetricDifference(new).map(\.application)
        return slugs.contains(nil)
            ? after.applications.map(\.slug) : Set(slugs.compactMap(\.self)).sorted()
    }

    private func compare(_ holding: Holding, _ oldUser: UserRow?, _ newUser: UserRow?)
        -> ApplicationDifference
    {
        let slug = holding.application
        let (old, new) = (Self.rights(oldUser, slug, before), Self.rights(newUser, slug, after))
        let withdrawn = holding.old.flatMap { source -> [String] in
            let was = source.role(in: slug, before)
            let now = holding.new.contains(source) ? source.role(in: slug, after) : nil
            return was == now ? [] : rights(of: was).permissions(beyond: rights(of: now))
        }
        let taken = RoleRow(application: slug, slug: "", name: "", permissions: withdrawn)
        let keeps = holding.new.filter { source in
            guard !withdrawn.isEmpty, holding.old.contains(source),
                let role = source.role(in: slug, after), role == source.role(in: slug, before)
            else { return false }
            return withdrawn.contains(where: role.mayGrant)
                || role.permissions.contains(where: taken.mayGrant)
        }
        return ApplicationDifference(
            before: old, after: new,
            gains: new.permissions(beyond: old), loses: old.permissions(beyond: new),
            oldRoles: holding.old.isEmpty
                ? [] : oldUser.map { before.roles(of: $0, in: slug) } ?? [],
            newRoles: holding.new.isEmpty
                ? [] : newUser.map { after.roles(of: $0, in: slug) } ?? [],
            keeps: keeps)
    }

    private func rights(of role: RoleRow?) -> Authority {
        after.authority(of: role.map { [$0] } ?? [], with: TokenID(0), user: nil, application: "")
    }

    private static func rights(_ user: UserRow?, _ slug: String, _ directory: Directory)
        -> Authority
    {
        user.map { directory.authority(of: $0, with: TokenID(0), application: slug) }
            ?? directory.authority(of: [], with: TokenID(0), user: nil, application: slug)
    }

    /// Nothing counts for a user without a record.
    private static func sources(_ user: UserRow?) -> [AccessSource] {
        guard let user, !user.records.isEmpty else { return [] }
        return AccessSource.all(of: user)
    }
}
