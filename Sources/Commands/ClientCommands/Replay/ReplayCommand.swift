import Bytes
package import CommandLine
import ExportFormat
import HTTPWire
import JSON
import Linux
import PeerWire
import Records

/// `daybook replay`: prints the log's events, one per line, without duplicate or partial lines.
package enum ReplayCommand {
    package static let commands: [Command] = [
        Command(
            words: ["replay"], summary: "print events in log order, one JSON object per line",
            details: """
                If the connection is lost, it reconnects and continues after the last row.

                Each row is printed once and whole. A followed stream that is silent for 60 seconds
                counts as lost. Exits with 1 if it finds a restored log after reconnecting.

                --subscription reads pages of up to 10,000 rows. It acknowledges each once it is synced
                to the file or has been read from the pipe, so a killed command repeats up to a page.

                --dry-run takes no lease. It is a plain replay with the subscription's position and
                conditions. So it refuses two filters of one name, and can show a restart row from
                before the subscription began. If your token sees more than the subscription, removal
                rows may differ, and so may old revisions that changed an event's application.
                """,
            flags: Flag.connection + Flag.selection + [
                .start("begin at"),
                .value(
                    "subscription", "NAME",
                    "print what this subscription has not read, and acknowledge it"
                ).withoutVariable,
                .toggle("dry-run", "with --subscription: only print, and acknowledge nothing"),
                .value(
                    "log", "NAME",
                    "fail unless the gateway serves this log (see the header Daybook-Log)"),
                .value("until", "SEQ", "end before this sequence"),
                .value("newest", "N", "begin with the last N matching events"),
                .value("unique-id", "ID", "only the revisions of this event"),
                .value("resource", "NAME", "audit_events_fmp (default), administration or all"),
                .value("recorded-since", "TIME", "reached Daybook at or after TIME")
                    .withoutVariable,
                .value("recorded-until", "TIME", "reached Daybook before TIME").withoutVariable,
                .value(
                    "query-time", "TIME", "count relative times in --query from here (default: now)"
                ),
                .filter, .writtenBy,
                .text, .textAttribute,
                .value(
                    "fields", "NAMES", "only these fields, with commas; `posted`: those of a post"
                ).withoutVariable,
                .toggle("include-removed", "also list removed revisions, without their content")
                    .withoutVariable,
                .toggle("removals", "add rows that say which events to delete from a copy"),
                .toggle("follow", "keep printing events as they are recorded"),
                .toggle("stale", "read from one node without a majority; may miss recent events"),
                .value(
                    "out", "FILE", "output file, which must not exist (default: standard output)"),
                Flag.wait,
            ],
            examples: [
                "daybook replay --from 1000 --until 2000 > part.ndjson",
                "daybook replay --from yesterday",
                "daybook replay --subscription warehouse --follow",
                "daybook replay --subscription warehouse --dry-run",
                "daybook replay --unique-id nightly-import-17",
                "daybook replay --fields posted,outcome",
                "daybook replay --follow --newest 20",
                "daybook replay --follow --resource all",
                "daybook replay --follow --removals",
                "daybook replay --filter host_name:fms01 --filter longer_than:60",
                "daybook replay --follow --query 'outcome:failed -script:Test*'",
            ], run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let subscription = arguments.value("subscription")
        if subscription != nil { try SubscriptionReplay.validate(arguments) }
        guard subscription != nil || arguments.origins["dry-run"] != .flag else {
            throw UsageError("--dry-run needs --subscription: no other replay changes anything")
        }
        var query = try ReplayQuery(arguments, takesTime: true)
        let wait = try arguments.waitSeconds() ?? Patience.standardSeconds
        let log: LogName? = try arguments.value("log").map { text throws(UsageError) in
            guard let name = LogName(text) else {
                throw UsageError("--log takes 32 hexadecimal digits, as in the header Daybook-Log")
            }
            return name
        }
        let client = try HTTPClient(arguments)
        client.log = log
        if let subscription, arguments.isSet("dry-run") {
            query = try ReplayQuery(previewing: subscription, follows: query.isFollowing, client)
        }
        let output =
            try arguments.value("out").map { path throws(SystemError) in
                try OutputFile(creating: path)
            } ?? OutputFile()
        if let subscription, !query.isPreview {
            var replay = try SubscriptionReplay(subscription, client, to: output, arguments)
            try replay.carryOut()
            return .done
        }
        var run = ReplayRun(
            client: client, query: query, output: output,
            patience: Patience(seconds: wait))
        try run.carryOut()
        if query.fromTime != nil, !run.hasRows {
            Warnings.print(
                "note: no revision matches; --from goes by when Daybook recorded it, --since by its start"
            )
        }
        return .done
    }
}

/// The destination of a replay's rows.
protocol RowOutput: ~Copyable {
    /// Announces that the rows end before this sequence.
    mutating func expect(until: UInt64)
    /// Announces the query that selects the rows.
    mutating func expect(_ query: RequestedQuery)
    /// Writes the complete rows in `range`.
    mutating func write(_ rows: [UInt8], _ range: Range<Int>) throws(SystemError)
    /// Takes the counts of omitted revisions from an export's last line.
    mutating func report(_ leftOut: LeftOut, countsErasures: Bool)
    /// Tells the output why events may be missing. Returns the reasons that the caller should print
    /// as warnings.
    mutating func report(_ missing: MissingEvents) -> MissingEvents
    /// Completes the output after the last row.
    mutating func finish() throws(SystemError)
}

extension RowOutput where Self: ~Copyable {
    mutating func expect(_ query: RequestedQuery) {}
    mutating func report(_ leftOut: LeftOut, countsErasures: Bool) {}
    mutating func report(_ missing: MissingEvents) -> MissingEvents { missing }
}

extension OutputFile: RowOutput {
    func expect(until: UInt64) {}
}

/// The parameters of a replay or export request.
struct ReplayQuery: Sendable {
    /// Whether this is an export, which reads a snapshot of the log and ends with a summary line.
    var isExport = false
    /// The output format; used only by exports.
    var format = "ndjson"
    var revisions: String?
    var asOf: String?
    var writtenBy: String?
    var fields: RowFields?
    var isComplete: Bool = false
    var omitsNames: Bool = false
    var includesRemoved: Bool = false
    /// The original first sequence of a resumed export, from which its totals count.
    var countFrom: UInt64?
    /// The next sequence to request; nil for the start of the log.
    var from: UInt64?
    /// The time from which a replay is requested while `from` is not known.
    var fromTime: String?
    var until: UInt64?
    /// The number of most recent matches to start with; nil once a row has arrived.
    var newest: UInt64?
    var uniqueID: String?
    var resource: String?
    /// The query text, sent as the parameter `q`.
    var text: String = ""
    /// The reference time for relative times in the query. Defaults to the time that the gateway
    /// reports in its first response.
    var queryTime: String?
    /// Names and values of further parameters.
    var conditions: [(name: String, value: String)] = []
    var wantsRemovals: Bool = false
    var isFollowing = false
    var isStale = false
    /// Whether it shows what a subscription has not read.
    var isPreview: Bool = false

    init() {}

    init(_ arguments: Arguments, takesTime: Bool = false) throws(UsageError) {
        if takesTime, let start = try arguments.start(limit: .max - 1), UInt64(start) == nil {
            fromTime = start
        } else {
            from = try arguments.number("from", in: 0...(.max - 1))
        }
        until = try arguments.number("until", in: 0...(.max - 1))
        newest = try arguments.number("newest", in: 0...UInt64(UInt32.max))
        uniqueID = arguments.value("unique-id")
        text = try arguments.query() ?? ""
        queryTime = try arguments.time("query-time")
        resource = arguments.value("resource")
        revisions = arguments.value("revisions")
        asOf = try arguments.asOf()
        writtenBy = try arguments.writtenBy()
        fields = try arguments.value("fields").map(Self.fields(in:))
        includesRemoved = arguments.isSet("include-removed")
        let resources = ["audit_events_fmp", "administration", "all"]
        if let resource, !resources.contains(resource) {
            throw UsageError("--resource must be one of \(resources.joined(separator: ", "))")
        }
        let times = try ["since", "until"].map { end throws(UsageError) in
            try arguments.time("recorded-\(end)").map { "recorded_\(end):\($0)" }
        }
        for text in try arguments.filters() + times.compactMap(\.self) {
            let filter = try FilterArgument(text)
            guard !conditions.contains(where: { $0.name == filter.name }) else {
                throw UsageError(
                    "the condition \(filter.name) is given twice: use only one flag for it")
            }
            conditions.append((filter.name, filter.value))
        }
        if let term = arguments.value("search") { conditions.append(("search.term", term)) }
        if let name = arguments.value("attribute") {
            conditions.append(("search.attributes", name))
        }
        wantsRemovals = arguments.isSet("removals")
        isFollowing = arguments.isSet("follow")
        isStale = arguments.isSet("stale")
    }

    private static func fields(in list: String) throws(UsageError) -> RowFields {
        do { return try RowFields(list: list) } catch {
            let fault = error.name.isEmpty ? "an empty name" : "the unknown name \"\(error.name)\""
            let known = RowFields.names.joined(separator: ", ")
            throw UsageError("--fields has \(fault): choose from \(known)")
        }
    }

    var request: HTTPRequest {
        HTTPRequest(target: target, headers: isExport ? [] : [("Prefer", "closing-row")])
    }

    private var target: String {
        var parts = [isExport ? "format=\(format)" : "keep_alive=true"]
        if isComplete { parts.append("complete=true") }
        if omitsNames { parts.append("omit_names=true") }
        if let asOf { parts.append("as_of=\(PercentEncoding.encode(asOf))") }
        if let writtenBy { parts.append("written_by=\(writtenBy)") }
        if let fields { parts.append("fields=\(fields.list)") }
        if let revisions { parts.append("revisions=\(revisions)") }
        if includesRemoved { parts.append("include_removed=true") }
        if let countFrom { parts.append("count_from=\(countFrom)") }
        if let from = from.map(String.init) ?? fromTime {
            parts.append("from=\(PercentEncoding.encode(from))")
        }
        if let until { parts.append("until=\(until)") }
        if let newest { parts.append("newest=\(newest)") }
        if let uniqueID { parts.append("unique_id=\(PercentEncoding.encode(uniqueID))") }
        if let resource { parts.append("resource=\(resource)") }
        if !text.isEmpty { parts.append("q=\(PercentEncoding.encode(text))") }
        if let queryTime { parts.append("query_time=\(PercentEncoding.encode(queryTime))") }
        for (name, value) in conditions {
            parts.append("\(PercentEncoding.encode(name))=\(PercentEncoding.encode(value))")
        }
        if wantsRemovals { parts.append("removals=true") }
        if isFollowing { parts.append("follow=true") }
        if isStale { parts.append("stale=true") }
        let path = isExport ? "/v1/export" : "/v1/events"
        return "\(path)?\(parts.joined(separator: "&"))"
    }
}

/// A running replay, which reconnects and resumes after interruptions.
struct ReplayRun<Output: RowOutput & ~Copyable>: ~Copyable {
    /// The size limit of a row in bytes. Daybook never sends a longer one.
    static var rowLimit: Int { 4 * 1_024 * 1_024 }
    /// The idle time after which `--follow` reconnects, because the connection may be dead.
    static var followNanoseconds: UInt64 { 60_000_000_000 }
    /// The prefix of the last line of an export or a replay.
    private var closingRow: [UInt8] { Array("{\"\(query.isExport ? "export" : "replay")\":".utf8) }

    private let client: HTTPClient
    private var query: ReplayQuery
    private var output: Output
    private var patience: Patience
    /// Whether the closing row has arrived.
    private var isWhole = false
    private(set) var hasRows: Bool = false
    private var warnings = Warnings()
    private var damage: DamageWatch = .init()

    init(
        client: HTTPClient, query: ReplayQuery, output: consuming Output, patience: Patience
    ) {
        self.client = client
        self.query = query
        self.output = output
        self.patience = patience
    }

    /// Prints all rows. With `follow`, it returns only if `until` is set.
    mutating func carryOut() throws {
        while true {
            let interruption = try printRows()
            guard let interruption else { break }
            let now = Clock.monotonicNanoseconds()
            guard
                let pause = patience.pause(
                    now: now, retryAfterSeconds: interruption.retryAfterSeconds)
            else { throw giveUp(interruption.reason) }
            client.pause(nanoseconds: pause)
        }
        try output.finish()
    }

    private struct Interruption {
        let reason: String
        var retryAfterSeconds: UInt64?
    }

    /// Prints the rows of one response. Returns why it was interrupted, or nil if the replay is
    /// done.
    private mutating func printRows() throws -> Interruption? {
        let idle = query.isFollowing ? Self.followNanoseconds : HTTPClient.idleNanoseconds
        var bytes: [UInt8] = []
        var hasBegun: Bool = false
        var hasClosingRow: Bool = query.isExport
        do {
            let head = try client.send(query.request)
            guard head.status == 200 else {
                let body = try client.collectBody(limit: HTTPClient.answerLimit)
                let refusal = ServiceRefusal(head, body, givenFlags: client.givenFlags)
                if refusal.isOtherLog { throw otherLogFailure(refusal) }
                guard refusal.isTransient, refusal.reason != .upgradeUnfinished else {
                    throw refusal.failure
                }
                damage.noteFailure(refusal)
                return Interruption(
                    reason: refusal.description, retryAfterSeconds: refusal.retryAfterSeconds)
            }
            try query.request.validateResponse(head)
            keepQueryTime(of: head)
            // After a reconnect, a relative time would mean a later sequence.
            query.from = query.from ?? head.value("daybook-from").flatMap { UInt64($0) }
            try refuseStartBeyondEnd(head)
            if query.wantsRemovals, !query.isPreview { printResumeNote(head) }
            hasBegun = true
            if head.value("daybook-closing-row") != nil { hasClosingRow = true }
            if query.isExport, let until = head.value("daybook-until").flatMap({ UInt64($0) }) {
                query.until = until
                output.expect(until: until)
            }
            if !query.isExport { warnOfMissing(head) }
            if query.isFollowing { patience.progress() }
            while try client.readBody(into: &bytes, idleNanoseconds: idle) {
                try printWhole(&bytes)
            }
        } catch let failure as HTTPFailure {
            // The rows before a closing row have not moved `query.from`, and must not be read again.
            if isWhole { return nil }
            if hasBegun { damage.noteBreak() } else { damage.noteFailure(nil) }
            return Interruption(reason: "\(failure)")
        }
        damage.noteProgress()
        guard bytes.isEmpty else { return Interruption(reason: "the last row is incomplete") }
        guard !hasClosingRow || isWhole else {
            let stream = query.isExport ? "export" : "replay"
            return Interruption(reason: "the \(stream)'s last line is missing")
        }
        let isOver = !query.isFollowing || query.until != nil
        return isOver ? nil : Interruption(reason: "the stream ended")
    }

    /// If the replay starts at sequence 0, prints the `--log` flag needed to resume it later.
    private func printResumeNote(_ head: HTTPResponseHead) {
        guard query.from ?? 0 == 0, let log = LogName(head) else { return }
        Warnings.print("note: to continue this copy later, use --log \(log) together with --from")
    }

    /// Saves the gateway's query time, so that relative times mean the same after a reconnect.
    private mutating func keepQueryTime(of head: HTTPResponseHead) {
        guard !query.text.isEmpty, let text = head.value("daybook-query-time"),
            let time = RFC3339.timestamp(text)
        else { return }
        query.queryTime = text
        output.expect(RequestedQuery(query.text, time: time))
    }

    /// Prints the complete rows and removes them from `bytes`.
    private mutating func printWhole(_ bytes: inout [UInt8]) throws {
        // Empty lines are keep-alives: the gateway is still searching.
        let signs = bytes.prefix { $0 == 0x0A }.count
        if signs > 0 {
            patience.progress()
            damage.noteProgress()
        }
        bytes.removeFirst(signs)
        guard let feed = bytes.lastIndex(of: 0x0A) else {
            guard bytes.count <= Self.rowLimit else { throw HTTPFailure.tooLong(Self.rowLimit) }
            return
        }
        let start = bytes[..<feed].lastIndex(of: 0x0A).map { $0 + 1 } ?? 0
        var next = query.from
        isWhole = bytes[start...].starts(with: closingRow)
        if isWhole, query.isExport {
            let (leftOut, countsErasures) = try Self.removals(in: Array(bytes[start..<feed]))
            output.report(leftOut, countsErasures: countsErasures)
        } else if !isWhole {
            let last = try JSONAnswer(Array(bytes[start..<feed]))
            guard let sequence = UInt64(last.text("sequence", last.document.root)), sequence < .max
            else {
                throw CommandFailure(.notReady, "the gateway sent a row without a valid sequence")
            }
            next = sequence + 1
        }
        do throws(SystemError) {
            try output.write(bytes, 0..<(isWhole ? start : feed + 1))
        } catch {
            throw CommandFailure(.local, "\(error)\(place)")
        }
        if !isWhole || start > 0 { hasRows = true }
        if next != query.from {
            if query.isExport { query.countFrom = query.countFrom ?? query.from ?? 0 }
            query.from = next
            query.newest = nil
            damage.noteProgress()
        }
        bytes.removeSubrange(0...feed)
        patience.progress()
    }

    /// Parses the counts of removed revisions in an export's last line.
    static func removals(
        in line: [UInt8]
    ) throws(CommandFailure) -> (leftOut: LeftOut, countsErasures: Bool) {
        let end = try JSONAnswer(line)
        guard let totals = end.member("export", end.document.root),
            let counts = end.member("left_out", totals),
            let compacted = UInt64(end.text("compacted", counts)),
            let erased = UInt64(end.text("erased", counts))
        else {
            throw CommandFailure(
                .notReady, "the gateway ended the export without counting the removed revisions")
        }
        let countsErasures: Bool = end.member("erasures_counted", totals) == nil
        var leftOut = LeftOut(
            compacted: compacted, erased: erased, expired: UInt64(end.text("expired", counts)) ?? 0)
        leftOut.noteMissing(end, totals)
        return (leftOut, countsErasures)
    }

    private mutating func warnOfMissing(_ head: HTTPResponseHead) {
        var leftOut = LeftOut()
        leftOut.noteExpiry(
            before: head.value("daybook-expired-before") ?? "",
            recordedThrough: head.value("daybook-expired-through") ?? "",
            inPeriod: head.value("daybook-expired-in-period") ?? "")
        if let warning = leftOut.expiryWarning { warnings.printOnce(warning) }
        let missing = output.report(MissingEvents(header: head.value("daybook-may-lack") ?? ""))
        for warning in missing.subtracting(.expired).warnings { warnings.printOnce(warning) }
    }

    /// Such a position is a mistake or belongs to another log, and would skip the next events.
    private func refuseStartBeyondEnd(_ head: HTTPResponseHead) throws(CommandFailure) {
        guard let from = query.from, let end = head.value("daybook-end") else { return }
        throw CommandFailure(
            .refused,
            "--from \(from) is beyond the end of the log, whose next sequence is \(end). "
                + "Was the log restored? A date is written as 2026-03-01")
    }

    private func otherLogFailure(_ refusal: ServiceRefusal) -> CommandFailure {
        if query.wantsRemovals {
            let advice =
                "Empty the copy and replay from 0. To continue a copy of this log, add --log NAME"
            return CommandFailure(.refused, "\(refusal.failure). \(advice)")
        }
        let advice: String =
            query.isFollowing || query.from != nil && !query.isExport
            ? "A restored log reuses sequences, starting at its cluster-restored event: replay "
                + "from that event, or from 0"
            : "Run the command again, without --log if you gave it"
        return CommandFailure(.refused, "\(refusal.failure). \(advice)")
    }

    private func giveUp(_ reason: String) -> CommandFailure {
        if let failure = damage.failure(asking: client) {
            let next: String = resumingFlags.map { ". After the repair, continue with \($0)" } ?? ""
            return CommandFailure(failure.code, "\(failure)\(next)")
        }
        return CommandFailure(
            .notReady, Printable.text("no progress for too long (\(reason))\(place)"))
    }

    /// The end of an error message, with the flags that resume the replay; may be empty.
    private var place: String { resumingFlags.map { "; go on with \($0)" } ?? "" }

    private var resumingFlags: String? {
        guard let from = query.from, !query.isExport else { return nil }
        let time: String = query.queryTime.map { " --query-time \($0)" } ?? ""
        return "--from \(from)" + (client.log.map { " --log \($0)" } ?? "") + time
    }
}
