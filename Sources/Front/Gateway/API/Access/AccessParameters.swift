import Ledger
import Records

// Whose events a token or role reaches, and which permissions there are to give.

extension GatewayCore {
    /// The parameter `reach`.
    mutating func reach() -> Reach? {
        switch set[.reach] {
        case .absent: return nil
        case .value: break
        case .text(let range):
            guard !range.isEmpty else { return nil }
            let slug = String(decoding: set.text[range], as: UTF8.self)
            if let reach = Reach.allCases.first(where: { $0.slug == slug }) {
                judgeRules(.reach)
                return reach
            }
        }
        fault(.reach, .unrecognized, "own or all")
        return nil
    }

    /// What a token of the application reaches where nobody says it.
    func tokenReach(in application: String) -> Reach {
        let role = RoleAssignment(application: application, role: Directory.tokenRole)
        return directory?.role(role)?.reach ?? .own
    }

    /// Objects to a parameter that the log's rules do not know yet.
    mutating func judgeRules(_ name: ParameterName) {
        guard !knowsOwners else { return }
        fault(name, .notAllowed, "only after `daybook upgrade finish`")
    }

    /// The first of the permissions that no route asks for.
    func unknownPermission(in permissions: [String]) -> String? {
        guard knowsOwners else { return nil }
        return permissions.first { !RouteTable.permissions.contains($0) }
    }
}

extension RouteTable {
    /// Whatever can be given: `*`, `resource/*` and `resource/action` for all that some route asks for.
    package static let permissions: Set<String> = {
        var names: Set = ["*"]
        names.formUnion(partial.map { "\($0.resource)/\($0.action)" })
        for route in routes {
            guard let (resource, action) = route.permission, isAskedFor(route) else { continue }
            names.formUnion(["\(resource)/*", "\(resource)/\(action)"])
        }
        return names
    }()

    /// What is open to everybody, or one's own alone, needs no permission.
    private static func isAskedFor(_ route: Route) -> Bool {
        switch route.action {
        case .readSession, .deleteSession: true
        default: route.access == .credential
        }
    }
}
