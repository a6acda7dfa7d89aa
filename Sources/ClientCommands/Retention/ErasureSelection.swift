import CommandLine
import JSON
import Linux
import Queries
import Records
import Times

/// The matches of an erasure's selecting flags: events, and the cluster's own records.
struct ErasureSelection {
    /// The replay for `--search` and the filters; nil if there is only a query.
    private let listing: ReplayQuery?
    private let matches: QueryMatches?
    private let term: String?
    /// The search term, or else the values of the filters.
    private let texts: [String]
    private let client: HTTPClient
    private let period: ErasurePeriod
    /// All conditions as the gateway has read them.
    let understood: String
    /// Why an exclusion spares no event.
    let idleExclusions: [String]

    init(_ arguments: Arguments, _ client: HTTPClient) throws {
        var replay = try ReplayQuery(arguments)
        replay.text = ""
        let hasConditions: Bool = !replay.conditions.isEmpty
        replay.conditions.append(("purpose", "erasure"))
        let query: String? = try arguments.query()
        listing = query == nil || hasConditions ? replay : nil
        let filters = try zip(arguments.givenFilters, arguments.filters()).map {
            try Self.understand($0, sent: $1, client)
        }
        matches = try query.map { try QueryMatches($0, client) }
        term = arguments.value("search")
        texts = Self.texts(arguments)
        self.client = client
        idleExclusions =
            try arguments.all("filter").compactMap { try Self.idleExclusion(filter: $0, client) }
            + (matches?.warnings ?? [])
        period = ErasurePeriod(
            filters.filter { $0.hasPrefix("started:") } + [matches?.understood].compactMap(\.self))
        let place = arguments.value("attribute").map { " in \($0)" } ?? ""
        let text = term.map { "the text \(EventQuery.quote($0))\(place)" }
        let conditions = ([text] + filters + [matches?.understood]).compactMap(\.self)
        understood = conditions.map { conditions.count > 1 ? "(\($0))" : $0 }.joined(
            separator: " AND ")
    }

    private static func idleExclusion(filter: String, _ client: HTTPClient) throws -> String? {
        guard filter.hasPrefix("not_") else { return nil }
        var query = SearchQuery(filter: String(filter.dropFirst(4)))
        repeat {
            let page = try SearchPage(try client.answer(to: query.request))
            guard page.rows.isEmpty else { return nil }
            query.after = page.next
        } while query.after != nil
        return
            "--filter \(filter) spares nothing, because no event has exactly that name, in that case"
    }

    /// A filter of times as a term of a query. `sent` is the filter with its time as a moment.
    private static func understand(_ given: GivenFilter, sent: String, _ client: HTTPClient) throws -> String {
        let filter: String = given.filter
        guard let (condition, value) = EventCondition.named(in: filter), let value else {
            return filter
        }
        switch condition.meaning {
        case .since, .until: break
        default: return filter
        }
        if let reason = EventQuery.ambiguity(ofTime: value) {
            let name: String = given.flag == "filter" ? "filter \(condition.name)" : given.flag
            throw UsageError("--\(name): \(reason)")
        }
        let time = sent.drop { $0 != ":" }.dropFirst()
        let term = "\(condition.name):\(EventQuery.quote(String(time)))"
        let request = IdempotentRequest.post("/v1/erasures/plan", [("q", term)])
        // Older gateways cannot tell. Any other failure recurs when the events are listed.
        guard let plan = try? JSONAnswer(try client.answer(to: request)) else { return filter }
        return plan.optionalText("understood", plan.document.root) ?? filter
    }

    private static func texts(_ arguments: Arguments) -> [String] {
        if let term = arguments.value("search"), !term.isEmpty { return [term] }
        return arguments.all("filter").compactMap { filter in
            guard let (condition, value) = EventCondition.named(in: filter), condition.quotesEvents,
                !filter.hasPrefix("not_"), value != ""
            else { return nil }
            return value
        }
    }

    var allTexts: [String] { texts + (matches?.texts ?? []) }

    /// Filters and the members of notes are compared whole.
    private var matchesInsideWords: Bool {
        guard (term ?? "").isEmpty else { return true }
        guard let matches, !matches.texts.isEmpty else { return false }
        guard let typed = try? TypedQuery(matches.query, now: .now, times: TimeReading()) else {
            return true
        }
        var labels: [String] = []
        var words: [String] = []
        for term in typed.query.expression.terms {
            switch term {
            case .word(let text), .text(let text):
                words.append(String(decoding: text.folded, as: UTF8.self))
            case .member(let member):
                let path: [String] = member.path.map { String(decoding: $0, as: UTF8.self) }
                labels.append(path.joined(separator: ".").lowercased() + ":")
            default: break
            }
        }
        // `customer:ada` stands for the member, and for that text with its label.
        return words.contains { word in !labels.contains { word.hasPrefix($0) } }
    }

    /// Whether the reason contains a text that is to be erased.
    func isQuoted(in reason: String) -> Bool {
        allTexts.contains {
            TextCondition(term: $0, in: .all).isFound(in: Array(reason.utf8))
        }
    }

    func printWarnings(reason: String, explains: Bool) {
        if explains { Warnings.print("selecting events with \(understood)") }
        for warning in idleExclusions { Warnings.print("warning: \(warning)") }
        if isQuoted(in: reason) {
            StandardStream.error.write(
                "warning: --reason contains the text to be erased, and a reason stays in the log "
                    + "for good\n")
        }
        if explains, matchesInsideWords {
            StandardStream.error.write(
                "note: text also matches inside longer words, as ada@ does in nada@. Read the events "
                    + "with `daybook search` before you erase them\n")
        }
        if term == "" {
            StandardStream.error.write("warning: --search is empty, and matches every event\n")
        }
    }

    func warnOfCorrectedDates(among matched: MatchedEvents) {
        period.warnOfCorrected(among: matched, query: matches?.query, client)
    }

    func events() throws -> MatchedEvents {
        let matched = MatchedEvents()
        guard let listing else { return matches?.matched(within: nil) ?? matched }
        var replay: ReplayRun<MatchedRows> = ReplayRun(
            client: client, query: listing, output: MatchedRows(matched),
            patience: Patience(seconds: Patience.standardSeconds))
        try replay.carryOut()

        return matches?.matched(within: matched) ?? matched
    }

    /// Searches the cluster's own records. Only `--search` and `--query` with a reason erase them.
    func quotes(erasingFor reason: String?, retries: Bool) throws -> ErasedQuotes {
        var quotes = ErasedQuotes()
        let isSearch: Bool = !(term ?? "").isEmpty
        // Beside --search a query only narrows, as a filter does.
        let query: String? = matches.flatMap { isSearch || $0.texts.isEmpty ? nil : $0.query }
        // As with --search, the values of filters are not searched for if there is a text.
        for text in texts where query == nil {
            try quotes.search(
                for: text, as: "search.term", reason: isSearch ? reason : nil, retries: retries,
                client)
        }
        if !isSearch { quotes.keep(because: "only --search erases these") }
        if let query {
            try quotes.search(for: query, as: "q", reason: reason, retries: retries, client)
        }
        return quotes
    }
}
