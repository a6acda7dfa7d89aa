extension CommandTable {
    static let eventCommands: [Command] = [
        Command(
            words: ["append"], operands: "FILE|-", operandCount: 1,
            summary: "post the events of a file: JSON, CSV or a FileMaker export",
            details:
                "Sends until each event is recorded or refused, in the file's order. Repeating a "
                + "run is\nsafe: events that are there already are recognised.",
            flags: Flag.connection + [
                Flag.wait,
                .toggle("dry-run", "check the whole file, show its first events; record nothing"),
                .value(
                    "application", "SLUG", "record the events for it; the token's by default",
                    variable: "DAYBOOK_APPEND_APPLICATION"),
                .value(
                    "date-order", "ORDER",
                    "mdy, dmy or ymd; by default what the file shows, or the application's",
                    variable: "DAYBOOK_APPEND_DATE_ORDER"),
                .value(
                    "columns", "NAMES",
                    "parameters of the columns, in order; or PARAMETER=COLUMN,…"),
                .value("encoding", "NAME", "of text that is not Unicode, such as windows-1252"),
                .value("from-line", "N", "begin at this line of the file"),
                .value("checkpoint", "FILE", "keep the place there, and go on from it"), .json,
            ],
            examples: [
                "daybook append events.ndjson --token-file imports.token",
                "daybook append spreadsheet.csv --application planox2 --dry-run",
                "daybook append export.tab --encoding macintosh \\\n"
                    + "    --columns unique_id,script_name,host_name,file_name,start_time",
                "daybook append events.ndjson --checkpoint events.checkpoint --wait 600",
                "tail -n +1 -F today.ndjson | daybook append -",
            ], run: AppendCommand.run),
        Command(
            words: ["replay"], summary: "print events in the order of the log, one a line",
            details: "A lost connection is made again, and the rows go on behind the last one.",
            flags: Flag.connection + [
                .value("from", "SEQ", "begin at this sequence"),
                .value("log", "NAME", "the log that --from belongs to; fail on any other"),
                .value("until", "SEQ", "end before this sequence"),
                .value("newest", "N", "begin with the last N that match"),
                .value("unique-id", "ID", "the revisions of this event alone"),
                .value("resource", "NAME", "audit_events_fmp (default), administration or all"),
                .filter,
                .value("search", "TERM", "events that have this text, the case of ASCII aside"),
                .value("attribute", "NAME", "look for it in this alone, as search does"),
                .toggle("follow", "go on with what is recorded from now on"),
                .toggle("stale", "accept what one node knows, without a majority"),
                .value("out", "FILE", "write to this new file instead"), Flag.wait,
            ],
            examples: [
                "daybook replay --from 1000 --until 2000 > part.ndjson",
                "daybook replay --unique-id nightly-import-17",
                "daybook replay --follow --newest 20",
                "daybook replay --follow --resource all",
                "daybook replay --filter host_name:fms01 --filter longer_than:60",
            ], run: ReplayCommand.run),
        Command(
            words: ["export"], summary: "write events into a file for a spreadsheet or a program",
            details:
                "FILE has its name once it is whole, and its last line says what it holds. Where a "
                + "spreadsheet has\nno more rows, FILE-2 goes on. Each export is on record.\n\n"
                + "--revisions all has each revision that matches. newest and history select events "
                + "by their newest\nrevision, as search does; history adds their earlier revisions. "
                + "The last line says INCOMPLETE if\ncompacted or erased revisions have no row.\n\n"
                + "A tar proves that its events are unchanged. Only with --complete does it also "
                + "prove that none\nis missing; --wait is 300 by default then.",
            flags: Flag.connection + [
                .value("recorded-since", "TIME", "recorded at or after this time"),
                .value("recorded-until", "TIME", "recorded before this time"),
                .value("from", "SEQ", "begin at this sequence"),
                .value("until", "SEQ", "end before this sequence"),
                .toggle("complete", "a tar of a period, with proof that nothing is missing"),
                .filter,
                .value("search", "TERM", "events that have this text, as in a search"),
                .value("attribute", "NAME", "look for it in this alone, as search does"),
                .value("revisions", "WHICH", "all (default), newest or history"),
                .toggle(
                    "include-removed", "rows for compacted and erased revisions that may match"),
                .value("resource", "NAME", "audit_events_fmp (default), administration or all"),
                .value(
                    "format", "FORM", "csv, ndjson, json, or tar with a proof; as FILE ends, or csv"
                ),
                .value("out", "FILE", "the new file; -o does, too. Else it is printed"), Flag.wait,
            ],
            examples: [
                "daybook export --recorded-since 2026-11-01 --recorded-until 2026-12-01 -o november.csv",
                "daybook export --complete --recorded-since 2026-11-01 --recorded-until 2026-12-01 -o november.tar",
                "daybook export --filter host_name:fms01 --revisions newest -o fms01.csv",
                "daybook export --filter running --revisions history -o running.csv",
                "daybook export --resource administration --format json -o administration.json",
            ], run: ExportCommand.run),
        Command(
            words: ["history"], operands: "UNIQUE_ID", operandCount: 1,
            summary: "show all revisions of one event",
            flags: Flag.connection + [
                .json, .toggle("stale", "accept what one node knows, without a majority"),
            ],
            examples: [
                "daybook history nightly-import-17", "daybook history --json nightly-import-17",
                "daybook history --json -- --an-id-with-dashes",
            ], run: HistoryCommand.run),
        Command(
            words: ["search"], operands: "[TERM]", operandCount: 1, isLastOptional: true,
            summary: "find events: the newest revision of each",
            details:
                "TERM is looked for in the event's texts, as people read them: accents count, case does "
                + "not. Without it\nthe filters alone decide. What is found is as of the first answer.",
            flags: Flag.connection + [
                .repeated(
                    "attribute", "NAME",
                    "look in this alone: unique_id, script_name, host_name, file_name, notes, "
                        + "updated_in"),
                .filter,
                .value("sort", "NAME", "sequence (default), start_time or recorded_at"),
                .value("order", "ORDER", "desc (default: the newest first) or asc"),
                .value("limit", "N", "print at most so many events; 50 by default, 0 for all"),
                .value("after", "CURSOR", "go on where an earlier search with this order ended"),
                .toggle("count", "print the number of matches alone"), .json,
            ],
            examples: [
                "daybook search import --attribute script_name --filter running",
                "daybook search --filter since:2026-11-24 --filter until:2026-11-25 --limit 0 "
                    + "--json",
                "daybook search error --attribute notes --count",
                "daybook search --filter not_host_name:fms01 --filter recorded_since:2026-11-24",
            ], run: SearchCommand.run),
    ]

    static let statusCommands: [Command] = [
        Command(
            words: ["status"], summary: "show the cluster's nodes and whether it takes events",
            details: "Ends with 3 when the cluster takes no events.",
            flags: Flag.connection + [.json],
            examples: [
                "daybook status --token-file admin-token",
                "daybook status --to http://gateway:7400 --json",
            ], run: StatusCommand.run),
        Command(
            words: ["transfer"], operands: "NODE", operandCount: 1,
            summary: "make another node the leader",
            details:
                "Returns once NODE leads and takes events; meanwhile, for less than an election "
                + "timeout as\na rule, events wait at the gateway. Takes an administrator's token.",
            flags: Flag.connection + [.json],
            examples: [
                "daybook transfer 2 --token-file admin-token",
                "daybook transfer 2 --to http://gateway:7400 --json",
            ], run: TransferCommand.run),
    ]

    static let tokenCommands: [Command] = [
        Command(
            words: ["token", "create"], summary: "make a token and show its secret once",
            flags: Flag.connection + [
                .value("application", "SLUG", "the application that it belongs to"),
                .value("name", "NAME", "what people call it"),
                .repeated("permission", "P", "RESOURCE/ACTION, RESOURCE/* or *; may be repeated"),
                .value("kind", "KIND", "app or admin; app by default"),
                .reach(
                    "whose events it reaches: own (the application's) or all; as the role "
                        + "`application` by default"),
                .value("out", "FILE", "write the secret there, for the owner alone, unseen"), .json,
            ],
            examples: [
                "daybook token create --application planoorder --name imports --out imports.token",
                "daybook token create --application planox2 --permission audit_events_fmp/create",
                "daybook token create --application planox2 --name reports --reach all",
                "daybook token create --kind admin --name second --out second.token",
            ], run: TokenCommand.create),
        Command(
            words: ["token", "index"], summary: "list the tokens, without their secrets",
            flags: Flag.connection + [.json],
            examples: ["daybook token index", "daybook token index --json"],
            run: TokenCommand.index),
        Command(
            words: ["token", "revoke"], operands: "ID", operandCount: 1,
            summary: "end a token for good", flags: Flag.connection,
            examples: [
                "daybook token revoke 0123456789abcdef",
                "daybook token revoke 0123456789abcdef --token-file admin-token",
            ], run: TokenCommand.revoke),
    ]
}
