import Bytes
import HTTPWire
import PeerWire
import Records

/// Recording events, and reading one by its unique_id.
package enum EventRoutes {
    static let all: [Route] = [create, read, history, bulk, dryRun, nativeRead]

    package static let create: Route = .init(
        compatible: "audit_events_fmp", "create",
        summary: "Record an event, or a new revision of one",
        parameters: [
            .required(.uniqueID, .name), .required(.scriptName, .text(1_024)),
            .required(.hostName, .text(255)), .required(.fileName, .text(1_024)),
            .required(.startTime, .time), .optional(.stopTime, .time), .optional(.notes, .values),
            .optional(.updatedIn, .text(255)), .optional(.expectedRevision, .integer),
        ], options: [.unrecorded, .recordsEvents, .lenient], data: EventJSON.receipt
    ) { request, bytes, state, features throws(Refusal) in
        .append(try features.events.plan(&request, bytes, &features.warnings, state))
    }

    /// Any text may be asked for, also one that could not be posted.
    private static let uniqueID: RouteParameter = .required(.uniqueID, .text(1_048_576))

    static let read: Route = .init(
        compatible: "audit_events_fmp", "read",
        summary: "Read the current revision of an event, or another one",
        parameters: [uniqueID, .optional(.revision, .integer)], data: EventJSON.schema
    ) { request, bytes, state, _ throws(Refusal) in
        .read(try ReadPlan.compatible(&request, bytes, history: false, state))
    }

    static let history: Route = .init(
        compatible: "audit_events_fmp", "history", summary: "Read all revisions of an event",
        parameters: [uniqueID],
        data: .named(
            "History",
            .object([
                .required("results", .array(EventJSON.schema)),
                .optional("may_lack", MissingEvents.schema),
            ]))
    ) { request, bytes, state, _ throws(Refusal) in
        .read(try ReadPlan.compatible(&request, bytes, history: true, state))
    }

    static let bulk: Route = .init(
        [.post], "/v1/events", summary: "Record many events, with one response line for each",
        permission: ("audit_events_fmp", "create"), query: BulkOptions.parameters,
        body: .events, options: [.recordsEvents, .lenient],
        response: .media("application/x-ndjson")
    ) { request, _, state, _ throws(Refusal) in
        .bulk(request.credential, try BulkOptions(request, state))
    }

    /// It has its own path, so that a gateway that does not know dry runs records nothing.
    static let dryRun: Route = .init(
        [.post], "/v1/events/dry-run", summary: "Validate many events without recording them",
        permission: ("audit_events_fmp", "create"), query: BulkOptions.parameters,
        body: .events, response: .media("application/x-ndjson")
    ) { request, _, state, _ throws(Refusal) in
        .dryRun(request.credential, try BulkOptions(request, state))
    }

    static let nativeRead: Route = .init(
        [.get, .head], "/v1/events/{unique_id}",
        summary: "Read an event, or with `history` all its revisions",
        permission: ("audit_events_fmp", "read"),
        query: [
            .uniqueID,
            .query(
                "revision", .number(UInt64(UInt32.max)), "this revision instead of the current one"),
            .query("history", .flag, "all revisions, one per line"), .after, .stale,
        ], options: .staleWithoutLeader,
        response: .json(EventJSON.schema) + .media("application/x-ndjson")
    ) { request, bytes, state, _ throws(Refusal) in
        .read(try ReadPlan.native(request, bytes, state))
    }
}
