import Records

/// The text that an erasure looks for in the cluster's own records: a search term, or the texts of
/// a query.
///
/// A record with any of the texts is reported. It is erased only if it quotes them as the query
/// combines them, so that erasing `order 48213` keeps the records of searches for other orders.
struct QuotedText: Sendable {
    private indirect enum Condition: Sendable {
        case text(TextCondition)
        case all([Condition])
        case any([Condition])

        init(quoting value: [UInt8]) {
            let term = String(decoding: value, as: UTF8.self)
            self = .text(TextCondition(term: term, in: QuotedText.attributes))
        }

        func accepts(_ quotations: [[UInt8]]) -> Bool {
            switch self {
            case .text(let text): quotations.contains { text.isFound(in: $0) }
            case .all(let operands): operands.allSatisfy { $0.accepts(quotations) }
            case .any(let operands): operands.contains { $0.accepts(quotations) }
            }
        }
    }

    /// Where an administrative record has its subject and its details.
    private static let attributes: TextCondition.Attributes = [.scriptName, .notes]

    private static let tellingBytes: Int = 3

    /// The words, phrases and values that are not negated.
    let texts: [String]
    private let sought: [TextCondition]
    /// nil if there are only values of fields. They can be as short as `5`, so they erase nothing.
    private let condition: Condition?
    /// A record of the very same query is always erased.
    private let query: String?
    /// The query's terms, with one nil for adjacent times.
    private var terms: [QueryTerm?] = []

    init(term text: TextCondition) {
        texts = [String(decoding: text.folded, as: UTF8.self)]
        sought = [text]
        condition = .text(text)
        query = nil
    }

    /// `expression` is the parsed `query`.
    init(query: String, _ expression: QueryExpression) {
        let all: [[UInt8]] = Self.texts(in: expression).filter { !$0.isEmpty }
        let words: [[UInt8]] = Self.words(in: expression)
        // A value such as `S` is in nearly every record, and says nothing beside a longer text.
        let telling: [[UInt8]] = all.filter { $0.count >= Self.tellingBytes || words.contains($0) }
        var found: [String] = []
        for bytes in (telling.isEmpty ? all : telling) + words.compactMap(Self.memberValue) {
            let text = String(decoding: bytes, as: UTF8.self)
            if !found.contains(text) { found.append(text) }
        }
        texts = found
        let conditions = expression.terms.compactMap(\.textCondition)
        sought = found.flatMap { text -> [TextCondition] in
            let own = conditions.filter { $0.folded.elementsEqual(text.utf8) }
            return own.isEmpty ? [TextCondition(term: text, in: Self.attributes)] : own
        }
        condition = Self.condition(for: expression)
        self.query = query
        terms = Self.termsWithoutTimes(expression)
    }

    /// The query, if `recorded` differs from it only in its times. A command adds their offsets,
    /// and writes a day as its first and last moment.
    func query(like recorded: QueryExpression) -> String? {
        Self.termsWithoutTimes(recorded) == terms ? query : nil
    }

    private static func termsWithoutTimes(_ expression: QueryExpression) -> [QueryTerm?] {
        expression.terms.reduce(into: []) { (terms: inout [QueryTerm?], term: QueryTerm) in
            switch term {
            case .started, .recorded: if terms.last != .some(nil) { terms.append(nil) }
            default: terms.append(term)
            }
        }
    }

    /// Whether `value` has any of the texts.
    func isFound(in value: [UInt8]) -> Bool { sought.contains { $0.isFound(in: value) } }

    /// Whether the whole text of a recorded query counts, with its operators and field names. A
    /// single word is looked for only in its terms.
    func isSought(inWhole recorded: String) -> Bool {
        recorded == query || texts.contains { $0.utf8.contains { " \"():*".utf8.contains($0) } }
    }

    /// Whether something that quotes these texts is to be erased.
    func selects(_ quotations: [String]) -> Bool {
        if let query, quotations.contains(query) { return true }
        return condition?.accepts(quotations.map { Array($0.utf8) }) ?? false
    }

    /// Accepts every administrative record that may have one of the texts, however a query quotes it.
    var filter: EventFilter {
        var filter = EventFilter()
        filter.resources = .administration
        let parts: [String] = texts.map { QuotingRecord.unescapedPart(of: $0) }
        guard !parts.contains("") else { return filter }
        let wanted: [TextCondition] = parts.map { TextCondition(term: $0, in: Self.attributes) }
        if wanted.count == 1 {
            // Nodes of every release know this.
            filter.search = wanted[0]
        } else {
            filter.require(.any(wanted.map { .term(.text($0)) }))
        }
        return filter
    }

    private static func texts(in expression: QueryExpression) -> [[UInt8]] {
        switch expression {
        case .all(let operands), .any(let operands): operands.flatMap { texts(in: $0) }
        case .not: []
        case .term(let term): [text(of: term)]
        }
    }

    private static func words(in expression: QueryExpression) -> [[UInt8]] {
        expression.terms.compactMap { $0.textCondition?.folded }
            .filter(texts(in: expression).contains)
    }

    /// The value of a pasted `"name": value`, which other searches quote without the name.
    private static func memberValue(of word: [UInt8]) -> [UInt8]? {
        let (quote, colon): (UInt8, UInt8) = (UInt8(ascii: "\""), UInt8(ascii: ":"))
        let parts: [ArraySlice<UInt8>] = word.split(separator: quote, maxSplits: 1)
        guard word.first == quote, parts.count == 2, parts[1].first == colon else { return nil }
        var value: ArraySlice<UInt8> = parts[1].dropFirst().drop { $0 == quote || $0 == 0x20 }
        if value.last == quote { value.removeLast() }
        return value.count >= tellingBytes ? Array(value) : nil
    }

    /// Empty if the term quotes nothing of an event. Of a pattern it is the longest literal part, and of
    /// a member with any value its name.
    private static func text(of term: QueryTerm) -> [UInt8] {
        switch term {
        case .word(let text), .text(let text): return text.folded
        case .exact(let attribute, let value): return attribute == .application ? [] : value
        case .pattern(let attribute, let pattern):
            return attribute == .application ? [] : longestPart(of: pattern)
        case .member(let member):
            guard case .matches(let pattern) = member.test else { return [] }
            let value: [UInt8] = longestPart(of: pattern)
            return value.isEmpty ? member.path.last ?? [] : value
        case .duration, .started, .recorded, .outcome, .finished, .alertsSuppressed, .writtenBy:
            return []
        }
    }

    private static func longestPart(of pattern: TextPattern) -> [UInt8] {
        pattern.parts.max { $0.count < $1.count } ?? []
    }

    /// The expression with only its words and phrases that are not negated, and the values that narrow them.
    private static func condition(for expression: QueryExpression) -> Condition? {
        switch expression {
        case .all(let operands):
            let found: [Condition?] = operands.map { condition(for: $0) }
            let conditions: [Condition] = found.compactMap { $0 }
            guard !conditions.isEmpty else { return nil }
            let values: [Condition] = zip(operands, found).filter { $0.1 == nil }
                .map { texts(in: $0.0).filter { !$0.isEmpty } }.filter { !$0.isEmpty }
                .map { .any($0.map(Condition.init(quoting:))) }
            return Condition.all(conditions + values)
        case .any(let operands):
            let conditions: [Condition] = operands.compactMap { condition(for: $0) }
            return conditions.isEmpty ? nil : Condition.any(conditions)
        case .term(.word(let text)), .term(.text(let text)):
            return text.folded.isEmpty ? nil : Condition.text(text)
        case .not, .term: return nil
        }
    }
}
