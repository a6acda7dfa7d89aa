import HTTPWire
import Records

/// Erasure of events, and of the administrative records that quote a text.
enum ErasureRoutes {
    static let all: [Route] = [
        compatibleErase, erase, eraseBatch, eraseRecords, preview, planQuery, listMatches,
    ]

    static let compatibleErase: Route = .init(
        compatible: "audit_events_fmp", "erase", summary: "Erase an event with all its revisions",
        parameters: EventAndReason.parameters, options: .destructive,
        data: RetentionJSON.erasedSchema
    ) { request, bytes, _, _ throws(Refusal) in
        try planErasure(&request, bytes)
    }

    static let erase: Route = .init(
        [.post], "/v1/erasures", summary: "Erase an event with all its revisions",
        permission: ("audit_events_fmp", "erase"), body: .parameters,
        parameters: EventAndReason.parameters, options: .destructive,
        response: .json(RetentionJSON.erasedSchema)
    ) { request, bytes, _, _ throws(Refusal) in
        try request.readBody(bytes)
        return try planErasure(&request, bytes)
    }

    static let eraseBatch: Route = .init(
        [.post], "/v1/erasures/batch", summary: "Erase up to 1,000 events with all their revisions",
        permission: ("audit_events_fmp", "erase"), body: .parameters,
        parameters: BatchErasure.parameters, options: .destructive,
        response: .json(BatchErasure.schema)
    ) { request, bytes, state, _ throws(Refusal) in
        try request.readBody(bytes)
        return try BatchErasure.plan(&request, bytes, state)
    }

    static let eraseRecords: Route = .init(
        [.post], "/v1/erasures/records",
        summary: "Erase the records of exports, reads and subscriptions that quote a text",
        permission: ("audit_events_fmp", "erase"), body: .parameters,
        parameters: [
            .optional(.searchTerm, .searchTerm), .optional(.query, .query),
            .optional(.reason, .text(EventAndReason.reasonBytes)), .optional(.dryRun, .flag),
            .optional(.from, .integer),
        ], options: .destructive, response: .json(QuotePage.schema)
    ) { request, bytes, state, _ throws(Refusal) in
        try request.readBody(bytes)
        return .readLog(try QuoteSearch(&request, bytes, state))
    }

    /// This route and the next two only read, but their handlers also require the permission to erase.
    static let preview: Route = .init(
        [.post], "/v1/erasures/preview",
        summary: "List the events that the query of an erasure selects",
        permission: ("events", "replay"), body: .parameters,
        parameters: [.required(.query, .query)], options: .unrecorded,
        response: .media("application/x-ndjson")
    ) { request, bytes, state, _ throws(Refusal) in
        try ErasureQuery.authorize(request)
        try request.readBody(bytes)
        return .readLog(try ErasureQuery.preview(&request, state))
    }

    static let planQuery: Route = .init(
        [.post], "/v1/erasures/plan", summary: "Split the query of an erasure into parts to list",
        permission: ("events", "replay"), body: .parameters,
        parameters: [.required(.query, .query)], options: .unrecorded,
        response: .json(ErasureQuery.planSchema)
    ) { request, bytes, state, _ throws(Refusal) in
        try ErasureQuery.authorize(request)
        try request.readBody(bytes)
        return .respond(try ErasureQuery.plan(&request, state))
    }

    static let listMatches: Route = .init(
        [.get], "/v1/erasures/matches",
        summary: "List the events that match a part of an erasure's query",
        permission: ("events", "replay"), query: ErasureQuery.listingParameters,
        options: .streaming, response: .media("application/x-ndjson")
    ) { request, _, state, _ throws(Refusal) in
        .readLog(try ErasureQuery.listing(request, state))
    }

    private static func planErasure(
        _ request: inout Request, _ bytes: Span<UInt8>
    ) throws(Refusal) -> RequestPlan {
        let event = try EventAndReason(&request.parameters)
        return .command(
            request.command(
                .erase(uniqueID: event.uniqueID, reason: event.reason),
                auditedAs: "audit_events_fmp/erase", subject: "", details: event.details, bytes))
    }
}
