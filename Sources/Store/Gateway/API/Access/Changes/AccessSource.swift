import Ledger
import Records

/// One of the ways by which a user has rights.
enum AccessSource: Hashable {
    case clusterAdministrator
    case assigned(RoleAssignment)
    case group(RoleAssignment)
    /// A record gives the role of its name in every application, unless that role `isAssignedOnly`.
    case record(String)

    static let ways: [String] = ["cluster_administrator", "assigned", "group", "record"]

    static func all(of user: UserRow) -> [AccessSource] {
        var sources: [AccessSource] = []
        if user.standing.contains(.administersCluster) { sources.append(.clusterAdministrator) }
        sources += user.roles.map(assigned)
        sources += user.mappedRoles.map(group)
        return sources + user.grantingRecords.slugs.map(record)
    }

    var way: String {
        switch self {
        case .clusterAdministrator: "cluster_administrator"
        case .assigned: "assigned"
        case .group: "group"
        case .record: "record"
        }
    }

    /// `application/role`, or the record.
    var roleName: String? {
        switch self {
        case .clusterAdministrator: nil
        case .assigned(let role), .group(let role): "\(role.application)/\(role.role)"
        case .record(let slug): slug
        }
    }

    /// nil if it applies to all.
    var application: String? {
        switch self {
        case .assigned(let role), .group(let role): role.application
        case .clusterAdministrator, .record: nil
        }
    }

    /// The role that it gives in one application.
    func role(in slug: String, _ directory: Directory) -> RoleRow? {
        switch self {
        case .clusterAdministrator:
            RoleRow(application: slug, slug: "", name: "", permissions: ["*"])
        case .assigned(let role), .group(let role):
            role.application == slug ? directory.role(role) : nil
        case .record(let record):
            directory.role(RoleAssignment(application: slug, role: record)).flatMap {
                $0.isAssignedOnly ? nil : $0
            }
        }
    }

    /// Whether the change itself asks for it.
    func isSet(by change: UserChange) -> Bool {
        switch self {
        case .clusterAdministrator: change.administersCluster != nil
        case .assigned: change.roles != nil
        case .group: false
        case .record: change.records != nil || change.hasAssignedRolesOnly != nil
        }
    }
}
