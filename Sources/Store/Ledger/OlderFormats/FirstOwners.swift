import Records

// Gives owners to the directory of a log from before `LogRules.v3`.

extension Directory {
    /// The log goes on in a cluster with these rules.
    mutating func raise() {
        knowOwners()
        version += 1
    }

    /// The rules of the log were raised. Tokens and roles keep what they reach, whoever held everything
    /// administers the cluster, and who was given roles but no record was kept out on purpose.
    mutating func knowOwners() {
        guard !knowsOwners else { return }
        let unlimited: [RoleRow] = roles.filter { $0.permissions.contains("*") }
        let holders: Set<UserID> = Set(
            Self.groups(holding: unlimited).flatMap { userTable.ids(in: $0) })
        for user in users {
            var standing: UserRow.Standing = []
            if !user.records.isEmpty, holders.contains(user.id) {
                standing.insert(.administersCluster)
            }
            if user.records.isEmpty, user.roles.isEmpty { standing.insert(.mayRegister) }
            userTable.update(user.id) { $0.standing = standing }
        }
        roles = roles.map(\.revising)
        knowsOwners = true
        rebuildSessionExpiries()
    }
}
