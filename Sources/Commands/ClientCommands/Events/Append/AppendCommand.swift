package import CommandLine
import EventFiles
import Linux

/// `daybook append`: posts the events of a file in its order until each is recorded or refused.
package enum AppendCommand {
    package static let commands: [Command] = [
        Command(
            words: ["append"], operands: "FILE|-", operandCount: 1,
            summary: "import events from a JSON, CSV or FileMaker file",
            details: """
                Try --dry-run first: it shows how the file is read. Importing a file again is safe,
                because events that are already recorded are skipped. A file that could be misread is
                refused, with the flags that settle it.

                Each event needs the fields unique_id, script_name, host_name, file_name and start_time.
                If your columns have other names, Daybook suggests a list for --columns. It may have:
                  script_name=Job       the column Job names the script
                  start_time=Date+Time  the start is in two columns
                  duration=Took         the column Took says how long a run took
                  outcome=State         the column State says whether a run failed
                  =Password             the column Password is left out

                Files may be plain or gzip. The first 64 KiB decide the format; on a pipe, a tenth of a
                second of silence ends that wait.
                  JSON       objects in a row or in arrays, or one object that holds an array of runs.
                             Commas between them, and lines that begin with // or #, are skipped
                  table      cells between commas, semicolons, tabs or |. The header may have any letter
                             case, spaces or underscores, and 19 rows above it. Excel's sep=; counts
                  FileMaker  .mer as it is; .csv and .tab have no header, and need --columns
                  export     Daybook's CSV or NDJSON, without the closing line and the CSV's apostrophes
                Text is UTF-8, unless a byte order mark or else --encoding says otherwise. That flag
                takes the names of `iconv -l`, and reads shift_jis as cp932, and utf-16 as utf-16le. An
                empty cell is an absent field, and spaces around an unquoted cell are removed. Line
                breaks, also FileMaker's vertical tab, become LF. In a cell of notes, a JSON array stays
                as it is, an object or text is wrapped in one, and FileMaker's repetitions become
                several texts.

                An application's dates such as 02/11/2026 are all read in one order, the first of these:
                  1. that of --date-order; a file that fits only another is refused
                  2. the one that a row's start_time_utc shows for that row, as in an export
                  3. the only one that all dates fit, as with 24/11/2026
                  4. the application's date_order, if somebody has set it
                  5. the one that puts the newest ambiguous date within two days of now
                Otherwise the file is refused. On a pipe the dates so far decide, and the import stops
                if later ones disprove that. To correct misread times, import the file again with
                --date-order or --time-zone, and without --checkpoint. Changed events get a new
                revision.

                If nothing names an application, events are recorded without one, with a warning. No
                application's token sees them; to move them, erase them and use --anew.

                A checkpoint knows the text that was read by its length and checksum. A file that has
                grown or moved continues, and an incomplete last event is read again. Any other file
                begins at line 1. So does every file after a restore, unless --from-line names a later
                line; the checkpoint then stays unchanged. Files rotated away since the backup need an
                import of their own. After changing --columns or the like, use --from-line 1 to send
                earlier lines again.

                After a log is rotated, import the old file once more before the new one, with the same
                --checkpoint, so that its last lines are not missed.

                A refused, broken or oversized event does not stop the others. Exits with 1 if events
                were refused, the file's content is not understood, or the cluster was restored meanwhile,
                with 3 if it gave up, and with 4 if the file cannot be opened or read. With --json,
                not_recorded counts the events that were given up, and next_line is the --from-line at
                which to continue. Later lines may be recorded already; the summary counts them, and
                sending them again is safe.
                """,
            flags: Flag.connection + [
                Flag.wait,
                .toggle(
                    "dry-run", "validate the file and show its first events, without recording any"),
                .toggle(
                    "no-alerts",
                    "raise no alerts for these events, if your token is allowed to"),
                .value(
                    "checkpoint", "FILE",
                    "note in FILE how far the import got, and continue from there"),
                .toggle(
                    "copy",
                    "let rows replace newer revisions and other scripts' runs, and keep an export's times"
                ).withoutVariable,
                .value(
                    "anew", "LABEL",
                    "record erased or compacted events again, with ~LABEL added to their ids"
                ).withoutVariable,
                StatedTimes.zoneFlag, .json,
            ] + ImportFlags.all,
            examples: [
                "daybook append events.ndjson --token-file imports.token",
                "daybook append spreadsheet.csv --application planox2 --dry-run",
                "daybook append export.tab --encoding macintosh \\\n"
                    + "    --columns unique_id,script_name,host_name,file_name,start_time",
                "daybook append log.csv --columns script_name=Script,file_name=File,start_time=Date+Time \\\n"
                    + "    --set host_name=fms1 --derive-id --other-to-notes --no-alerts",
                "daybook append events.ndjson --checkpoint events.checkpoint --wait 600",
                "tail -n +1 -F today.ndjson | daybook append -",
            ], run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let input = arguments.positional[0]
        let now = Clock.monotonicNanoseconds()
        let isDryRun = arguments.isSet("dry-run")
        let defaultWait = isDryRun ? 0 : Patience.standardSeconds
        let wait = try arguments.waitSeconds() ?? defaultWait
        let fromLine = try ImportFlags.fromLine(arguments)
        let options = try ImportFlags.options(arguments)
        if isDryRun {
            var run = try DryRun(arguments, options, waitSeconds: wait)
            return try run.carryOut(fromLine: fromLine ?? 1)
        }
        var checkpoint = arguments.value("checkpoint").map {
            AppendCheckpoint(path: $0, input: input, flags: ImportFlags.checksum(arguments))
        }
        let saved = try checkpoint?.read() ?? AppendCheckpoint.Place()
        var start = fromLine.map { AppendCheckpoint.Place(nextLine: $0, file: nil) } ?? saved
        let client = try HTTPClient(arguments, records: true)
        let plan = try ImportPlan(arguments, options, client: client, waitSeconds: wait)
        if let fromLine, fromLine > 1 {
            // The skipped lines must not count as recorded in another log.
            let consequence: String =
                "Events before line \(fromLine) may be missing there. The checkpoint is not "
                + "updated: run the command without --from-line to send them"
            if checkpoint?.validate(saved, with: client, consequence: consequence) == false {
                checkpoint = nil
            }
        } else if fromLine == nil,
            checkpoint?.validate(saved, with: client, consequence: "Reading from line 1") == false
        {
            start = AppendCheckpoint.Place()
        }
        let reader = try EventReader(input, options, from: start.file)
        let progress = ProgressLine(
            total: reader.size, isShown: StandardStream.error.isTerminal, now: now)
        var run = AppendRun(
            poster: EventPoster(client, waitSeconds: wait), reader: reader, plan: plan,
            checkpoint: checkpoint, progress: progress, input: input)
        let end = run.carryOut(from: start)
        let milliseconds = (Clock.monotonicNanoseconds() - now) / 1_000_000
        if arguments.isSet("json") {
            StandardStream.output.write(
                run.totals.json(run.rows, milliseconds: milliseconds, nextLine: run.place.nextLine))
        } else if run.totals.events > 0 || end == nil {
            StandardStream.output.write(run.summary)
        }
        let advice: String =
            arguments.value("checkpoint") != nil && input != "-"
            ? "run the command again to continue" : "go on with --from-line \(run.place.nextLine)"
        return try conclude(end, run.totals, advice: advice)
    }

    private static func conclude(
        _ failure: CommandFailure?, _ totals: AppendTotals, advice: String
    ) throws -> ExitCode {
        guard let failure else { return totals.refused > 0 ? .refused : .done }
        // A mistyped flag has stopped nothing that could go on.
        guard totals.events > (failure.code == .refused ? totals.notRecorded : 0) else {
            throw failure
        }
        let reason = failure.description.dropLast(failure.description.hasSuffix(".") ? 1 : 0)
        throw CommandFailure(failure.code, "\(reason); \(advice)")
    }
}
