import Ledger
import Records

/// A plain name for one of an application's roles. Only the cluster auditor's reaches other applications.
enum AccessLevel: String, CaseIterable {
    case viewer, auditor, editor, administrator
    case clusterAuditor = "cluster-auditor"

    /// nil if the role is no level, or was changed to allow more than its level promises.
    init?(_ role: RoleRow) {
        guard let level = Self.allCases.first(where: { $0.roleSlug == role.slug }),
            role.reach == .own || level == .clusterAuditor, !level.allowsMore(role)
        else { return nil }
        self = level
    }

    var roleSlug: String {
        switch self {
        case .viewer: "liaison"
        case .auditor: AuditorRole.slug
        case .clusterAuditor: AuditorRole.clusterSlug
        case .editor: "employee"
        case .administrator: "administrator"
        }
    }

    /// Why this level cannot be given in the application; nil if it can.
    func obstacle(in application: String, _ state: GatewayState) -> String? {
        let name: String = "\(application)/\(roleSlug)"
        let assignment = RoleAssignment(application: application, role: roleSlug)
        guard let role = state.directory?.role(assignment)
        else { return "\(rawValue) stands for the role \(name), which does not exist" }
        if role.reach == .all, self != .clusterAuditor {
            return "\(rawValue) stands for the role \(name), which reaches all applications. "
                + "Limit it first: daybook role update \(name) --reach own"
        }
        guard allowsMore(role) else { return nil }
        return "\(rawValue) stands for the role \(name), which was changed to allow more. "
            + "If that is intended, assign the role itself"
    }

    /// An administrator may hold any permission, such as `monitors/*` by name. The auditors' roles are fixed.
    private func allowsMore(_ role: RoleRow) -> Bool {
        guard self == .viewer || self == .editor else { return false }
        let first: RoleRow? = Directory.rolesWithReach(of: role.application)
            .first { $0.slug == roleSlug }
        return !Set(role.permissions).isSubset(of: first?.permissions ?? [])
    }
}

extension UserChange {
    /// Keeps the user out, and clears the rights that a later record would bring back, except roles
    /// from single sign-on.
    mutating func suspend(stored: UserRow?) {
        records = []
        roles = []
        if stored?.standing.contains(.administersCluster) == true { administersCluster = false }
    }

    /// Leaves the user with this role and no other rights but those that a provider maps.
    ///
    /// Members that are right already stay unset, because an application's administrator may change only roles.
    mutating func limit(to role: RoleAssignment, stored: UserRow?) {
        roles = [role]
        // Any record lets the user log in. This one would give the least if the mark were removed.
        if stored?.records.isEmpty ?? true { records = .liaison }
        if stored?.standing.contains(.assignedRolesOnly) != true { hasAssignedRolesOnly = true }
        if stored?.standing.contains(.administersCluster) == true { administersCluster = false }
    }
}
