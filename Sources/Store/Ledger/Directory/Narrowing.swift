package import Records

// Changes that leave an earlier state only the access that a later one still gives. A restore
// repeats withdrawals with them, and never a grant. The directory here is the later one.

extension Directory {
    /// The change that takes from `user` what its later `row` lacks; nil if that is nothing. A role or
    /// record stays if a wider one has replaced it.
    package func narrowing(_ user: UserRow, to row: UserRow) -> UserChange? {
        func isCovered(_ role: RoleRow) -> Bool {
            let held = authority(of: row, with: TokenID(0), application: role.application)
            return authority(of: role).permissions(beyond: held).isEmpty
        }
        var change = UserChange(id: user.id)
        let assigned = user.roles.filter { name in
            role(name).map { row.roles.contains(name) || isCovered($0) } ?? false
        }
        if assigned != user.roles { change.roles = assigned }
        let isAssignedOnly = row.standing.contains(.assignedRolesOnly)
        if isAssignedOnly, !user.standing.contains(.assignedRolesOnly) {
            change.hasAssignedRolesOnly = true
        }
        let givesNoRoles = isAssignedOnly || user.standing.contains(.assignedRolesOnly)
        var records = user.records
        for (record, slug) in PersonRecords.all where !row.records.contains(record) {
            let isReplaced =
                !row.records.isEmpty
                && (givesNoRoles
                    || roles.filter { $0.slug == slug && !$0.isAssignedOnly }.allSatisfy(isCovered))
            if !isReplaced { records.remove(record) }
        }
        if records != user.records || keepsOut(row) && !keepsOut(user) { change.records = records }
        if user.standing.contains(.administersCluster), !row.standing.contains(.administersCluster)
        {
            change.administersCluster = false
        }
        return change == UserChange(id: user.id) ? nil : change
    }

    /// The change that leaves `role` only the permissions and reach that its later `row` has too.
    package func narrowing(_ role: RoleRow, to row: RoleRow) -> DirectoryChange? {
        let (earlier, later) = (authority(of: role), authority(of: row))
        let kept = role.permissions.filter(later.mayGrant)
        let losesReach = role.reach == .all && row.reach != .all
        guard kept != role.permissions || losesReach else { return nil }
        let parts = row.permissions.filter { earlier.mayGrant($0) && !kept.contains($0) }
        return .updateRole(
            RoleAssignment(application: role.application, role: role.slug), name: nil,
            permissions: kept + parts, reach: losesReach ? row.reach : nil)
    }

    private func authority(of role: RoleRow) -> Authority {
        authority(of: [role], with: TokenID(0), user: nil, application: role.application)
    }
}

extension UserRow {
    /// The change that ends this user's password and link to the provider, if the later `row` has
    /// another one. No password has the new hash.
    package func lockingOut(unlessLike row: UserRow) -> UserChange? {
        let zeros = { (count: Int) in [UInt8](repeating: 0, count: count) }
        let unusable = PasswordHash(
            cost: .current, salt: zeros(PasswordHash.saltByteCount),
            digest: zeros(PasswordHash.digestByteCount))
        // A login that raises the cost of a hash keeps its salt.
        let hasOldPassword = password.map { $0 != unusable && $0.salt != row.password?.salt }
        let hasOldLink = link.map { $0.identity != row.link?.identity }
        guard hasOldPassword == true || hasOldLink == true else { return nil }
        var change = UserChange(id: id)
        change.password = unusable
        return change
    }
}

extension IdentityProvider {
    /// These settings, admitting only whom the `later` ones admit too.
    package func narrowed(to later: IdentityProvider) -> IdentityProvider {
        let isSame = (issuer, clientID, claim) == (later.issuer, later.clientID, later.claim)
        var narrowed = self
        narrowed.mapping = isSame ? mapping.filter(later.mapping.contains) : []
        narrowed.allowsPasswords = allowsPasswords && later.allowsPasswords
        narrowed.acceptsUnverifiedAddresses =
            acceptsUnverifiedAddresses && later.acceptsUnverifiedAddresses
        if later.carriesLinksSince == nil { narrowed.carriesLinksSince = nil }
        return narrowed
    }
}
