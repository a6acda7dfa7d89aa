import Bytes
package import CommandLine
import JSON
import Linux
import Monitoring
import PeerWire
import Queries
import Records
import Times

/// `daybook search`: the newest revisions of events that match.
package enum SearchCommand {
    package static let commands: [Command] = [
        Command(
            words: ["search"], operands: "[TERM]", operandCount: 1, isLastOptional: true,
            summary: "find events, such as the runs that failed since yesterday",
            details: """
                Shows each matching event as it is now, the latest first. TERM is one exact text to
                find in names and notes, in any letter case. For separate words, use --query.
                `daybook history UNIQUE_ID` shows how an event was changed.

                On a terminal, a failure's reason stands below its row. In a pipe each event is one line
                with more columns. Those lines are printed 1,000 at a time, so later columns may be
                wider.
                """,
            flags: Flag.selection + [
                .asOf, .writtenBy,
                .value(
                    "revisions", "WHICH",
                    "newest, or any: list each revision that matches, also earlier ones (default: "
                        + "newest; any with --written-by)"
                ).withoutVariable,
                .value("limit", "N", "show at most N events, 0 for all (default: 50)"),
                .toggle("count", "print only the number of matches"), .json,
                .value(
                    "sort", "NAME", "sequence (default: as recorded), start_time or recorded_at"),
                .value("order", "ORDER", "desc (default, newest first) or asc"),
                .value(
                    "after", "CURSOR",
                    "show the next page; CURSOR is printed at the end of the previous one"),
                .repeated(
                    "attribute", "NAME",
                    "look for TERM only in unique_id, script_name, host_name, file_name, notes or "
                        + "updated_in"),
                .skipDamaged, .filter,
            ] + Flag.connection,
            examples: [
                "daybook search --query outcome:failed --since yesterday",
                "daybook search 48213",
                "daybook search --query outcome:failed --as-of 2026-03-31",
                "daybook search --query 'order 48213 host:(fm1 OR fm2)' --since 7d",
                "daybook search --since 2026-03-01 --before 2026-04-01 --count",
            ], run: run)
    ]

    /// Rows of one request, and at most where nothing is said.
    static let pageSize: UInt64 = 1_000
    static let standardLimit: UInt64 = 50
    /// Columns of the notes in the table. `--json` has all of them.
    private static let notesWidth: Int = 80

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let query = try SearchQuery(arguments)
        let client = try HTTPClient(arguments)
        guard arguments.isSet("count") else { return try list(query, client, arguments) }
        return try SlowReportNotice.during(client, mayDraw: false) {
            try count(query, client, arguments)
        }
    }

    private static func explain(_ arguments: Arguments, isResultEmpty: Bool) {
        let history = HistoryHints(arguments)
        history.print(isResultEmpty: isResultEmpty)
        guard isResultEmpty else { return }
        hint(at: arguments.positional.first)
        if let query = arguments.value("query"), let quoted = quotingName(in: query),
            (try? TypedQuery(query, now: .now, times: TimeReading()))?.hint == nil
        {
            Warnings.print(
                "hint: a name with spaces needs quotes: --query \(ShellWord.quoted(quoted))")
        }
        history.suggestEarlierRevisions()
        arguments.warnOfUnknownApplications()
    }

    /// `script:"Stock sync"` for `script:Stock sync`; nil if the query has any other form.
    private static func quotingName(in query: String) -> String? {
        let parts: [Substring] = query.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 2, ["script", "script_name", "file", "file_name"].contains(parts[0])
        else { return nil }
        let words: [Substring] = parts[1].split(separator: " ")
        let isName: Bool = words.allSatisfy { word in
            !["AND", "OR", "NOT"].contains(word) && !word.contains { "\"'()*=<>".contains($0) }
        }
        guard words.count > 1, isName else { return nil }
        return "\(parts[0]):\(EventQuery.quote(words.joined(separator: " ")))"
    }

    /// After an empty result: a term is one text, also if it looks like a query.
    static func hint(at term: String?) {
        guard let term, let typed = try? TypedQuery(term, now: .now, times: TimeReading()) else {
            return
        }
        if case .term(.word(let word)) = typed.query.expression, typed.hint == nil,
            word.folded.count == term.utf8.count
        {
            if let hint = typed.hint(isResultEmpty: true), let query = hint.query {
                Warnings.print("hint: \(hint.message); try --query \(ShellWord.quoted(query))")
            }
            return
        }
        Warnings.print(
            "hint: \(EventQuery.quote(term)) was searched for as one text; for a query, use "
                + "--query \(ShellWord.quoted(quotingName(in: term) ?? term))")
    }

    /// Prints rows until there are as many as wanted, or no more.
    private static func list(
        _ query: SearchQuery, _ client: HTTPClient, _ arguments: Arguments
    ) throws -> ExitCode {
        let isTerminal: Bool = StandardStream.output.isTerminal
        var table: Table = isTerminal ? terminalTable(for: query) : Self.table
        var query = query
        var shown: UInt64 = 0
        var missing = MissingWarning()
        var pages = PageWatch()
        var progress = SearchProgress(query)
        defer { progress.clear() }
        query.seconds = progress.seconds
        repeat {
            query.size = min(pageSize, query.limit == 0 ? pageSize : query.limit - shown)
            let page = try SearchPage(try client.answer(to: query.request))
            progress.clear()
            for row in page.rows {
                if arguments.isSet("json") {
                    StandardStream.output.write(page.answer.raw(row) + "\n")
                } else if isTerminal {
                    append(row, page.answer, for: query, to: &table)
                } else {
                    table.append(cells(row, page.answer))
                }
            }
            if !isTerminal, table.rowCount >= pageSize {
                StandardStream.output.write(table.drain())
            }
            shown += UInt64(page.rows.count)
            missing.add(page.missing)
            try pages.advance(to: page.next)
            query.after = page.next
            if query.isWaiting(for: shown), !page.isComplete {
                progress.show("\(Counted.text(shown, "event")) so far", page)
            }
        } while query.isWaiting(for: shown)
        if !arguments.isSet("json") {
            // A shortened unique_id would be of no use.
            StandardStream.output.write(
                isTerminal && shown == 0 ? "No events match.\n" : table.drain())
        }
        if arguments.value("after") == nil { explain(arguments, isResultEmpty: shown == 0) }
        // Newest first, the expired events would come last.
        missing.print(except: query.after == nil || query.order == "asc" ? [] : .expired)
        if let after = query.after {
            StandardStream.error.write(
                "there may be more: show all with --limit 0, or go on with --after \(after)\n")
            // The cursor belongs to these times, which the next command would compute anew.
            for (given, sent) in zip(arguments.givenFilters, query.filters)
            where given.isRelative && given.filter != sent {
                StandardStream.error.write(
                    "  and with --\(given.flag) \(given.value(in: sent)) in place of \(given.value)\n"
                )
            }
        }
        return .done
    }

    private static func count(
        _ query: SearchQuery, _ client: HTTPClient, _ arguments: Arguments
    ) throws -> ExitCode {
        var query = query
        (query.counts, query.size) = (true, 1)
        var missing = MissingWarning()
        var pages = PageWatch()
        var progress = SearchProgress(query)
        defer { progress.clear() }
        query.seconds = progress.seconds
        while true {
            let page = try SearchPage(
                try client.answer(to: query.request, idleNanoseconds: HTTPClient.reportNanoseconds))
            progress.clear()
            missing.add(page.missing)
            if page.isComplete || page.next == nil {
                StandardStream.output.write("\(page.count)\n")
                explain(arguments, isResultEmpty: page.count == "0")
                missing.print()
                return .done
            }
            progress.show("\(page.count) so far", page)
            try pages.advance(to: page.next)
            query.after = page.next
        }
    }

    private static func terminalTable(for query: SearchQuery) -> Table {
        Table(
            [
                ("STARTED", .left), ("OUTCOME", .left), ("LASTED", .right), ("SCRIPT", .left),
                ("HOST", .left), ("UNIQUE ID", .left),
            ] + (query.includesEarlier ? [("REVISION", .right)] : []))
    }

    /// Below the row is why the run failed, or else the beginning of its notes.
    private static func append(
        _ row: Int, _ answer: JSONAnswer, for query: SearchQuery, to table: inout Table
    ) {
        let remark: String = failure(row, answer) ?? notes(row, answer, isTerminal: true)
        let revision = query.includesEarlier ? [answer.text("revision", row)] : []
        table.append(
            [
                EventTimes.short(EventTimes.started(row, answer)), answer.text("outcome", row),
                EventTimes.lasted(row, answer), answer.text("script_name", row),
                answer.text("host_name", row), answer.text("unique_id", row),
            ] + revision, remarks: remark == "-" ? [] : [remark])
    }

    /// In the words of `daybook scripts` and of alerts; nil unless the run failed.
    private static func failure(_ row: Int, _ answer: JSONAnswer) -> String? {
        guard answer.text("outcome", row) == "failed", let notes = answer.member("notes", row)
        else {
            return nil
        }
        let index = Int(answer.text("outcome_note", row)) ?? 0
        return RunNotes(Array(answer.raw(notes).utf8)).failure(note: index).message
            .split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    /// Programs read this table from a pipe.
    private static var table: Table {
        Table([
            ("SEQUENCE", .right), ("UNIQUE ID", .left), ("REVISION", .right), ("STARTED", .left),
            ("LASTED", .right), ("OUTCOME", .left), ("SCRIPT", .left), ("HOST", .left),
            ("FILE", .left), ("WRITTEN BY", .left), ("NOTES", .left),
        ])
    }

    private static func cells(_ row: Int, _ answer: JSONAnswer) -> [String] {
        let writer: StaticString =
            answer.member("written_by_name", row) == nil ? "written_by" : "written_by_name"
        return [
            answer.text("sequence", row), answer.text("unique_id", row),
            answer.text("revision", row), EventTimes.started(row, answer),
            EventTimes.lasted(row, answer), answer.text("outcome", row),
            answer.text("script_name", row),
            answer.text("host_name", row), answer.text("file_name", row),
            answer.text(writer, row), notes(row, answer, isTerminal: false),
        ]
    }

    /// The beginning of the notes, on one line.
    private static func notes(_ row: Int, _ answer: JSONAnswer, isTerminal: Bool) -> String {
        let notes: [String] = answer.elements("notes", row).prefix(notesWidth).map {
            isTerminal
                ? NoteText.readable($0, answer)
                : answer.document.string($0, from: answer.bytes.span) ?? answer.raw($0)
        }
        var (line, width, needsSpace): (String, Int, Bool) = ("", 0, false)
        for (_, character) in zip(0..<4 * notesWidth, notes.joined(separator: "; ")) {
            guard width <= notesWidth else { break }
            if character.isWhitespace {
                needsSpace = !line.isEmpty
                continue
            }
            if needsSpace { line.append(" ") }
            line.append(character)
            (width, needsSpace) = (
                width + TerminalWidth.of(character) + (needsSpace ? 1 : 0), false
            )
        }
        return line.isEmpty ? "-" : Table.shorten(line, to: notesWidth)
    }
}

/// The parameters of a search request.
struct SearchQuery: Equatable, Sendable {
    var term: String?
    var query: String = ""
    var attributes: [String] = []
    var filters: [String] = []
    var asOf: String?
    var writtenBy: String?
    /// Whether earlier revisions match too.
    var includesEarlier: Bool = false
    var sort: String?
    var order = "desc"
    /// 0: all.
    var limit = SearchCommand.standardLimit
    var size: UInt64 = SearchCommand.pageSize
    var after: String?
    var counts = false
    var skipsDamage: Bool = false
    /// Seconds after which an answer comes, whole or not; nil: when it is whole.
    var seconds: UInt64?

    /// Creates a query that only tests whether any event matches.
    init(filter: String) { (filters, size) = ([filter], 1) }

    init(_ arguments: Arguments) throws(UsageError) {
        term = arguments.positional.first
        query = try arguments.query() ?? ""
        attributes = arguments.all("attribute")
        filters = try arguments.filters()
        asOf = try arguments.asOf()
        writtenBy = try arguments.writtenBy()
        let revisions = arguments.value("revisions") ?? (writtenBy == nil ? "newest" : "any")
        includesEarlier = revisions == "any"
        guard includesEarlier || revisions == "newest" else {
            throw UsageError("--revisions must be newest or any, not \"\(revisions)\"")
        }
        sort = arguments.value("sort")
        order = arguments.value("order") ?? order
        limit = try arguments.number("limit", in: 0...1_000_000_000) ?? limit
        after = arguments.value("after")
        skipsDamage = arguments.isSet("skip-damaged")
        guard order == "asc" || order == "desc" else {
            throw UsageError("--order must be asc or desc, not \"\(order)\"")
        }
        guard after == nil || !arguments.isSet("count") else {
            throw UsageError("--count cannot be combined with --after")
        }
    }

    /// Whether another page is to be asked for.
    func isWaiting(for shown: UInt64) -> Bool { after != nil && (limit == 0 || shown < limit) }

    var request: HTTPRequest {
        HTTPRequest(
            method: "POST", target: "/api/v1/audit_events_fmp/index",
            contentType: "application/json", body: body)
    }

    private var body: [UInt8] {
        JSONObject([
            "search.term": term, "q": query.isEmpty ? nil : query,
            "search.attributes": attributes.isEmpty ? nil : attributes,
            "filters": filters.isEmpty ? nil : filters, "as_of": asOf, "written_by": writtenBy,
            "revisions": includesEarlier ? "any" : nil, "skip_damaged": skipsDamage ? true : nil,
            "count": counts ? true : nil, "page.size": size, "page.after": after,
            "page.seconds": seconds, "sort.by": sort, "sort.order": order,
        ]).jsonBytes
    }
}

/// One answer of the index.
struct SearchPage {
    let answer: JSONAnswer
    let rows: [Int]
    let next: String?
    let count: String
    /// False when the service did not read all that the request needs.
    let isComplete: Bool
    /// How much of the log was read, where a service says it.
    let percent: Int64?
    let missing: MissingWarning

    init(_ bytes: [UInt8]) throws(CommandFailure) {
        answer = try JSONAnswer(bytes)
        let data = try DirectoryCall.data(answer)
        rows = answer.elements("results", data)
        count = answer.text("count", data)
        isComplete = answer.isTrue("complete", data)
        missing = MissingWarning(answer, data)
        percent = answer.member("searched", data).flatMap { [answer] searched in
            guard let events = Int64(answer.text("events", searched)),
                let all = Int64(answer.text("of", searched)), all > 0
            else { return nil }
            return all.dividingFullWidth(min(max(events, 0), all).multipliedFullWidth(by: 100))
                .quotient
        }
        next = answer.optionalText("next", data)
    }
}
