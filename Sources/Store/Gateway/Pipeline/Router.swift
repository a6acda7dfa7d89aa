import Bytes
package import HTTPWire
import Records

/// Finds the route of a request, and lists what follows from the routes. It names none itself.
package final class Router: Sendable {
    package enum Match: Sendable {
        case route(Route)
        case noPath
        /// The path takes other methods.
        case noMethod(allowed: String)
    }

    /// Compatible routes come first.
    package let routes: [Route]
    /// The services and the `resource/action` names that can be deployed and withdrawn.
    let services: [String]
    let names: [String]
    /// The permissions that can be granted: `*`, `resource/*` and `resource/action`.
    let permissions: Set<String>
    let operations: [PermittedOperation]
    private let bulkRoutes: [Route]

    init(_ features: [[Route]]) {
        let all: [Route] = features.flatMap { $0 }
        routes = all.filter { $0.surface == .compatible } + all.filter { $0.surface == .native }
        bulkRoutes = routes.filter { $0.body == .events }
        let needed: [Route.Permission] = routes.compactMap(\.permission)
        services = Self.distinct(needed.map(\.resource))
        names = Self.distinct(needed.map { "\($0.resource)/\($0.action)" })
        operations = PermittedOperation.all(of: routes.filter { $0.access != .pingKey })
        var grantable: Set<String> = ["*", Permission.readOwn]
        grantable.formUnion(PermittedOperation.partial.map { "\($0.resource)/\($0.action)" })
        for route in routes where route.access == .credential || route.options.contains(.grantable)
        {
            guard let (resource, action) = route.permission else { continue }
            grantable.formUnion(["\(resource)/*", "\(resource)/\(action)"])
        }
        permissions = grantable
    }

    package func match(_ method: HTTPMethod, path: Range<Int>, in bytes: Span<UInt8>) -> Match {
        var allowed: [String] = []
        for route in routes where route.path.matches(path, in: bytes) {
            if route.methods.contains(method) { return .route(route) }
            allowed += route.methods.map(\.name)
        }
        guard !allowed.isEmpty else { return .noPath }
        if Route.Surface(ofPath: path, in: bytes) == .native { allowed.append("OPTIONS") }
        return .noMethod(allowed: allowed.joined(separator: ", "))
    }

    /// The largest body that a request may have, in bytes.
    package func bodyLimit(_ method: HTTPMethod, path: Range<Int>, in bytes: Span<UInt8>) -> Int {
        for route in bulkRoutes
        where route.path.matches(path, in: bytes) && route.methods.contains(method) {
            return route.bodyLimit
        }
        return GatewayLimits.bodyBytes
    }

    private static func distinct(_ names: [String]) -> [String] {
        var seen: Set<String> = []
        return names.filter { seen.insert($0).inserted }
    }
}

extension Route.Surface {
    /// The surface that a path belongs to, whether or not a route has it.
    package init(ofPath path: Range<Int>, in bytes: Span<UInt8>) {
        self = bytes.copy(path).starts(with: "/api/".utf8) ? .compatible : .native
    }
}
