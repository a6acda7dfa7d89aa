import Ledger
import Records

/// The applications whose tokens, roles and users a reader sees.
enum DirectoryScope {
    case cluster
    /// Those of the applications in which the reader holds the permission.
    case applications(Set<String>)

    /// The applications in which the reader may list `resource`.
    init(of reader: Authority, _ resource: String, _ state: GatewayState) {
        self.init(of: reader, resource, "index", state)
    }

    /// The applications in which the reader may do `action` on `resource`.
    init(
        of reader: Authority, _ resource: String, _ action: String, _ state: GatewayState
    ) {
        guard let directory = state.directory, !reader.coversDirectory(resource, action) else {
            self = .cluster
            return
        }
        let reach = ObjectReach(of: reader, to: (resource, action), in: directory)
        let slugs = directory.applications.map(\.slug).filter {
            reach.covers(.access(application: $0))
        }
        self = .applications(Set(slugs))
    }

    func sees(_ application: String) -> Bool {
        switch self {
        case .cluster: true
        case .applications(let slugs): slugs.contains(application)
        }
    }

    func tokens(in directory: Directory) -> RowSelection<TokenRow> {
        RowSelection(directory.tokenTable, in: slugs?.map { .application($0) })
    }

    func roles(in directory: Directory) -> [RoleRow] {
        guard let slugs else { return directory.roles }
        return slugs.flatMap { directory.roles(in: $0) }
    }

    /// The users for whom `sees` is true.
    func users(in directory: Directory) -> RowSelection<UserRow> {
        let groups = slugs.map {
            Directory.groups(holding: roles(in: directory) + $0.flatMap(AuditorRole.rows))
        }
        return RowSelection(directory.userTable, in: groups)
    }

    /// In ascending order; nil for the cluster.
    private var slugs: [String]? {
        guard case .applications(let slugs) = self else { return nil }
        return slugs.sorted()
    }

    /// Whether the user has a role there.
    func sees(_ user: UserRow, in directory: Directory) -> Bool {
        switch self {
        case .cluster: true
        case .applications(let slugs):
            slugs.contains { !directory.roles(of: user, in: $0).isEmpty }
        }
    }

    /// Refuses a request for the rows of an application that its reader does not see. A list of sessions
    /// is not limited by application.
    static func require(
        _ application: String, isListedFor request: Request, _ state: GatewayState
    ) throws(Refusal) {
        guard let resource = request.route.permission?.resource,
            !request.route.options.contains(.sessionsSeeOwn),
            !DirectoryScope(of: request.credential.authority, resource, state).sees(application)
        else { return }
        throw .otherApplication(request.credential)
    }

    /// Whether the user has a role in an application in which the reader holds `users/read`.
    static func mayRead(_ user: UserRow, as reader: Authority, _ state: GatewayState) -> Bool {
        guard let directory = state.directory,
            !reader.isOfCluster || reader.permits("users", "read")
        else { return false }
        return DirectoryScope(of: reader, "users", "read", state).sees(user, in: directory)
    }
}
