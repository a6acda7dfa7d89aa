import HTTPWire
import JSON
import PeerWire
import Records

/// The two requests that `daybook backup --follow` repeats.
enum CopyRoutes {
    static let all: [Route] = [entries, report]

    static let entries: Route = .init(
        [.get], "/v1/cluster/entries",
        summary: "Read the committed entries after an index, for a copy that follows the log",
        permission: ("cluster", "backup"),
        query: [.sequence("after", "the index of the last entry that the copy has; 0 by default")],
        response: .media("application/octet-stream"), extraStatuses: [410]
    ) { request, _, state, _ throws(Refusal) in
        var faults: [ParameterFault] = []
        let after = request.query.sequence("after", &faults) ?? .zero
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        guard state.logRules.recordsCopies else {
            throw Refusal(
                unfinishedUpgrade: "Following the log needs `daybook upgrade finish` first.")
        }
        return .fetch(.entries(after: LogIndex(after.value)), nil)
    }

    static let report: Route = .init(
        [.post], "/v1/cluster/copies",
        summary: "Become or stay the writer of a copy that follows the log, and report its end",
        permission: ("cluster", "backup"), body: .parameters,
        parameters: [
            .required(.destination, BackupRoutes.text), .required(.writer, .slug),
            .required(.host, .name), .optional(.until, .integer),
            .optional(.reason, BackupRoutes.text), .optional(.release, .flag),
        ], options: .unrecorded,
        response: .json(
            .object([
                .required("destination", .text()), .required("granted", .flag),
                .optional("writer", .text()), .required("term_seconds", .integer()),
            ]))
    ) { request, bytes, _, _ throws(Refusal) in
        try request.readBody(bytes)
        let report = try readReport(&request.parameters, bytes)
        return .cluster(.copy(report), author: request.credential.id)
    }

    static func response(_ grant: CopyGrant) -> Response {
        .json([
            "destination": grant.destination, "granted": grant.isGranted, "writer": grant.writer,
            "term_seconds": LeaseTerm.copyNanoseconds / 1_000_000_000,
        ])
    }

    static func response(entries fetched: Fetched, requestID: String) -> Response {
        if fetched.outcome == .absent {
            let detail = "A compaction has rewritten these entries. Make a backup, and follow that."
            return .problem(410, "entries-rewritten", detail, requestID)
        }
        guard fetched.outcome == .found, let found = FetchedEntries(fetched.bytes) else {
            return .problem(409, "damaged-piece", "The node cannot read these entries.", requestID)
        }
        return Response(
            status: 200, contentType: "application/octet-stream", body: found.entries,
            headers: [
                ("Daybook-Last-Index", "\(found.lastIndex.value)"),
                ("Daybook-Next-Sequence", "\(found.nextSequence.value)"),
            ])
    }

    private static func readReport(
        _ reader: inout ParameterReader, _ bytes: Span<UInt8>
    ) throws(Refusal) -> CopyReport {
        let (place, directory) = BackupRoutes.readDestination(&reader)
        let text = reader.text(.writer)
        let writer = text.flatMap { Identifier($0) }
        if text != nil, writer == nil { reader.fault(.writer, .wrongType, "32 hexadecimal digits") }
        var report = CopyReport(
            destination: "\(place):\(directory)", writer: writer ?? Identifier(high: 0, low: 0),
            host: reader.text(.host) ?? "")
        report.until = reader.number(.until, in: 0...(1 << 53), bytes).map { Sequence(UInt64($0)) }
        report.failure = reader.text(.reason)
        report.releases = reader.flag(.release) ?? false
        try reader.validateInDeclaredOrder()
        return report
    }
}
