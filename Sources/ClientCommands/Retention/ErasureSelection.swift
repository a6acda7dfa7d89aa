import Linux
import Queries
import Records

/// What `--search`, `--filter` and `--query` of an erasure find: events, and the cluster's own records.
struct ErasureSelection {
    /// The replay for `--search` and `--filter`; nil if there is only a query.
    private let listing: ReplayQuery?
    private let matches: QueryMatches?
    private let term: String?
    /// The search term, or else the values of the filters.
    private let texts: [String]
    private let client: HTTPClient

    init(_ arguments: Arguments, _ client: HTTPClient) throws {
        var replay = try ReplayQuery(arguments)
        replay.text = ""
        let hasConditions: Bool = !replay.conditions.isEmpty
        replay.conditions.append(("purpose", "erasure"))
        let query: String? = arguments.value("query")
        listing = query == nil || hasConditions ? replay : nil
        matches = try query.map { try QueryMatches($0, client) }
        term = arguments.value("search")
        texts = Self.texts(arguments)
        self.client = client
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

    func printWarnings(reason: String, explains: Bool) {
        let texts = texts + (matches?.texts ?? [])
        let isQuoted: Bool = texts.contains {
            TextCondition(term: $0, in: .all).isFound(in: Array(reason.utf8))
        }
        if isQuoted {
            StandardStream.error.write(
                "warning: --reason contains the text to be erased, and a reason stays in the log "
                    + "for good\n")
        }
        if explains, !texts.isEmpty {
            StandardStream.error.write(
                "note: text also matches inside longer words, as ada@ does in nada@. Read the events "
                    + "with `daybook search` before you erase them\n")
        }
        if term == "" {
            StandardStream.error.write("warning: --search is empty, and matches every event\n")
        }
    }

    func events() throws -> MatchedEvents {
        let matched = MatchedEvents()
        guard let listing else { return matches?.matched(within: nil) ?? matched }
        var replay: ReplayRun<MatchedRows> = ReplayRun(
            client: client, query: listing, output: MatchedRows(matched),
            patience: Patience(
                seconds: Patience.standardSeconds, now: Clock.monotonicNanoseconds()))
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
