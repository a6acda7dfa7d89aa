import Crypto
import Delivery
import HTTPWire
import Ledger
import Records

/// Routes of targets. No response has a secret, and no error quotes one.
enum TargetRoutes {
    static let all: [Route] = [index, create, update, delete, test]

    static let index: Route = .init(
        [.get, .head], "/v1/targets",
        summary: "List the targets (notification channels), and whether this gateway sends mail",
        permission: ("monitors", "index"), response: .json(TargetList.schema)
    ) { request, _, _, _ throws(Refusal) in
        .targets(reader: request.credential.authority)
    }

    static let create: Route = .init(
        [.post], "/v1/targets", summary: "Store a target with its encrypted secret",
        permission: ("targets", "create"), body: .parameters,
        parameters: [.required(.name, .slug), .required(.kind, .slug), secret],
        response: .json(TargetResponse.storedSchema), extraStatuses: [409]
    ) { request, bytes, state, _ throws(Refusal) in
        try request.readBody(bytes)
        let name = SubscriptionCreation.name(&request.parameters)
        let kind = readKind(&request.parameters)
        let text = readSecret(&request.parameters, kind: kind)
        try request.parameters.validateInDeclaredOrder()
        // Monitors, rules and the heartbeat can name a target before it exists.
        try request.reach(state).require(.target(uses: TargetList.uses(state)[name] ?? []))
        guard !state.targetSite.hasFile(name) else {
            return .respond(TargetResponse.isFile(request.id))
        }
        return store(text, name, kind ?? .json, isNewKey: false, &request, bytes, state) {
            .create($0)
        }
    }

    static let update: Route = .init(
        [.put], "/v1/targets/{name}", summary: "Replace the secret of a stored target",
        permission: ("targets", "update"), query: [name], body: .parameters,
        parameters: [secret, .optional(.newKey, .flag)],
        response: .json(TargetResponse.storedSchema), extraStatuses: [409]
    ) { request, bytes, state, _ throws(Refusal) in
        let name = String(decoding: try request.pathParameter(bytes), as: UTF8.self)
        guard !state.targetSite.hasFile(name), let row = state.directory?.targets.row(named: name)
        else {
            return .respond(TargetResponse.notStored(name, request.id, state))
        }
        try request.readBody(bytes)
        let text = readSecret(&request.parameters, kind: row.kind)
        let isNewKey = request.parameters.flag(.newKey) ?? false
        try request.parameters.validateInDeclaredOrder()
        // The gateway would make the key before the leader could refuse.
        if isNewKey { try request.reach(state).require(.clusterWide) }
        return store(text, name, row.kind, isNewKey: isNewKey, &request, bytes, state) {
            .update($0, isNewKey: isNewKey)
        }
    }

    static let delete: Route = .init(
        [.delete], "/v1/targets/{name}", summary: "Delete a stored target that nothing uses",
        permission: ("targets", "delete"), query: [name], options: .destructive,
        response: .json(SubscriptionResponse.deletedSchema), extraStatuses: [409]
    ) { request, bytes, state, _ throws(Refusal) in
        let name = String(decoding: try request.pathParameter(bytes), as: UTF8.self)
        guard ChatTarget.isName(name) else {
            return .respond(TargetResponse.notStored(name, request.id, state))
        }
        if name == state.targetSite.heartbeat, !state.targetSite.hasFile(name) {
            return .respond(TargetResponse.inUse(name, request.id, state))
        }
        let resolves = state.directory?.mail.owed.count {
            $0.order.target?.name == name && $0.order.resolves
        }
        if let resolves, resolves > 0, state.directory?.targets.row(named: name) != nil {
            return .respond(TargetResponse.hasResolves(resolves, request.id))
        }
        // The leader tells a repeated request from one for an unknown name.
        return plan(.delete(name: name), responding: SubscriptionResponse.deleted, &request, bytes)
    }

    static let test: Route = .init(
        [.post], "/v1/targets/{name}/test",
        summary: "Send a test message to a target, and wait for its receiver",
        permission: ("targets", "test"), query: [name], body: .parameters,
        parameters: [.optional(.kind, .slug)],
        response: .json(TargetResponse.testSchema), extraStatuses: [409]
    ) { request, bytes, state, _ throws(Refusal) in
        let name = String(decoding: try request.pathParameter(bytes), as: UTF8.self)
        let storedKind = state.targetSite.storedKind(of: name, state.directory)
        guard ChatTarget.isName(name), storedKind != nil || state.targetSite.hasFile(name) else {
            return .respond(TargetResponse.notFound(request.id))
        }
        guard name != state.targetSite.heartbeat else {
            return .respond(TargetResponse.isHeartbeat(request.id))
        }
        do throws(Refusal) {
            if !request.body.isEmpty { try request.readBody(bytes) }
        } catch {
            guard error.status == .noParamsDecoded else { throw error }
        }
        let givenKind = readKind(&request.parameters)
        let kind = storedKind ?? givenKind
        try request.parameters.validate()
        guard let target = kind.flatMap({ ChatTarget("\($0.slug):\(name)") }) else {
            throw Refusal.judging([ParameterFault("kind", .missing, "it is required for a file")])
        }
        // The id is random, because a repeated request sends another message.
        return .command(
            ReadAudit.command(
                "targets/test", subject: name, uniqueID: [], details: Array("{}".utf8),
                by: request.credential, id: request.entropy().request, then: .tryTarget(target)))
    }

    // MARK: What the routes share

    private static let name: NativeParameter = .path(
        "name", of: .target, "the target, without its kind")
    private static let secret: RouteParameter = .required(.secret, .text(EncryptedSecret.textBytes))

    private static func readKind(_ parameters: inout ParameterReader) -> Sink.Kind? {
        guard let slug = parameters.text(.kind) else { return nil }
        let kind = Sink.Kind.allCases.first { $0.slug == slug && $0.hasSecretURL }
        if kind == nil { parameters.fault(.kind, .unrecognized, ChatTarget.kindList) }
        return kind
    }

    private static func readSecret(_ parameters: inout ParameterReader, kind: Sink.Kind?) -> String
    {
        guard let text = parameters.text(.secret), let kind else { return "" }
        do throws(SinkSecret.Defect) {
            _ = try SinkSecret(text, of: kind)
        } catch {
            parameters.fault(.secret, .notAllowed, error.description)
        }
        return text
    }

    private static func store(
        _ text: String, _ name: String, _ kind: Sink.Kind, isNewKey: Bool, _ request: inout Request,
        _ bytes: Span<UInt8>, _ state: GatewayState, as change: (TargetRow) -> TargetChange
    ) -> RequestPlan {
        guard let key = state.targetSite.key else {
            return .findTargetKey(
                isNew: isNewKey, otherwise: TargetResponse.noKey(request.id, state))
        }
        let row = TargetRow(
            name: name, kind: kind, text: text, key: key, random: request.entropy().secret)
        return plan(change(row), responding: TargetResponse.stored(row), &request, bytes)
    }

    private static func plan(
        _ change: TargetChange, responding response: Response, _ request: inout Request,
        _ bytes: Span<UInt8>
    ) -> RequestPlan {
        .command(
            request.command(
                .directory(.target(change)), auditedAs: "targets/\(change.permission.action)",
                subject: change.name, bytes, then: .respond(response)))
    }
}
