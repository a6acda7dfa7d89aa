import CommandLine
import JSON
import Linux
import Queries
import Records
import Times

/// The matches of an erasure's selecting flags: events, and the cluster's own records.
struct ErasureSelection {
    /// The conditions of `--search` and the filters.
    private let replay: ReplayQuery
    private let matches: QueryMatches?
    /// The query that also matches inside words; nil if that is the given one.
    private let widenedQuery: String?
    private let term: String?
    /// The search term, or else the values of the filters.
    private let texts: [String]
    private let client: HTTPClient
    /// All conditions as the gateway has read them.
    let understood: String
    /// Why an exclusion spares no event.
    let idleExclusions: [String]

    init(_ arguments: Arguments, _ client: HTTPClient) throws {
        replay = try ReplayQuery(arguments)
        let query: String? = try arguments.query()
        let filters = try zip(arguments.givenFilters, arguments.filters()).map {
            try Self.understand($0, sent: $1, client)
        }
        matches = try query.map { try QueryMatches($0, client) }
        term = arguments.value("search")
        let hasText = matches?.texts.isEmpty == false || arguments.value("search") != nil
        widenedQuery = try hasText ? Self.widen(query, client) : nil
        texts = Self.texts(arguments)
        self.client = client
        idleExclusions =
            try arguments.all("filter").compactMap { try Self.idleExclusion(filter: $0, client) }
            + (matches?.warnings ?? [])
        let place = arguments.value("attribute").map { " in \($0)" } ?? ""
        let text = term.map { "the text \(EventQuery.quote($0))\(place)" }
        let conditions = ([text] + filters + [matches?.understood]).compactMap(\.self)
        understood = conditions.map { conditions.count > 1 ? "(\($0))" : $0 }.joined(
            separator: " AND ")
    }

    /// Also makes sure that the gateway matches whole words.
    private static func widen(_ query: String?, _ client: HTTPClient) throws -> String? {
        let request = IdempotentRequest.post("/v1/erasures/plan", ["q": query ?? "id:*"])
        let plan: JSONAnswer
        do throws(CommandFailure) {
            plan = try JSONAnswer(try client.answer(to: request))
        } catch {
            // Whoever may not erase can still try a --search.
            guard error.isDenied else { throw error }
            return nil
        }
        guard let widened = plan.optionalText("widened", plan.document.root) else {
            throw CommandFailure(
                .refused,
                "the gateway is too old to match whole words: upgrade it; nothing was erased")
        }
        return widened == plan.text("understood", plan.document.root) ? nil : widened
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
    private static func understand(_ given: GivenFilter, sent: String, _ client: HTTPClient) throws
        -> String
    {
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
        let request = IdempotentRequest.post("/v1/erasures/plan", ["q": term])
        // A failure recurs when the events are listed.
        guard let plan = try? JSONAnswer(try client.answer(to: request)) else { return filter }
        return plan.optionalText("understood", plan.document.root) ?? filter
    }

    private static func texts(_ arguments: Arguments) -> [String] {
        if let term = arguments.value("search") { return [term] }
        return arguments.all("filter").compactMap { filter in
            guard let (condition, value) = EventCondition.named(in: filter), condition.quotesEvents,
                !filter.hasPrefix("not_"), value != ""
            else { return nil }
            return value
        }
    }

    private var search: TextCondition? { term.flatMap { TextCondition(erasing: $0) } }

    /// The texts that are to be erased, without stars.
    var allTexts: [String] {
        (search.map { [String(decoding: $0.folded, as: UTF8.self)] } ?? texts)
            + (matches?.texts ?? [])
    }

    func events() throws -> MatchedEvents { try events(replay, matches) }

    /// The events that match only if a text may lie inside a word; nil if every text may, or if the
    /// stars would make the text or query too long to search for.
    func insideWords(beside matched: MatchedEvents, _ arguments: Arguments) throws -> InsideWords? {
        var (widened, flags) = (replay, arguments)
        if let term, let ends = search?.wordEnds, !ends.isEmpty {
            let starred =
                (ends.contains(.start) ? "*" : "") + term + (ends.contains(.end) ? "*" : "")
            guard starred.utf8.count <= Limits.longStringBytes else { return nil }
            widened.conditions = replay.conditions.map {
                ($0.name, $0.name == "search.term" ? starred : $0.value)
            }
            flags = flags.setting("search", to: starred)
        } else if widenedQuery == nil {
            return nil
        }
        guard widenedQuery?.utf8.count ?? 0 <= QueryLimits.bytes else { return nil }
        if let widenedQuery { flags = flags.setting("query", to: widenedQuery) }
        let all = try events(widened, widenedQuery.map { try QueryMatches($0, client) } ?? matches)
        // As in `quotes`, the cluster's own records are searched for the term, or else for the query.
        let parameter: StaticString = term == nil ? "q" : "search.term"
        let counts = try [term ?? matches?.query, flags.value("search") ?? widenedQuery].map {
            try ErasedQuotes.count(of: $0 ?? "", as: parameter, client)
        }
        return InsideWords(
            among: all, beside: matched, records: max(counts[1] - counts[0], 0), selectedBy: flags)
    }

    /// Texts, names and recording times may match any revision. The other conditions say how a run went,
    /// which only its current revision knows.
    private func events(_ replay: ReplayQuery, _ matches: QueryMatches?) throws -> MatchedEvents {
        var (ofAny, ofCurrent): ([String], [String]) = (["search.term", "search.attributes"], [])
        for condition in EventCondition.all {
            switch condition.meaning {
            case .value(_, false), .since(true), .until(true): ofAny.append("\(condition.name)")
            default: ofCurrent.append("\(condition.name)")
            }
        }
        func list(_ names: [String], without others: [String], purpose: String) throws
            -> MatchedEvents?
        {
            guard replay.conditions.contains(where: { names.contains($0.name) }) else { return nil }
            let matched = MatchedEvents()
            var listing = replay
            listing.text = ""
            listing.conditions.removeAll { others.contains($0.name) }
            listing.conditions.append(("purpose", purpose))
            var run = ReplayRun(
                client: client, query: listing, output: MatchedRows(matched),
                patience: Patience(seconds: Patience.standardSeconds))
            try run.carryOut()
            return matched
        }
        let listed = try list(ofAny, without: ofCurrent, purpose: "erasure")
        let current = try list(ofCurrent, without: ofAny, purpose: "erasure-current")
        guard let matched = matches?.matched(within: listed) ?? listed else {
            return current ?? MatchedEvents()
        }
        if let current { matched.narrow(to: current) }
        return matched
    }

    /// Searches the cluster's own records. Only `--search` and `--query` with a reason erase them.
    func quotes(erasingFor reason: String?, retries: Bool) throws -> ErasedQuotes {
        var quotes = ErasedQuotes()
        let isSearch: Bool = term != nil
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
