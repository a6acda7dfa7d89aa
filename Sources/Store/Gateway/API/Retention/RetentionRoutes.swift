import Diagnosis
import HTTPWire
import JSON
import PeerWire
import Records

/// Routes for compactions and for legal holds, which protect events from compaction and erasure.
enum RetentionRoutes {
    static let all: [Route] = [
        compact, listCompactions, stopCompaction, warnings, listHolds, addHold, removeHold,
    ]

    static let compact: Route = .init(
        [.post], "/v1/compactions", summary: "Start a compaction, or estimate what it would remove",
        permission: ("compactions", "create"), body: .parameters,
        parameters: [
            .optional(.policy, .slug), .optional(.dryRun, .flag), .optional(.from, .integer),
        ], options: .destructive,
        response: .json(.either([RetentionJSON.runSchema, RetentionJSON.estimateSchema]))
    ) { request, bytes, state, _ throws(Refusal) in
        try request.readBody(bytes)
        let asked = try CompactionRequest(&request.parameters, bytes, state)
        if asked.isDryRun {
            return ListedReaders.preview(asked.order, from: asked.from, request, state)
        }
        return .command(
            request.command(
                .compact(asked.order), auditedAs: CompactionOrder.startAction, subject: "",
                details: JSONObject(["policy": asked.policy]), bytes))
    }

    static let listCompactions: Route = .init(
        [.get, .head], "/v1/compactions", summary: "List the compactions, the newest first",
        permission: ("compactions", "index"),
        query: [
            .query(
                "limit", .number(CompactionList.runLimit), "the most runs to return; 100 by default"
            ),
            .sequence("before", "the `next` of the previous page"),
        ], response: .json(.of(CompactionListView.self))
    ) { request, _, _, _ throws(Refusal) in .readLog(try CompactionList(request)) }

    static let stopCompaction: Route = .init(
        [.post], "/v1/compactions/stop", summary: "Stop the compaction that is under way",
        permission: ("compactions", "create"), response: .json(.of(CompactionView.Run.self))
    ) { request, bytes, state, _ throws(Refusal) in
        // The leader sends its status before its reply.
        let result = RequestPlan.withStatus(showsAddresses: false) {
            .json(($0.compaction?.run ?? CompactionView.Run()).jsonBytes)
        }
        return .command(
            request.command(
                .stopCompaction, auditedAs: "compactions/stop", subject: "", bytes, then: result))
    }

    static let warnings: Route = .init(
        [.get, .head], "/v1/compactions/warnings", summary: "List what to know before a compaction",
        permission: nil,
        query: [
            .query("policy", .text, "the policy of the planned compaction; latest by default"),
            .sequence(
                "rewritten_bytes", "the preview's bytes_after of the segments that lose revisions"),
            .sequence("freed_bytes", "the bytes by which the data would shrink"),
            .query("counted", .flag, "changes nothing: only a preview names readers"),
        ],
        response: .json(CompactionWarnings.schema)
    ) { request, _, state, _ throws(Refusal) in
        let warnings = try CompactionWarnings(request, state)
        return .withStatus(showsAddresses: false) { warnings.response($0) }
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
