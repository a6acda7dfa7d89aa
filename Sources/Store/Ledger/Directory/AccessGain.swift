package import Records

/// The permissions that a role's users gain when it is created or changed.
package struct AccessGain: Equatable, Sendable {
    /// With only those permissions that at least one of the users lacked at its reach.
    package let role: RoleRow
    /// How many lacked one of them.
    package let users: Int
}

extension Directory {
    /// The attributes that determine a user's roles in one application.
    private struct Holding: Hashable {
        let records: PersonRecords.RawValue
        let given: [String]
    }

    /// The permissions that users gain once one application has the roles `changed`. If they
    /// `areNew`, roles of their names do not count as held, so that a repeated request gets the
    /// same result.
    ///
    /// Cluster administrators gain nothing, and neither do users without a record.
    package func gains(from changed: [RoleRow], areNew: Bool) -> [AccessGain] {
        guard let application = changed.first?.application else { return [] }
        let assignedOnly = (changed + roles(in: application)).filter(\.isAssignedOnly).map(\.slug)
        var holders: [Holding: (slugs: [String], count: Int)] = [:]
        for user in RowSelection(userTable, in: Self.groups(holding: changed)).rows
        where !user.records.isEmpty && !user.standing.contains(.administersCluster) {
            let given = user.givenRoles.filter { $0.application == application }.map(\.role)
            let holding = Holding(records: user.grantingRecords.rawValue, given: given)
            let byRecord = user.grantingRecords.slugs.filter { !assignedOnly.contains($0) }
            holders[holding, default: (byRecord + given, 0)].count += 1
        }
        let before = roles(in: application).filter { old in
            !areNew || !changed.contains { $0.slug == old.slug }
        }
        return changed.compactMap { role in
            var gained: Set<String> = []
            var users = 0
            let offered = authority(
                of: [role], with: TokenID(0), user: nil, application: application)
            for (slugs, count) in holders.values where slugs.contains(role.slug) {
                let held = authority(
                    of: before.filter { slugs.contains($0.slug) }, with: TokenID(0), user: nil,
                    application: application)
                let lacked = offered.permissions(beyond: held)
                gained.formUnion(lacked)
                if !lacked.isEmpty { users += count }
            }
            var role = role
            role.permissions.removeAll { !gained.contains($0) }
            return users == 0 ? nil : AccessGain(role: role, users: users)
        }
    }
}
