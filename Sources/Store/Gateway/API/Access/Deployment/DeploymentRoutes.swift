import JSON
import Ledger
import Records

/// Withdrawing services and routes, and deploying them again.
enum DeploymentRoutes {
    static let all: [Route] = [
        indexServices, deployService, withdrawService, indexRoutes, deployRoute, withdrawRoute,
    ]

    static let indexServices: Route = services.index(summary: "List services")
    static let deployService: Route = services.deployment(
        true, summary: "Deploy a withdrawn service")
    static let withdrawService: Route = services.deployment(
        false, summary: "Withdraw a service until it is deployed again")

    static let indexRoutes: Route = routes.index(summary: "List routes")
    static let deployRoute: Route = routes.deployment(true, summary: "Deploy a withdrawn route")
    static let withdrawRoute: Route = routes.deployment(
        false, summary: "Withdraw a route until it is deployed again")

    private static let services: Deployable = .init(
        resource: "services", parameter: .required(.service, .slug), names: { $0.services },
        isWithdrawn: { name, directory in directory.withdrawnServices.contains(name) },
        change: { name, isDeployed in .deployService(name, isDeployed) })

    private static let routes: Deployable = .init(
        resource: "routes", parameter: .required(.route, .name), names: { $0.names },
        isWithdrawn: { name, directory in directory.withdrawnRoutes.contains(name) },
        change: { name, isDeployed in .deployRoute(name, isDeployed) })
}

/// A kind of thing that can be withdrawn: services or routes.
private struct Deployable: Sendable {
    private typealias Row = (name: String, isDeployed: Bool)

    let resource: String
    /// Names one of them, in requests and in rows.
    let parameter: RouteParameter
    let names: @Sendable (Router) -> [String]
    let isWithdrawn: @Sendable (String, Directory) -> Bool
    let change: @Sendable (String, Bool) -> DirectoryChange

    func index(summary: String) -> Route {
        let member: String = parameter.name.text
        let schema: Schema = .object([.required(member, .text()), .required("deployed", .flag)])
        return DirectoryIndex<Row>(
            attributes: [.init(member) { $0.name }, .init("deployed") { "\($0.isDeployed)" }],
            rows: { _, state in
                let directory: Directory = state.directory ?? Directory()
                return names(state.router).map { ($0, !isWithdrawn($0, directory)) }
            },
            json: { row, _ in [member: row.name, "deployed": row.isDeployed] }
        ).route(resource, summary: summary, row: schema)
    }

    /// The route `deploy`, or `withdraw`.
    func deployment(_ isDeployed: Bool, summary: String) -> Route {
        Route(
            compatible: resource, isDeployed ? "deploy" : "withdraw", summary: summary,
            parameters: [parameter], options: isDeployed ? [] : .destructive,
            data: CommandResponse.changedSchema
        ) { request, bytes, state, _ throws(Refusal) in
            let name: String = request.parameters.text(parameter.name) ?? ""
            let known: [String] = names(state.router)
            if !name.isEmpty, !known.contains(name) {
                request.parameters.fault(parameter.name, .unknownID, known.joined(separator: ", "))
            }
            request.parameters.readViews()
            try request.parameters.validate()
            return .command(
                DirectoryPlan.command(
                    .directory(change(name, isDeployed)), subject: name, &request, bytes, state))
        }
    }
}
