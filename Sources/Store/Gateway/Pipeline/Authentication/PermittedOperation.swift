/// An operation that a permission allows: routes that need it, or a part of what they do.
package struct PermittedOperation: Sendable {
    /// nil: any token, or none, will do.
    let permission: (resource: String, action: String)?
    /// Empty where no route is named by it.
    fileprivate(set) var routes: [Route]

    /// `resource/action`; a route that needs no permission has its own name.
    var name: String {
        permission.map { "\($0.resource)/\($0.action)" } ?? routes.first?.label ?? ""
    }

    /// With methods, as the gateway's description has them.
    var paths: [String] {
        routes.flatMap { route in
            route.methods.map { "\($0.name) \(route.path.template)" }
        }
    }

    /// Whether this is what `text` names: `resource/action`, a path, or a path with its method.
    func isNamed(_ text: String) -> Bool {
        name == text || paths.contains(text) || routes.contains { $0.path.template == text }
    }
}

extension PermittedOperation {
    /// Permissions for a part of what routes do that need another one.
    static let partial = [
        (resource: "audit_events_fmp", action: "revise"),
        (resource: "administration", action: "replay"),
        (resource: "events", action: "suppress_alerts"),
    ]

    /// One for each permission, in the order of the routes.
    static func all(of routes: [Route]) -> [PermittedOperation] {
        var operations: [PermittedOperation] = []
        for route in routes {
            let name = route.permission.map { "\($0.resource)/\($0.action)" }
            if let name, let place = operations.firstIndex(where: { $0.name == name }) {
                operations[place].routes.append(route)
            } else {
                operations.append(PermittedOperation(permission: route.permission, routes: [route]))
            }
        }
        return operations + partial.map { PermittedOperation(permission: $0, routes: []) }
    }
}
