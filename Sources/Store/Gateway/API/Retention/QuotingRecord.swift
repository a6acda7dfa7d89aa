import Bytes
import JSON
import Queries
import Records
import Times

/// An administrative record that contains a text.
struct QuotingRecord: Sendable {
    /// Records that can quote events, and those of refusals. All others are the trail of who changed what, and stay.
    private static let erasableActions: Set<String> = [
        "events/export", "events/replay", "audit_events_fmp/index", "audit_events_fmp/counts",
        "subscriptions/create", "sinks/create", "sinks/update", "monitors/create",
        "monitors/update", "monitors/delete", "subscriptions/delete", "sinks/delete",
        "alerts/update", "monitors/mute",
        "sessions/refuse", "tokens/refuse",
    ]

    /// Parameters that hold a query, and those that hold a plain text to look for.
    private static let queryParameters: Set<String> = ["q", "query", "failed_query"]
    private static let termParameters: Set<String> = ["search.term", "search", "rules"]

    /// The parameters of reads, by action. Release 0.2.0 also recorded any others, which it ignored.
    private static let knownParameters: [String: Set<String>] = [
        "events/export": names(ExportRoutes.export),
        "events/replay": names(ReplayRoutes.replay),
        "cluster/backup": names(ClusterRoutes.files),
        "audit_events_fmp/read": names(EventRoutes.nativeRead).union([
            "view", "application", ParameterName.applicationView.text,
            ParameterName.sessionView.text,
        ]),
    ]

    private static func names(_ route: Route) -> Set<String> {
        Set(route.query.filter { $0.place == .query }.map { "\($0.name)" })
    }

    let sequence: Sequence
    let action: String
    let subject: String
    let recordedAt: String
    /// Whether the text is in a search term, a query, a value that events were compared with, or an
    /// ignored parameter.
    let isErasable: Bool
    /// Whether it stays only because it quotes too little of a query.
    let isSpared: Bool
    /// A JSON object without the text: who did what, and when.
    let summary: String

    /// Reads a row of a replay; nil if neither its subject nor a value of its details has the text.
    /// `applications` are the slugs of those that exist.
    init?(_ row: [UInt8], containing text: QuotedText, applications: Set<String>) {
        var document = JSONDocument()
        guard (try? document.parse(row.span)) != nil,
            let details = document.member("details", of: document.root, in: row.span)
        else { return nil }
        let json = Row(bytes: row, document: document)
        let has: (String) -> Bool = { text.isFound(in: Array($0.utf8)) }
        action = json.string("action", of: document.root)
        subject = json.string("subject", of: document.root)
        recordedAt = json.string("recorded_at", of: document.root)
        sequence = Sequence(RowSequence(row.span).value)
        // Marks and the records of removals consist of digests, which quote nothing.
        let isNamed: Bool = subject.utf8.count != 2 * Digest.byteCount && has(subject)
        var quotations: [String] =
            Self.knownParameters[action].map { json.members(of: details, except: $0) } ?? []
        if Self.erasableActions.contains(action) {
            quotations += json.quotations(in: details, for: text, applications)
        }
        // A refusal has no author whose deletion would remove the address.
        if action.hasSuffix("/refuse") {
            quotations.append(json.string("client_address", of: document.root))
        }
        let isQuoted: Bool = quotations.contains(where: has)
        guard action != "audit_events_fmp/remove",
            isNamed || isQuoted || json.strings(in: details).contains(where: has)
        else { return nil }
        let isSelected: Bool = text.selects(quotations)
        isErasable = isSelected
        isSpared = isQuoted && !isSelected
        let address: String = json.receivers(in: details)
        let texts = [
            ("action", action), ("recorded_at", recordedAt),
            ("written_by", json.string("written_by", of: document.root)),
            ("application", json.string("application", of: document.root)),
            ("subject", isNamed ? "" : subject), ("address", has(address) ? "" : address),
        ]
        var object: JSONObject = ["sequence": sequence.value]
        for (name, text) in texts where !text.isEmpty { object.add(name, text) }
        summary = object.jsonText
    }

    /// The compared texts among a search's `filters`. Times and existing `applications` are none.
    static func quotations(inFilters filters: [String], _ applications: Set<String>) -> [String] {
        filters.compactMap { filter -> String? in
            guard let (condition, given) = EventCondition.named(in: filter), let value = given,
                case .value = condition.meaning
            else { return nil }
            return condition.quotesEvents || !applications.contains(value) ? value : nil
        }
    }

    /// The texts that a query compares events with. Its syntax, times and existing `applications` are none.
    static func quotations(
        inQuery query: String, for text: QuotedText, _ applications: Set<String>
    ) -> [String] {
        // Any moment will do, because times quote nothing.
        let now = Timestamp(microseconds: 1 << 51)
        guard let parsed = try? EventQuery(parsing: query, now: now, times: TimeReading()) else {
            return spellings(of: query)
        }
        if let same = text.query(like: parsed.expression) { return spellings(of: query) + [same] }
        guard !text.isSought(inWhole: query) else { return spellings(of: query) }
        // Which of the two it meant depends on the release that recorded it.
        let translated = try? TypedQuery(query, now: now, times: TimeReading())
        let more = translated?.isTranslated == true ? translated?.query.expression.terms : nil
        return (parsed.expression.terms + (more ?? [])).flatMap { term -> [String] in
            let values: [String] = term.values.map { String(decoding: $0, as: UTF8.self) }
            guard case .pattern(.application, _) = term else { return values }
            return values.filter { !applications.contains($0) }
        }
    }

    /// A query as it was written, and with the doubled quotes of its phrases as single ones.
    private static func spellings(of query: String) -> [String] {
        let quote = UInt8(ascii: "\"")
        var unescaped: [UInt8] = []
        var rest: ArraySlice<UInt8> = ArraySlice(query.utf8)
        while let byte = rest.popFirst() {
            unescaped.append(byte)
            if byte == quote, rest.first == quote { rest.removeFirst() }
        }
        return [query, String(decoding: unescaped, as: UTF8.self)]
    }

    /// The longest part of `text` that a query has unchanged, also inside a phrase.
    static func unescapedPart(of text: String) -> String {
        let parts: [ArraySlice<UInt8>] = Array(text.utf8).split(separator: UInt8(ascii: "\""))
        return String(decoding: parts.max { $0.count < $1.count } ?? [], as: UTF8.self)
    }

    private struct Row {
        let bytes: [UInt8]
        let document: JSONDocument

        /// Empty if there is none.
        func string(_ name: StaticString, of object: Int) -> String {
            member(name, of: object).flatMap { document.string($0, from: bytes.span) } ?? ""
        }

        private func member(_ name: StaticString, of object: Int) -> Int? {
            guard document.kind(object) == .object else { return nil }
            return document.member(name, of: object, in: bytes.span)
        }

        /// Where a sink or a monitor sent to: its address, or its targets. It stays in the summary.
        func receivers(in details: Int) -> String {
            guard let targets = member("targets", of: details) else {
                return string("address", of: details)
            }
            return strings(in: targets).joined(separator: ", ").cut(toBytes: 2_048)
        }

        /// All strings in a value, without the names of members.
        func strings(in node: Int) -> [String] {
            let isObject: Bool = document.kind(node) == .object
            guard isObject || document.kind(node) == .array else {
                return document.string(node, from: bytes.span).map { [$0] } ?? []
            }
            var found: [String] = []
            var child: Int? = document.firstChild(of: node)
            while let current = child {
                found += strings(in: isObject ? document.value(of: current) : current)
                child =
                    isObject
                    ? document.nextName(after: current, in: node)
                    : document.next(after: current, in: node)
            }
            return found
        }

        /// The search term, the query and the compared values of a request.
        func quotations(in details: Int, for text: QuotedText, _ applications: Set<String>)
            -> [String]
        {
            let changes = member("changes", of: details).map(parameters(in:)) ?? []
            return (parameters(in: details) + changes).flatMap { (name, values) -> [String] in
                if QuotingRecord.termParameters.contains(name) { return values }
                if QuotingRecord.queryParameters.contains(name) {
                    return values.flatMap {
                        QuotingRecord.quotations(inQuery: $0, for: text, applications)
                    }
                }
                let filters: [String] = name == "filters" ? values : values.map { "\(name):\($0)" }
                return QuotingRecord.quotations(inFilters: filters, applications)
            }
        }

        /// The names and values of a request's other parameters.
        func members(of details: Int, except known: Set<String>) -> [String] {
            parameters(in: details).filter { !known.contains($0.name) }
                .flatMap { [$0.name] + $0.values }
        }

        private func parameters(in details: Int) -> [(name: String, values: [String])] {
            guard document.kind(details) == .object else { return [] }
            var found: [(name: String, values: [String])] = []
            var child: Int? = document.firstChild(of: details)
            while let current = child {
                let name: String = document.string(current, from: bytes.span) ?? ""
                found.append((name, strings(in: document.value(of: current))))
                child = document.nextName(after: current, in: details)
            }
            return found
        }
    }
}

extension QueryTerm {
    /// The texts, names of members and numbers that it looks for in events.
    fileprivate var values: [[UInt8]] {
        switch self {
        case .word(let text), .text(let text): return [text.folded]
        case .exact(_, let value): return [value]
        case .pattern(_, let pattern): return pattern.parts
        case .member(let member):
            let path: [UInt8] = Array(member.path.joined(separator: [UInt8(ascii: ".")]))
            switch member.test {
            case .matches(let pattern): return [path] + pattern.parts
            case .compares(_, let number): return [path, number]
            }
        case .duration, .started, .recorded, .outcome, .finished, .alertsSuppressed, .writtenBy:
            return []
        }
    }
}
