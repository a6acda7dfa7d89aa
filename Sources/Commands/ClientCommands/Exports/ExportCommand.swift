package import CommandLine
import ExportFormat
import Linux
import Monitoring
import Queries
import Records
import Times

/// `daybook export`: events in files for spreadsheets and other programs.
package enum ExportCommand {
    package static let commands: [Command] = [
        Command(
            words: ["export"],
            summary: "save events to a file, such as a month's runs for a spreadsheet",
            details: """
                Each revision of an event is a row, so a run can have two rows: its start
                and its end. For one row for each event, add --revisions newest. --revisions history
                selects the same events as newest, and adds all their earlier revisions.

                The file's last line counts the rows, and says INCOMPLETE if some may have been
                deleted. Rows beyond a spreadsheet's limit continue in a second file. Daybook records
                each export.

                A .parquet file has typed columns, and loads fastest into polars, pandas and DuckDB.

                A .tar file proves to `daybook verify` that its events are unchanged. With --complete
                it also proves that none is missing; --wait then defaults to 300. Such a file has all
                that was recorded between the period's events, which after an import can be much more.

                Times of recording that a wrong clock has misdated are refused: use --from and --until.
                """,
            flags: Flag.selection + [
                .value("out", "FILE", "the file to create (default: standard output)"),
                .value(
                    "revisions", "WHICH",
                    "all (default), newest or history (default for running runs)"),
                .asOf, .writtenBy,
                .value(
                    "columns", "NAMES",
                    "further CSV columns: outcome (ok, failed or running), reason (of a failure) or both"
                ),
                .value(
                    "format", "FORM",
                    "csv, ndjson, json, parquet or tar (default: FILE's extension; csv without one)"
                ),
                .toggle(
                    "complete",
                    "make a signed .tar file that proves that no event of the period is missing"),
                .value("recorded-since", "TIME", "reached Daybook at or after TIME"),
                .value("recorded-until", "TIME", "reached Daybook before TIME"),
                .value(
                    "from", "SEQ", "begin at the event with this number (its column `sequence`)"),
                .value("until", "SEQ", "end before the event with this number"),
                .filter, .text, .textAttribute,
                .toggle(
                    "no-closing-row", "leave out the last line, for tools such as DuckDB and pandas"
                ),
                .toggle("include-removed", "also list removed revisions, without their content"),
                .value(
                    "resource", "NAME",
                    "administration exports changes to Daybook instead of events; all exports both (default: audit_events_fmp)"
                ),
                Flag.wait,
            ] + Flag.connection,
            examples: [
                "daybook export --since 2026-03-01 --before 2026-04-01 --revisions newest \\\n"
                    + "    --columns outcome,reason -o march.csv",
                "daybook export --query outcome:failed --since 30d --revisions newest -o failed.csv",
                "daybook export --since 365d --revisions newest --no-closing-row -o runs.ndjson",
                "daybook export --since 365d --revisions newest -o runs.parquet",
                "daybook export --complete --since 2026-03-01 --before 2026-04-01 -o march.tar",
                "daybook export --resource administration -o changes.json",
            ], run: run)
    ]

    /// A complete export may have to wait for a compaction and then for a checkpoint.
    private static let completeWaitSeconds: UInt64 = 300

    static let emptyHint: String =
        "note: the export has no events. Try a longer period or fewer conditions; "
        + "`daybook search` shows the newest events\n"
    private static let emptyPeriodHint: String =
        "note: the file has no events of this period. --complete goes by when events were "
        + "recorded, so imported history counts on the day of its import. For the runs that "
        + "started in a period, use --since and --before\n"

    static func run(_ arguments: Arguments) throws -> ExitCode {
        try refuseTimesAsSequences(arguments)
        var query = try ReplayQuery(arguments)
        query.isExport = true
        let path = arguments.value("out")
        query.isComplete = arguments.isSet("complete")
        if query.isComplete { try validateComplete(arguments) }
        let wait =
            try arguments.waitSeconds()
            ?? (query.isComplete ? completeWaitSeconds : Patience.standardSeconds)
        let format: EventExport.Format? = try Self.format(arguments)
        let columns: [String] = try Self.columns(arguments, format)
        let hasClosingRow = !arguments.isSet("no-closing-row")
        guard hasClosingRow || format == .csv || format == .ndjson else {
            throw UsageError("--no-closing-row applies only to csv and ndjson")
        }
        guard let format else {
            guard let path else { throw UsageError("tar exports require --out") }
            guard query.asOf == nil else {
                throw UsageError(
                    "a tar proves a period: use --recorded-until or --until, not --as-of")
            }
            query.format = "tar"
            if query.isComplete { try ArchivePeriod.resolve(&query, try HTTPClient(arguments)) }
            var download = ExportDownload(
                client: try HTTPClient(arguments), request: query.request, path: path,
                patience: Patience(seconds: wait))
            download.isComplete = query.isComplete
            try download.carryOut()
            if download.eventCount == 0 {
                StandardStream.error.write(
                    query.isComplete && arguments.givenFilters.isEmpty ? emptyPeriodHint : emptyHint
                )
            }
            return .done
        }
        // Taken by itself, the start of a finished run is running too.
        if query.revisions == nil, selectsRunning(query) { query.revisions = "history" }
        if format == .parquet { return try saveParquet(query, arguments, waitSeconds: wait) }
        let files = try ExportFiles(
            path, format, ofAdministration: query.resource == "administration",
            includesRemoved: query.includesRemoved, columns: columns, hasClosingRow: hasClosingRow)
        let client = try HTTPClient(arguments)
        var run = ReplayRun(
            client: client, query: query, output: files,
            patience: Patience(seconds: wait))
        try run.carryOut()
        HistoryHints(arguments).printMomentHints(isResultEmpty: !run.hasRows)
        return .done
    }

    private static func saveParquet(
        _ selection: ReplayQuery, _ arguments: Arguments, waitSeconds: UInt64
    ) throws -> ExitCode {
        guard let path = arguments.value("out") else {
            throw UsageError("Parquet exports require --out")
        }
        var query: ReplayQuery = selection
        query.format = "parquet"
        var download = ExportDownload(
            client: try HTTPClient(arguments), request: query.request, path: path,
            patience: Patience(seconds: waitSeconds), isParquet: true)
        try download.carryOut()
        if download.eventCount == 0 { StandardStream.error.write(emptyHint) }
        HistoryHints(arguments).printMomentHints(isResultEmpty: download.eventCount == 0)
        return .done
    }

    private static func refuseTimesAsSequences(_ arguments: Arguments) throws(UsageError) {
        for (flag, other) in [("from", "since"), ("until", "before")] {
            guard let text = arguments.value(flag), Double(text) == nil else { continue }
            throw UsageError(
                "--\(flag) takes a sequence number, not \"\(text)\". For a time, use --\(other)")
        }
    }

    private static func selectsRunning(_ query: ReplayQuery) -> Bool {
        func asksForRunning(_ expression: QueryExpression, isNegated: Bool) -> Bool {
            switch expression {
            case .term(let term): isNegated ? term == .finished : term == .outcome(.running)
            case .not(let operand): asksForRunning(operand, isNegated: !isNegated)
            case .all(let operands), .any(let operands):
                operands.contains { asksForRunning($0, isNegated: isNegated) }
            }
        }
        let typed = try? TypedQuery(query.text, now: .now, times: TimeReading())
        return query.conditions.contains { $0.name == "running" || $0 == ("outcome", "running") }
            || asksForRunning(typed?.query.expression ?? .all([]), isNegated: false)
    }

    /// The names in `--columns`.
    private static func columns(
        _ arguments: Arguments, _ format: EventExport.Format?
    ) throws(UsageError) -> [String] {
        guard let list = arguments.value("columns") else { return [] }
        let names = list.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        guard names.allSatisfy(["outcome", "reason"].contains) else {
            throw UsageError("--columns must be outcome, reason or both, not \"\(list)\"")
        }
        guard format == .csv, arguments.value("resource") != "administration" else {
            throw UsageError("--columns applies only to audit events as CSV")
        }
        return names
    }

    private static func validateComplete(_ arguments: Arguments) throws(UsageError) {
        for flag in [
            "query", "filter", "search", "attribute", "resource", "revisions", "written-by",
        ] {
            guard let value = arguments.value(flag) else { continue }
            if value == "all", flag == "resource" || flag == "revisions" { continue }
            throw UsageError("--complete exports all events of a period, so it takes no --\(flag)")
        }
    }

    /// The format that `--format` names, or else the file's extension; nil for a tar.
    private static func format(_ arguments: Arguments) throws(UsageError) -> EventExport.Format? {
        let file = arguments.value("out")?.split(separator: "/").last ?? ""
        let ending: String? = file.split(separator: ".").dropFirst().last?.lowercased()
        let isComplete = arguments.isSet("complete")
        let name = arguments.value("format") ?? ending ?? (isComplete ? "tar" : "csv")
        guard name != "tar" else { return nil }
        guard !isComplete else { throw UsageError("--complete writes a tar: use --out FILE.tar") }
        if let format = EventExport.Format(rawValue: name == "jsonl" ? "ndjson" : name) {
            return format
        }
        let names = (EventExport.Format.allCases.map(\.rawValue) + ["tar"]).joined(separator: ", ")
        throw UsageError(
            arguments.value("format") != nil
                ? "--format must be one of \(names), not \"\(name)\""
                : "Daybook writes no .\(name) files: end the name in one of \(names), or add --format"
        )
    }
}

/// Writes an export into a file, and into further ones where a spreadsheet would not open all of it.
struct ExportFiles: ~Copyable, RowOutput {
    private let path: String?
    private var export: EventExport
    private var file: OutputFile
    private var fileCount = 1
    private var earlierRows: UInt64 = 0
    /// Sequences, of which it has the first once a row came.
    private var span: (first: UInt64?, until: UInt64)?
    private var progress: ProgressLine?

    /// `path`: nil for standard output, which takes all.
    init(
        _ path: String?, _ format: EventExport.Format, ofAdministration: Bool,
        includesRemoved: Bool, columns: [String], hasClosingRow: Bool
    ) throws(SystemError) {
        self.path = path
        if let path {
            file = try OutputFile(finishing: path)
        } else {
            file = try OutputFile()
        }
        let reason: EventExport.ReasonReader = { RunNotes($0).failure(note: $1).message }
        export = EventExport(
            format, ofAdministration: ofAdministration, includesRemoved: includesRemoved,
            includesOutcome: columns.contains("outcome"),
            reason: columns.contains("reason") ? reason : nil, rowLimit: path == nil ? .max : nil,
            hasClosingRow: hasClosingRow)
    }

    mutating func expect(until: UInt64) { span = span ?? (nil, until) }

    mutating func expect(_ query: RequestedQuery) { export.query = query }

    mutating func report(_ leftOut: LeftOut, countsErasures: Bool) {
        export.report(leftOut)
        if !countsErasures { export.countsErasures = false }
    }

    mutating func write(_ rows: [UInt8], _ range: Range<Int>) throws(SystemError) {
        var start = range.lowerBound
        while start < range.upperBound {
            var text: [UInt8] = []
            text.reserveCapacity(range.upperBound - start + 4_096)
            start += export.append(rows.span.extracting(start..<range.upperBound), to: &text)
            try file.write(text, 0..<text.count)
            if export.next != nil { try goOn() }
        }
        drawProgress()
    }

    private mutating func drawProgress() {
        // On the same terminal, the progress line would erase a row or run into one.
        guard path != nil || !StandardStream.output.isTerminal else { return }
        guard let until = span?.until, let last = export.lastSequence else { return }
        let first = span?.first ?? export.firstSequence ?? last
        span?.first = first
        let now = Clock.monotonicNanoseconds()
        var line =
            progress
            ?? ProgressLine(
                total: until - min(first, until), isShown: StandardStream.error.isTerminal, now: now
            )
        line.draw(events: earlierRows + export.rowCount, bytes: last - min(first, last), now: now)
        progress = line
    }

    /// Ends the file that is full, and begins another.
    private mutating func goOn() throws(SystemError) {
        try end()
        earlierRows += export.rowCount
        fileCount += 1
        file = try OutputFile(finishing: Self.name(fileCount, of: path ?? ""))
        let query: RequestedQuery? = export.query
        export = export.following
        export.query = query
    }

    mutating func finish() throws(SystemError) { try end() }

    private mutating func end() throws(SystemError) {
        var text: [UInt8] = []
        export.finish(&text)
        try file.write(text, 0..<text.count)
        try file.finish()
        progress?.clear()
        if let path {
            StandardStream.error.write("\(Self.name(fileCount, of: path)): \(export.summary)\n")
        } else if !export.hasClosingRow
            || StandardStream.error.isTerminal && !StandardStream.output.isTerminal
        {
            StandardStream.error.write("\(export.summary)\n")
        } else if let warning = export.warning {
            StandardStream.error.write("warning: \(warning)\n")
        }
        if export.rowCount == 0, path != nil || StandardStream.error.isTerminal {
            StandardStream.error.write(ExportCommand.emptyHint)
        }
    }

    /// `events.csv`, `events-2.csv`, …
    static func name(_ number: Int, of path: String) -> String {
        guard number > 1 else { return path }
        let name = path.split(separator: "/", omittingEmptySubsequences: false).last ?? ""
        guard let dot = name.lastIndex(of: "."), dot > name.startIndex else {
            return "\(path)-\(number)"
        }
        return "\(path.dropLast(name[dot...].count))-\(number)\(name[dot...])"
    }
}
