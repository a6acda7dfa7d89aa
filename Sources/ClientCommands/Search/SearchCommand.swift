import Bytes
import JSON
import Linux
import Queries
import Records
import Times

/// `daybook search`: the newest revisions of events that match.
package enum SearchCommand {
    package static let commands: [Command] = [
        Command(
            words: ["search"], operands: "[TERM]", operandCount: 1, isLastOptional: true,
            summary: "search events, and show the newest revision of each",
            details: """
                Looks for TERM in the text attributes. Case is ignored, accents are not. Without
                TERM, only --query and the filters apply. All pages show the log as it was at the
                first page, and relative times count from then.
                """,
            flags: Flag.connection + [
                .repeated(
                    "attribute", "NAME",
                    "search only this attribute: unique_id, script_name, host_name, file_name, "
                        + "notes, updated_in"),
                .query, .filter,
                .value("sort", "NAME", "sequence (default), start_time or recorded_at"),
                .value("order", "ORDER", "desc (default, newest first) or asc"),
                .value("limit", "N", "maximum number of events, 0 for all (default: 50)"),
                .value(
                    "after", "CURSOR",
                    "continue an earlier search with the same term, query, filters and order"),
                .toggle("count", "print only the number of matches"), .json,
            ],
            examples: [
                "daybook search import --attribute script_name --filter running",
                "daybook search --filter since:2026-11-24 --filter until:2026-11-25 --limit 0 "
                    + "--json",
                "daybook search --query 'order 48213 host:(fm1 OR fm2) started:>-7d'",
                "daybook search error --attribute notes --count",
                "daybook search --filter not_host_name:fms01 --filter recorded_since:2026-11-24",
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
        return arguments.isSet("count")
            ? try count(query, client) : try list(query, client, arguments)
    }

    /// After an empty result: a term is one text, also if it looks like a query.
    static func hint(at term: String?) {
        guard let term, let typed = try? TypedQuery(term, now: .now, times: TimeReading()) else {
            return
        }
        if case .term(.word(let word)) = typed.query.expression, typed.hint == nil,
            word.folded.count == term.utf8.count
        {
            return
        }
        Warnings.print(
            "hint: \(EventQuery.quote(term)) was searched for as one text; for a query, use "
                + "--query \(ShellWord.quoted(term))")
    }

    /// Prints rows until there are as many as wanted, or no more.
    private static func list(
        _ query: SearchQuery, _ client: HTTPClient, _ arguments: Arguments
    ) throws -> ExitCode {
        var table = Self.table
        var query = query
        var shown: UInt64 = 0
        var expiry: ExpiryWarning?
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
                } else {
                    table.append(cells(row, page.answer))
                }
            }
            shown += UInt64(page.rows.count)
            expiry = page.expiry ?? expiry
            try pages.advance(to: page.next)
            query.after = page.next
            if query.isWaiting(for: shown), !page.isComplete {
                progress.show("\(Counted.text(shown, "event")) so far", page)
            }
        } while query.isWaiting(for: shown)
        if !arguments.isSet("json") {
            StandardStream.output.write(table.text())
        }
        if shown == 0, arguments.value("after") == nil { hint(at: query.term) }
        // Newest first, the expired events would come last.
        if query.after == nil || query.order == "asc" { expiry?.print() }
        if let after = query.after {
            StandardStream.error.write("there may be more: go on with --after \(after)\n")
            // The cursor belongs to these times, which the next command would compute anew.
            for (given, sent) in zip(arguments.all("filter"), query.filters) where given != sent {
                StandardStream.error.write("  and with --filter \(sent) in place of \(given)\n")
            }
        }
        return .done
    }

    private static func count(_ query: SearchQuery, _ client: HTTPClient) throws -> ExitCode {
        var query = query
        (query.counts, query.size) = (true, 1)
        var expiry: ExpiryWarning?
        var pages = PageWatch()
        var progress = SearchProgress(query)
        defer { progress.clear() }
        query.seconds = progress.seconds
        while true {
            let page = try SearchPage(try client.answer(to: query.request))
            progress.clear()
            expiry = page.expiry ?? expiry
            if page.isComplete || page.next == nil {
                StandardStream.output.write("\(page.count)\n")
                if page.count == "0" { hint(at: query.term) }
                expiry?.print()
                return .done
            }
            progress.show("\(page.count) so far", page)
            try pages.advance(to: page.next)
            query.after = page.next
        }
    }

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
            answer.text(writer, row), notes(row, answer),
        ]
    }

    /// The beginning of the notes, on one line.
    private static func notes(_ row: Int, _ answer: JSONAnswer) -> String {
        let notes: [String] = answer.elements("notes", row).prefix(notesWidth).map {
            answer.document.string($0, from: answer.bytes.span) ?? answer.raw($0)
        }
        let words: [Substring] = notes.joined(separator: "; ").prefix(4 * notesWidth)
            .split(whereSeparator: \.isWhitespace)
        return words.isEmpty ? "-" : Table.shorten(words.joined(separator: " "), to: notesWidth)
    }
}

/// What is searched for.
struct SearchQuery: Equatable, Sendable {
    var term: String?
    var query: String = ""
    var attributes: [String] = []
    var filters: [String] = []
    var sort: String?
    var order = "desc"
    /// 0: all.
    var limit = SearchCommand.standardLimit
    var size: UInt64 = SearchCommand.pageSize
    var after: String?
    var counts = false
    /// Seconds after which an answer comes, whole or not; nil: when it is whole.
    var seconds: UInt64?

    /// For whether any event matches.
    init(filter: String) { (filters, size) = ([filter], 1) }

    init(_ arguments: Arguments) throws(UsageError) {
        term = arguments.positional.first
        query = arguments.query ?? ""
        attributes = arguments.all("attribute")
        filters = arguments.filters
        sort = arguments.value("sort")
        order = arguments.value("order") ?? order
        limit = try arguments.number("limit", in: 0...1_000_000_000) ?? limit
        after = arguments.value("after")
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
            contentType: "application/json", body: body, hasQuery: !query.isEmpty)
    }

    private var body: [UInt8] {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        if let term { object.member("search.term", term, to: &body) }
        if !query.isEmpty { object.member("q", query, to: &body) }
        Self.append(attributes, as: "search.attributes", &object, to: &body)
        Self.append(filters, as: "filters", &object, to: &body)
        if counts { object.member("count", true, to: &body) }
        object.member("page.size", size, to: &body)
        if let after { object.member("page.after", after, to: &body) }
        if let seconds { object.member("page.seconds", seconds, to: &body) }
        if let sort { object.member("sort.by", sort, to: &body) }
        object.member("sort.order", order, to: &body)
        object.close(to: &body)
        return body
    }

    private static func append(
        _ texts: [String], as name: StaticString, _ object: inout JSONObjectWriter,
        to body: inout [UInt8]
    ) {
        guard !texts.isEmpty else { return }
        object.member(name, texts, to: &body)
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
    let expiry: ExpiryWarning?

    init(_ bytes: [UInt8]) throws(CommandFailure) {
        answer = try JSONAnswer(bytes)
        let data = try DirectoryCall.data(answer)
        rows = answer.elements("results", data)
        count = answer.text("count", data)
        isComplete = answer.isTrue("complete", data)
        expiry = ExpiryWarning(answer, data)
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
