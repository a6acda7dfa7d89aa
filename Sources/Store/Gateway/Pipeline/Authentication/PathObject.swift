import Ledger
import Records

/// The kind of thing that a path's parameter names. Every such parameter declares one, so that the
/// reach is checked before the route's handler runs.
enum PathObject: Sendable {
    case subscription, sink, monitor, target
    /// An event or a hold. Only nodes know its owner, so they check the reach.
    case keptByNodes
    /// Nothing that has an owner.
    case unowned

    /// Refuses a request whose path names an object beyond its reach. Handlers report unknown names.
    static func requireReach(
        _ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) {
        guard let kind = request.route.pathObject else { return }
        if kind == .subscription { try SubscriptionRoutes.actForNamedApplication(&request, state) }
        guard let name = try? request.pathParameter(bytes),
            let object = kind.find(String(decoding: name, as: UTF8.self), request, state)
        else { return }
        try request.reach(state).require(object)
    }

    private func find(_ name: String, _ request: Request, _ state: GatewayState) -> StoredObject? {
        switch self {
        case .subscription:
            state.directory?.subscription(name, of: request.credential.application)
                .map { .subscription($0) }
        case .sink: state.directory?.sink(name).map { .subscription($0) }
        case .monitor:
            state.directory?.monitors.monitor(named: name).map { .monitor($0.definition.rule) }
        case .target: .target(uses: TargetList.uses(state)[name] ?? [])
        case .keptByNodes, .unowned: nil
        }
    }
}
