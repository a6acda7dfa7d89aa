import Ledger
import Records

/// Whose tokens, roles and users somebody sees.
enum DirectoryScope {
    case cluster
    /// Those of the applications in which the reader holds the permission.
    case applications(Set<String>)

    func sees(_ application: String) -> Bool {
        switch self {
        case .cluster: true
        case .applications(let slugs): slugs.contains(application)
        }
    }

    /// Whether the user has a role there.
    func sees(_ user: UserRow, in directory: Directory) -> Bool {
        switch self {
        case .cluster: true
        case .applications(let slugs):
            slugs.contains { !directory.roles(of: user, in: $0).isEmpty }
        }
    }
}

extension GatewayCore {
    /// Of which applications the reader may do `action` on `resource`.
    func scope(
        _ reader: Authority, _ resource: String, _ action: String = "index"
    ) -> DirectoryScope {
        guard let directory, directory.knowsOwners, !reader.isOfCluster else { return .cluster }
        let slugs = directory.applications.map(\.slug).filter { slug in
            directory.authority(of: reader.id, application: slug)?.permits(resource, action)
                ?? false
        }
        return .applications(Set(slugs))
    }

    /// Whether the user has a role where the reader sees users.
    func sees(_ user: UserRow, _ reader: Authority) -> Bool {
        guard let directory else { return false }
        return scope(reader, "users", "read").sees(user, in: directory)
    }
}
