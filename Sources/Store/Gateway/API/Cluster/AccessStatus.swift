import Diagnosis
import Ledger
import Records

/// Summarizes broad access: the cluster's administrators, the tokens and roles that cover all
/// applications, and who may still register as a client unaided.
enum AccessStatus {
    /// Names of each kind; the others are counted.
    static let nameLimit = 10

    /// Nothing is named twice.
    static func view(_ directory: Directory) -> AccessView {
        let tokens: IndexedTable<TokenRow> = directory.tokenTable
        let users: IndexedTable<UserRow> = directory.userTable
        let roles: [RoleRow] = directory.roles.filter {
            $0.reach == .all && !$0.permissions.isEmpty
        }
        let administrators: [UserID] = directory.administrators
        var view = AccessView()
        view.administrators = NameList(
            count: administrators.count,
            first: administrators.prefix(nameLimit).compactMap { users[$0]?.email })
        view.tokensReachingAll = NameList(
            count: tokens.count(in: .reachesAll),
            first: tokens.rows(in: .reachesAll, limit: nameLimit).map(name))
        view.rolesReachingAll = NameList(
            count: roles.count,
            first: roles.prefix(nameLimit).map { "\($0.application)/\($0.slug)" })
        view.mayRegister = NameList(
            count: users.count(in: .mayRegister),
            first: users.rows(in: .mayRegister, limit: nameLimit).map(\.email))
        return view
    }

    /// Adds what finishing the upgrade from these rules takes away, with all names.
    static func addWithdrawals(_ directory: Directory, rules: LogRules, to view: inout AccessView) {
        func list(_ names: [String]) -> NameList? {
            names.isEmpty ? nil : NameList(count: names.count, first: names)
        }
        if !rules.endsTokensWithMakers {
            view.tokensEndingAtUpgrade = list(
                directory.orphanedTokens().compactMap(directory.token).map {
                    MadeTokens.name($0, in: directory)
                })
        }
        if !rules.limitsClients {
            view.rolesNarrowingAtUpgrade = list(
                directory.wideClientRoles.map { "\($0.application)/\($0.slug)" })
        }
    }

    static func name(_ token: TokenRow) -> String {
        token.name.isEmpty ? "\(token.id)" : "\(token.id) (\(token.name))"
    }
}
