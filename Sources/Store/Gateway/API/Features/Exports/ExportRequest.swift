import ExportFormat
import HTTPWire
import Monitoring
import PeerWire
import Queries
import Records
import Times

/// A validated and authorized `GET /v1/export`.
struct ExportRequest {
    static let formats: [String] = EventExport.Format.allCases.map(\.rawValue) + ["tar"]

    /// Whether the file is a tar, which proves its period.
    let isTar: Bool
    /// The range to read and its output format. For a tar, `PeriodPlan` adjusts the range first.
    let replay: ReplayPlan
    let asOf: PastMoment?
    /// They limit the time that a tar covers.
    let clockErrors: [ClockError]

    /// A missing permission is reported before invalid parameters.
    init(_ request: Request, _ state: GatewayState) throws(Refusal) {
        let query: NativeQuery = request.query
        var faults: [ParameterFault] = []
        let from: Sequence = query.sequence("from", &faults) ?? .zero
        let until: Sequence? = query.sequence("until", &faults)
        let times: TimeReading = request.times(state)
        var filter: EventFilter = Self.filter(query, times, &faults)
        let file = FileOptions(query, resources: filter.resources, &faults)
        if file.isTar { faults += Self.faults(ofFutureIn: filter, now: request.time.wall) }
        let requested: RequestedQuery? = Self.requireQuery(
            of: request, file, times, in: &filter, &faults)
        let moment = AsOfParameter.moment(
            query.word("as_of"), now: request.time.wall, times, &faults)
        let isComplete: Bool = query.flag("complete", &faults)
        let omitsNames: Bool = query.flag("omit_names", &faults)
        let hasClosingRow = Self.hasClosingRow(request, file, &faults)
        if isComplete {
            faults += Self.faults(ofComplete: query, isTar: file.isTar)
            filter.resources = .all
        }
        let access = try EventAccess(
            request.credential, to: isComplete ? .completeExport : .export(filter.resources), state)
        try access.limit(&filter)
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        let recording = RecordingTimes(state, now: request.time.wall)
        try recording.resolve(&filter)
        asOf = try recording.resolve(moment)
        clockErrors = recording.errors

        let slice = SliceRequest(
            from: from, until: until,
            form: isComplete ? .signedEvidence : file.isTar ? .evidence : .rows,
            byteLimit: GatewayLimits.pageBytes, filter: filter)
        var export: EventExport = file.export(of: filter.resources, hasClosingRow: hasClosingRow)
        export.countsErasures = filter.reach.acceptsErased
        export.query = requested
        var form = StreamForm(export)
        form.query = requested
        form.omitsNames = omitsNames || isComplete
        var replay = ReplayPlan(
            access: access, slice: slice, newest: nil, form: form, follow: false, stale: false,
            after: nil)
        if !file.isTar {
            replay.export = ExportRun(
                from: from, until: until, filter: filter, revisions: file.revisions,
                includesRemoved: file.includesRemoved, countFrom: file.countFrom,
                isParquet: file.format == .parquet)
        }
        isTar = file.isTar
        self.replay = replay
    }

    /// Without the closing row, only the missing last chunk shows that a response was cut off.
    private static func hasClosingRow(
        _ request: Request, _ file: FileOptions, _ faults: inout [ParameterFault]
    ) -> Bool {
        if request.query.word("closing_row") == "false" {
            if file.isTar || file.format == .json || file.format == .parquet {
                faults.append(ParameterFault("closing_row", .notAllowed, "only with csv or ndjson"))
            } else if request.head.minorVersion == 0 {
                let detail = "needs HTTP/1.1, also from a proxy, to show a cut-off response"
                faults.append(ParameterFault("closing_row", .notAllowed, detail))
            }
            return false
        }
        _ = request.query.flag("closing_row", &faults)
        return true
    }

    private static func filter(
        _ query: NativeQuery, _ times: TimeReading, _ faults: inout [ParameterFault]
    ) -> EventFilter {
        var filter: EventFilter = EventSelection.filter(query, times, &faults)
        filter.resources = EventSelection.resources(query, &faults)
        if filter.uniqueID?.count ?? 0 > Limits.shortStringBytes {
            let detail: String = "\(Limits.shortStringBytes) bytes of UTF-8 at most"
            faults.append(ParameterFault("unique_id", .tooLong, detail))
        }
        return filter
    }

    /// Only `recorded_since` and `recorded_until` set the period that a tar proves, and the moment at
    /// which revisions are the newest. `recorded:` in a query is a condition like any other.
    private static func requireQuery(
        of request: Request, _ file: FileOptions, _ times: TimeReading,
        in filter: inout EventFilter, _ faults: inout [ParameterFault]
    ) -> RequestedQuery? {
        let (since, until): (Timestamp?, Timestamp?) = (filter.recordedSince, filter.recordedUntil)
        let query: RequestedQuery? = EventSelection.requireQuery(
            of: request, times, in: &filter, &faults)
        if file.isTar { filter.recordedSince = since }
        if file.isTar || file.revisions != .all { filter.recordedUntil = until }
        return query
    }

    private static func faults(ofFutureIn filter: EventFilter, now: Timestamp) -> [ParameterFault] {
        let bounds: [(name: String, time: Timestamp?)] = [
            ("recorded_until", filter.recordedUntil), ("recorded_since", filter.recordedSince),
        ]
        return bounds.filter { $0.time ?? now > now }.map {
            ParameterFault($0.name, .notAllowed, "nothing proves a time to come")
        }
    }

    /// A complete export takes a period and nothing else that selects events.
    private static func faults(ofComplete query: NativeQuery, isTar: Bool) -> [ParameterFault] {
        var names: [StaticString] = EventCondition.all.map(\.name).filter {
            !"\($0)".hasPrefix("recorded_")
        }
        names += ["q", "search.term", "search.attributes", "written_by"]
        if query.word("resource") != "all" { names.append("resource") }
        let faults: [ParameterFault] = names.filter { query.text($0) != nil }.map {
            ParameterFault("\($0)", .notAllowed, "a complete export has all events of its period")
        }
        return isTar
            ? faults : faults + [ParameterFault("complete", .notAllowed, "only with format=tar")]
    }
}

/// The parameters that shape the file. An invalid one has its default, and adds an error.
private struct FileOptions {
    let isTar: Bool
    /// The format of the file, or of the tables in a tar.
    let format: EventExport.Format
    let revisions: ExportRun.Revisions
    let includesRemoved: Bool
    let includesOutcome: Bool
    let includesReason: Bool
    let countFrom: Sequence?

    init(_ query: NativeQuery, resources: EventFilter.Resources, _ faults: inout [ParameterFault]) {
        let name: String = query.word("format") ?? "csv"
        isTar = name == "tar"
        let format: EventExport.Format? = isTar ? .csv : EventExport.Format(rawValue: name)
        if format == nil {
            let detail: String = ExportRequest.formats.joined(separator: ", ")
            faults.append(ParameterFault("format", .unrecognized, detail))
        }
        self.format = format ?? .csv
        let revisions: ExportRun.Revisions? = .init(rawValue: query.word("revisions") ?? "all")
        if revisions == nil {
            faults.append(ParameterFault("revisions", .unrecognized, "all, newest or history"))
        } else if isTar, revisions != .all {
            faults.append(
                ParameterFault("revisions", .notAllowed, "a period is proven with all revisions"))
        }
        self.revisions = revisions ?? .all
        includesRemoved = query.flag("include_removed", &faults)
        let columns: String? = query.word("columns")
        includesReason = columns == "outcome,reason"
        includesOutcome = columns == "outcome" || includesReason
        if columns != nil, !includesOutcome {
            faults.append(ParameterFault("columns", .unrecognized, "outcome or outcome,reason"))
        } else if includesOutcome, name != "csv" || resources == .administration {
            faults.append(ParameterFault("columns", .notAllowed, "only for audit events as csv"))
        }
        countFrom = query.sequence("count_from", &faults)
        if isTar {
            if query.text("as_of") != nil {
                let detail = "a tar proves a period: end it at a time of recording or a sequence"
                faults.append(ParameterFault("as_of", .notAllowed, detail))
            }
            let detail: String = "a tar has a line for each sequence"
            if includesRemoved {
                faults.append(ParameterFault("include_removed", .notAllowed, detail))
            }
            if countFrom != nil { faults.append(ParameterFault("count_from", .notAllowed, detail)) }
        }
        if resources == .all, format == .csv, query.word("complete") != "true" {
            let detail: String = "a table has events or administration; all go with ndjson and json"
            faults.append(ParameterFault("resource", .notAllowed, detail))
        }
    }

    func export(of resources: EventFilter.Resources, hasClosingRow: Bool) -> EventExport {
        guard format != .parquet else { return EventExport(parquetOf: resources) }
        let reason: EventExport.ReasonReader = { RunNotes($0).failure(note: $1).message }
        return EventExport(
            format, ofAdministration: resources == .administration,
            includesRemoved: includesRemoved, includesOutcome: includesOutcome,
            reason: includesReason ? reason : nil, hasClosingRow: hasClosingRow)
    }
}
