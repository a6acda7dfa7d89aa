import Bytes
package import CommandLine
import FileMakerLogs
import Linux
import Records
import Times

/// `daybook collect filemaker`: records the runs that FileMaker Server has logged.
package enum CollectCommand {
    package static let commands: [Command] = [
        Command(
            words: ["collect", "filemaker"], operands: "LOG-FOLDER", operandCount: 1,
            summary: "record the scheduled and server-side runs in FileMaker Server's logs",
            details: """
                Reads Event.log, Access.log and scriptEvent.log with their -old files, and never
                writes to them. Reading again is safe: no run is recorded twice.

                Exits with 1 if a run or the token was refused, or no line about a schedule or run was
                understood. Exits with 4 if the folder has no readable log, or the state file is locked
                or cannot be written. Once --follow is running, only a refused token ends it. The other
                problems give warnings.

                The summary of --json includes:
                  runs                     runs that were read; with --state, only new or changed ones.
                                           Each is in recorded, duplicates, expired, refused or held
                  expired                  runs whose change was not recorded, as their event has expired
                  held                     runs that have just started, and wait for their names
                  server_errors            lines of the level Error that belong to no run
                  unfinished_lines         files that end inside a line
                  gaps                     places where lines may have been missed
                  not_understood           lines that were not understood; too_long: those over 64 KiB
                  ends_without_start, step_errors_without_run, sessions_without_run
                                           lines that were understood, but belong to no run
                  forgotten                open runs beyond the limit of 10,000
                  never_ran                names of schedules that have a due time, but no run
                """,
            flags: Flag.connection + [
                .toggle("follow", "keep reading as the logs grow, until SIGTERM or Ctrl-C"),
                .toggle("dry-run", "show the runs without recording any; needs no server"),
                .value(
                    "state", "FILE", "save the position in FILE, and resume from it",
                    variable: "DAYBOOK_COLLECT_STATE"),
                .value(
                    "time-zone", "ZONE",
                    "the FileMaker server's zone, for due times (default: detected from the log)"),
                .value(
                    "date-order", "ORDER",
                    "mdy, dmy or ymd, for due times (default: detected from the log)"),
                .value(
                    "encoding", "NAME", "encoding of lines that are not UTF-8, such as windows-1252"
                ),
                .value(
                    "ignore-errors", "CODES",
                    "FileMaker error codes that do not count as a failure, or none",
                    standard: CollectOptions.standardIgnoredCodes.map { "\($0)" }
                        .joined(separator: ",")),
                .value(
                    "default-file", "NAME", "file_name of runs for which the logs name no file",
                    standard: CollectOptions.standardFile),
                .value(
                    "application", "SLUG",
                    "application to record the runs for (default: the token's)"),
                Flag.wait, .json,
            ],
            examples: [
                "daybook collect filemaker '/opt/FileMaker/FileMaker Server/Logs' --dry-run",
                "daybook collect filemaker Logs --token-file collector.token",
                "daybook collect filemaker Logs --follow --state collect.state \\\n"
                    + "    --time-zone Europe/Vienna",
            ], run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let (path, isJSON): (String, Bool) = (arguments.positional[0], arguments.isSet("json"))
        let options: CollectOptions = try options(arguments)
        let wait: UInt64 = try arguments.waitSeconds() ?? Patience.standardSeconds
        let isFollowing: Bool = arguments.isSet("follow")
        if arguments.isSet("dry-run") {
            guard !isFollowing else { throw UsageError("--dry-run cannot be used with --follow") }
            return try CollectPreview.run(path, options, isJSON: isJSON)
        }
        // A wrong folder is reported before anything waits for a gateway.
        _ = try LogFolder(path)
        let file: CollectStateFile? = try arguments.value("state").map(CollectStateFile.init)
        let stop: StopRequest? = try isFollowing ? StopRequest() : nil
        let gateway = try CollectGateway(
            try HTTPClient(arguments, records: true), waitSeconds: wait, stop: stop)
        let collection = try RunCollection(options, gateway: gateway, file: file)
        guard let stop else { return try collectOnce(path, collection, isJSON: isJSON) }
        return try LogFollower(path: path, collection: collection, stop: stop, isJSON: isJSON).run()
    }

    private static func collectOnce(
        _ path: String, _ collection: RunCollection, isJSON: Bool
    ) throws -> ExitCode {
        try collection.connect()
        do {
            try LogFolder.read(path) { folder in
                let isBeingWritten: Bool = folder.isBeingWritten
                try collection.read(folder) { isBeingWritten && $0.isRunning }
            }
        } catch {
            if collection.totals.runs > 0 { collection.totals.print(isJSON: isJSON) }
            throw error
        }
        collection.totals.print(isJSON: isJSON)
        try collection.totals.requireSchedules(in: path)
        try collection.save()
        return collection.totals.refused > 0 ? .refused : .done
    }

    // MARK: Flags

    private static func options(_ arguments: Arguments) throws -> CollectOptions {
        var options = CollectOptions()
        options.zone = try arguments.value("time-zone").map(ServerZone.stated)
        options.likelyZones = ServerZone.ofMachine.map { [$0] } ?? []
        options.dateOrder = try arguments.value("date-order").map { slug in
            let order: TimeConventions.DateOrder? = .init(slug: slug)
            guard let order else { throw UsageError("--date-order must be mdy, dmy or ymd") }
            return order
        }
        options.encoding = try arguments.value("encoding").map { name in
            guard let encoding = TextEncoding(named: name) else {
                throw UsageError("--encoding \(name) is unknown: `iconv -l` lists the known ones")
            }
            return encoding
        }
        if let text = arguments.value("ignore-errors") { options.ignoredCodes = try codes(text) }
        options.defaultFile = arguments.value("default-file") ?? options.defaultFile
        guard (1...Limits.longStringBytes).contains(options.defaultFile.utf8.count) else {
            throw UsageError("--default-file needs a name of 1 to \(Limits.longStringBytes) bytes")
        }
        options.application = arguments.value("application")
        guard options.application != "" else { throw UsageError("--application needs a slug") }
        return options
    }

    private static func codes(_ text: String) throws -> [Int] {
        guard text != "none" else { return [] }
        return try text.split { $0 == "," || $0 == " " }.map { word in
            guard let code = Int(word) else {
                throw UsageError("--ignore-errors needs numbers such as 101,401, or none")
            }
            return code
        }
    }
}

extension UndecodableLog {
    var message: String {
        "\(problem), so nothing new is recorded: \(advice). For the service, set DAYBOOK_ENCODING "
            + "in /etc/daybook/collect.conf and restart it"
    }
}

extension TimeConventions.DateOrder {
    fileprivate init?(slug: String) {
        guard let order = Self.allCases.first(where: { $0.slug == slug }) else { return nil }
        self = order
    }
}

/// Zones that the FileMaker server may be in.
enum ServerZone {
    static func stated(_ name: String) throws -> ZoneRules { try DueTimesCommand.zone(named: name) }

    /// nil if this machine does not know it, and for UTC, which says no more than the log's offsets.
    static func likely(_ name: String) -> ZoneRules? {
        EventTimes.zone(named: name).flatMap(unlessUTC)
    }

    static var ofMachine: ZoneRules? { unlessUTC(ZoneDatabase.machineRules) }

    private static func unlessUTC(_ rules: ZoneRules) -> ZoneRules? {
        let now: ZoneRules.Period = rules.period(at: Int(Clock.wallMicroseconds() / 1_000_000))
        return now.offset == 0 && now.end == .max ? nil : rules
    }
}
