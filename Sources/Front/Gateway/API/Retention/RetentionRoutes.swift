import HTTPWire
import PeerWire
import Records

/// Routes for compactions and for legal holds, which protect events from compaction and erasure.
enum RetentionRoutes {
    static let all: [Route] = [compact, warnings, listHolds, addHold, removeHold]

    static let compact: Route = .init(
        [.post], "/v1/compactions", summary: "Start a compaction, or estimate what it would remove",
        permission: ("compactions", "create"), body: .parameters,
        parameters: [
            .optional(.policy, .slug), .optional(.dryRun, .flag), .optional(.from, .integer),
        ], options: .destructive,
        response: .json(.either([RetentionJSON.runSchema, RetentionJSON.estimateSchema]))
    ) { request, bytes, state, _ throws(Refusal) in
        try request.readBody(bytes)
        let asked = try CompactionRequest(
            &request.parameters, bytes, rules: state.logRules)
        if asked.isDryRun {
            return .cluster(.estimate(asked.order, from: asked.from), author: request.credential.id)
        }
        return .command(
            request.command(
                .compact(asked.order), auditedAs: "compactions/create", subject: "",
                details: AuditRecord.details(["policy": asked.policy]), bytes))
    }

    static let warnings: Route = .init(
        [.get, .head], "/v1/compactions/warnings", summary: "List what to know before a compaction",
        permission: nil,
        query: [
            .query("policy", .text, "the compaction's; latest by default"),
            .sequence(
                "rewritten_bytes", "the preview's bytes_after of the segments that lose revisions"),
            .sequence("freed_bytes", "the bytes by which the data would shrink"),
        ],
        response: .json(CompactionWarnings.schema)
    ) { request, _, state, _ throws(Refusal) in
        .readLog(try CompactionWarnings(request, state))
    }

    static let listHolds: Route = .init(
        [.get, .head], "/v1/holds", summary: "List the legal holds", permission: ("holds", "index"),
        query: [.query("after", .text, "list the holds after this unique_id")],
        response: .json(RetentionJSON.holdsSchema)
    ) { request, _, _, _ in
        .cluster(.holds(after: request.query.text("after") ?? []), author: request.credential.id)
    }

    static let addHold: Route = .init(
        [.post], "/v1/holds", summary: "Put an event under a legal hold",
        permission: ("holds", "create"), body: .parameters, parameters: EventAndReason.parameters,
        response: .json(RetentionJSON.heldSchema(true))
    ) { request, bytes, _, _ throws(Refusal) in
        try request.readBody(bytes)
        let event = try EventAndReason(&request.parameters)
        return .command(
            request.command(
                .addHold(NamedID(uniqueID: event.uniqueID), reason: event.reason),
                auditedAs: "holds/create", subject: "", details: event.details, bytes))
    }

    static let removeHold: Route = .init(
        [.delete], "/v1/holds/{unique_id}", summary: "Remove a legal hold",
        permission: ("holds", "delete"), query: [.uniqueID], options: .destructive,
        response: .json(RetentionJSON.heldSchema(false))
    ) { request, bytes, _, _ throws(Refusal) in
        let uniqueID: [UInt8] = try request.pathParameter(bytes)
        guard uniqueID.count <= Limits.shortStringBytes else {
            throw Refusal.judging([
                ParameterFault("unique_id", .tooLong, "\(Limits.shortStringBytes) bytes at most")
            ])
        }
        return .command(
            request.command(
                .removeHold(NamedID(uniqueID: uniqueID)), auditedAs: "holds/delete", subject: "",
                bytes))
    }
}
