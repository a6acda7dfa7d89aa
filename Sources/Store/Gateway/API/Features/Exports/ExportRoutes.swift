import ExportFormat
import HTTPWire
import PeerWire
import Records

/// Files of events for spreadsheets, other programs and auditors.
enum ExportRoutes {
    static let all: [Route] = [export, recordingPeriod]

    static let recordingPeriod: Route = .init(
        [.get, .head], "/v1/recording-period",
        summary: "Find the period of recording that has all events which started in a period",
        permission: ("events", "replay"), query: RecordingPeriod.parameters,
        response: .json(RecordingPeriod.schema)
    ) { request, _, state, _ throws(Refusal) in
        let access = try EventAccess(request.credential, to: .replay(.auditEvents), state)
        return .readLog(
            SearchRun(try RecordingPeriod(request, state), access, now: request.time.now))
    }

    /// Without HEAD, because each export is recorded. NDJSON is listed first, so that generated clients
    /// take every format as it comes.
    static let export: Route = .init(
        [.get], "/v1/export", summary: "Export events to a file; the export is recorded in the log",
        permission: ("events", "export"), query: EventSelection.parameters + parameters,
        options: .streaming,
        response: .media("application/x-ndjson") + .media("text/csv") + .json(EventExport.schema)
            + .media("application/vnd.apache.parquet") + .media("application/x-tar")
    ) { request, bytes, state, _ throws(Refusal) in
        let export = try ExportRequest(request, state)
        let query: RequestedQuery? = export.replay.form.query
        let queryTime: Timestamp? = query?.isRelative == true ? query?.time : nil
        let details: [UInt8] = request.query.json(without: ["unique_id"], queryTime: queryTime)
        // An end that means the present is none, while the log's time is ahead.
        let hasLostEnd: Bool =
            export.replay.slice.filter.recordedUntil == nil
            && request.query.text("recorded_until") != nil
        let misdated: String = MisdatedPeriods.text(export.clockErrors)
        let stated: [UInt8] = request.query.json(
            without: ["unique_id"] + (hasLostEnd ? ["recorded_until"] : []), queryTime: queryTime,
            adding: misdated.isEmpty ? nil : (MisdatedPeriods.name, misdated))
        let origin = ProofArchive.Origin(
            version: state.settings.version, madeAt: request.time.wall,
            madeBy: "\(request.credential.id)", request: stated)
        let mayWait: Bool = PreferredWait.seconds(request.head, bytes) ?? 0 > 0
        let plan: RequestPlan =
            export.isTar
            ? .readLog(PeriodPlan(export.replay, origin, mayWait: mayWait))
            : export.replay.plan(asOf: export.asOf)
        let id: Identifier = request.entropy().request
        return .command(
            ReadAudit.command(
                "events/export", uniqueID: export.replay.slice.filter.uniqueID ?? [],
                details: details, by: request.credential, id: id, then: plan))
    }

    private static let parameters: [NativeParameter] = [
        .query("format", .words(ExportRequest.formats), "the file format; csv by default"),
        AsOfParameter.native,
        .query(
            "revisions", .words(ExportRun.Revisions.allCases.map(\.rawValue)),
            "each one that matches (default), the newest, or all of events whose newest matches"),
        .sequence(
            "count_from", "count removed revisions from this earlier sequence, to resume an export"),
        .query(
            "complete", .flag,
            "with format=tar: everything of a period, and the proof that nothing is missing"),
        .query(
            "columns", .words(["outcome", "outcome,reason"]),
            "with format=csv: add these columns at the end"),
        .query(
            "closing_row", .flag, "false: csv or ndjson without the last row, which has the totals"),
        .query("omit_names", .flag, "leave out written_by_name, which no proof covers"),
    ]
}
