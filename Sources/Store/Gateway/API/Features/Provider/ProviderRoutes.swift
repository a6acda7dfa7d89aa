import HTTPWire
import Ledger
import PeerWire
import Records

/// Routes of the settings of sign-in. No response has the client secret, and no error quotes it.
enum ProviderRoutes {
    static let all: [Route] = [login, show, set, delete]

    static let login: Route = .init(
        [.get, .head], "/v1/sso/login", summary: "Show how people can log in", permission: nil,
        access: .open, response: .json(ProviderResponse.loginSchema)
    ) { _, _, state, _ in
        .respond(ProviderResponse.login(state.directory?.provider))
    }

    static let show: Route = .init(
        [.get, .head], "/v1/sso", summary: "Show the settings of sign-in", permission: permission,
        query: [.query("check", .flag, "ask the provider, and report a problem")],
        response: .json(ProviderResponse.schema)
    ) { request, _, state, _ throws(Refusal) in
        try requireAdministrator(request)
        var faults: [ParameterFault] = []
        let checks = request.query.flag("check", &faults)
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        guard checks, let provider = state.directory?.provider else {
            return .respond(
                ProviderResponse.settings(state.directory?.provider, at: request.time.wall, state))
        }
        let work = ProviderWork(on: .native) { client throws(ProviderProblem) in
            try ProviderMetadata(issuer: provider.issuer, client)
        } then: { result, state, _, time throws(Refusal) in
            var problem: String?
            if case .failure(let failure) = result { problem = failure.advice }
            return .respond(
                ProviderResponse.settings(provider, at: time.wall, state, problem: problem))
        }
        return .askProvider(work)
    }

    static let set: Route = .init(
        [.put], "/v1/sso", summary: "Set up sign-in, or change the settings that are given",
        permission: permission, query: [stopAtLockout], body: .parameters,
        parameters: ProviderRequest.parameters,
        response: .json(.either([ProviderResponse.schema, AccessReportJSON.outcomeSchema])),
        extraStatuses: [409]
    ) { request, bytes, state, _ throws(Refusal) in
        try requireAdministrator(request)
        try request.readBody(bytes)
        let random = request.entropy().secret
        let now = request.time.wall
        let asked = try ProviderRequest(&request.parameters, bytes, at: now, state)
        guard let provider = try asked.provider(key: state.targetSite.key, random: random) else {
            // Without targets, the secret that is replaced is the only one under the old key.
            return .findTargetKey(
                isNew: state.directory?.targets.keyID == nil,
                otherwise: TargetResponse.noKey(request.id, state))
        }
        let change = DirectoryChange.setProvider(
            provider, replacing: state.directory?.providerVersion)
        let next = try plan(change, auditedAs: "sso/set", &request, bytes, state) {
            ProviderResponse.settings(provider, at: now, state, report: $0)
        }
        // Other settings can be changed while the provider is down.
        guard asked.hasNewSecret else { return next }
        return .askProvider(
            .check(issuer: provider.issuer) { [id = request.id] problem in
                guard let problem else { return next }
                return .respond(.problem(409, "provider-unusable", problem.advice, id))
            })
    }

    static let delete: Route = .init(
        [.delete], "/v1/sso", summary: "Remove the provider of sign-in, and end its sessions",
        permission: permission, query: [stopAtLockout], options: .destructive,
        response: .json(AccessReportJSON.outcomeSchema)
    ) { request, bytes, state, _ throws(Refusal) in
        try requireAdministrator(request)
        return try plan(.setProvider(nil), auditedAs: "sso/delete", &request, bytes, state) {
            .json(AccessReportJSON.outcome(isChanged: true, $0))
        }
    }

    private static let stopAtLockout: NativeParameter = .query(
        "stop_at_lockout", .flag, "change nothing if users would be locked out, and name them")
    private static let permission: Route.Permission = ("cluster", "settings")

    /// The command, or only its report if the request is to stop at a lockout.
    private static func plan(
        _ change: DirectoryChange, auditedAs action: String, _ request: inout Request,
        _ bytes: Span<UInt8>, _ state: GatewayState, response: (AccessReport?) -> Response
    ) throws(Refusal) -> RequestPlan {
        var faults: [ParameterFault] = []
        let stops = request.query.flag("stop_at_lockout", &faults)
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        let report = AccessReport(of: change, request, state)
        if stops, report?.locksOut == true {
            return .respond(.json(AccessReportJSON.outcome(isChanged: false, report)))
        }
        return .command(
            request.command(
                .directory(change), auditedAs: action, subject: "", bytes,
                then: .respond(response(report))))
    }

    /// The permission is not enough: whoever names the provider can give any role.
    static func requireAdministrator(_ request: Request) throws(Refusal) {
        guard !request.credential.authority.administersCluster else { return }
        throw Refusal(.permissionDenied, "Only an administrator of the cluster may do this.")
    }
}
