import Records

// Invariants:
// - recursion is bounded by `QueryLimits.nesting`
// - every expression that it returns is within the limits of the wire form

/// Parses a query by recursive descent. Within `field:( )` the same grammar has values for terms.
struct QueryParser {
    private static let wordAttributes: TextCondition.Attributes = [
        .scriptName, .hostName, .fileName, .updatedIn, .notes,
    ]

    private var scanner: QueryScanner
    private(set) var ranges: RangeParser
    private var termCount: Int = 0
    private var nesting: Int = 0
    private let isErasure: Bool
    /// Whether the term being read is under an odd number of negations.
    private var isExcluding: Bool = false

    init(_ scanner: QueryScanner, ranges: RangeParser, isErasure: Bool = false) {
        self.isErasure = isErasure
        self.scanner = scanner
        self.ranges = ranges
    }

    mutating func query() throws(QueryError) -> QueryExpression {
        let expression: QueryExpression = try disjunction(nil)
        guard scanner.isAtEnd else {
            throw QueryError(
                at: scanner.offset, "this parenthesis was not opened", suggestion: "\")\"")
        }
        return expression
    }

    // MARK: Operators

    private mutating func disjunction(_ field: QueryField?) throws(QueryError) -> QueryExpression {
        var operands: [QueryExpression] = [try conjunction(field)]
        while scanner.take(keyword: "OR") { operands.append(try conjunction(field)) }
        return operands.count == 1 ? operands[0] : .any(operands)
    }

    private mutating func conjunction(_ field: QueryField?) throws(QueryError) -> QueryExpression {
        var operands: [QueryExpression] = []
        repeat {
            operands.append(try negation(field))
            scanner.skipSpace()
        } while scanner.take(keyword: "AND") || !scanner.isAtBoundary && !scanner.isAt("OR")
        return operands.count == 1 ? operands[0] : .all(operands)
    }

    private mutating func negation(_ field: QueryField?) throws(QueryError) -> QueryExpression {
        var isNegated: Bool = false
        scanner.skipSpace()
        while scanner.take(keyword: "NOT") || scanner.takeMinus() {
            isNegated.toggle()
            scanner.skipSpace()
        }
        guard !scanner.isAtBoundary else {
            throw QueryError(at: scanner.offset, "a term is missing")
        }
        for keyword in ["AND", "OR"] where scanner.isAt(keyword) {
            throw QueryError(
                at: scanner.offset, "a term is missing before \(keyword)",
                suggestion: EventQuery.quote(keyword))
        }
        isExcluding = isExcluding != isNegated
        defer { isExcluding = isExcluding != isNegated }
        let operand: QueryExpression = try self.operand(field)
        guard isNegated else { return operand }
        if case .not(let inner) = operand { return inner }
        return .not(operand)
    }

    private mutating func operand(_ field: QueryField?) throws(QueryError) -> QueryExpression {
        let start: Int = scanner.offset
        if scanner.take("(") {
            nesting += 1
            defer { nesting -= 1 }
            guard nesting <= QueryLimits.nesting else {
                throw QueryError(
                    at: start,
                    "a query has at most \(QueryLimits.nesting) levels of parentheses")
            }
            let expression: QueryExpression = try disjunction(field)
            guard scanner.take(")") else {
                throw QueryError(at: start, "this parenthesis is not closed")
            }
            return expression
        }
        if field == nil, let named = try self.field() { return try operand(named) }
        let expression: QueryExpression
        if let field { expression = try value(of: field) } else { expression = try text() }
        termCount += max(1, expression.terms.count)
        guard termCount <= QueryLimits.terms else {
            throw QueryError(at: start, "a query has at most \(QueryLimits.terms) terms")
        }
        return expression
    }

    // MARK: Fields

    /// Takes a field and its colon. nil, with nothing taken, if the next word is text.
    private mutating func field() throws(QueryError) -> QueryField? {
        let start: Int = scanner.offset
        var ahead: QueryScanner = scanner
        let written: String = ahead.name()
        let name: String = written.lowercased()
        let nameEnd: Int = ahead.offset
        guard name.count > 1, ahead.peek() == ":" || QueryField.nearest(to: name) == "notes",
            let path = try ahead.path()
        else { return nil }
        // URLs, and FileMaker's `Table::Field`.
        if ahead.peek() == ":" || ahead.peek() == "/" && ahead.peek(1) == "/" { return nil }
        let field: QueryField? = QueryField(name: name)
        if ahead.isAtBoundary {
            guard field != nil, written == name else { return nil }
            let prefix: String = ahead.text(from: start)
            ahead.skipSpace()
            let value: String = ahead.word()
            throw QueryError(
                at: start, "a value must follow the colon without a space",
                suggestion: value.isEmpty ? EventQuery.quote(prefix) : prefix + value)
        }
        guard let field else {
            try rejectUnknownField(written, at: start, nameEnd: nameEnd, ahead)
            return nil
        }
        scanner = ahead
        guard !path.isEmpty else { return field }
        guard NoteMember(path: path, test: .matches(TextPattern(parts: [[]]))) != nil else {
            throw QueryError(
                at: start,
                "a path has at most \(NoteMember.nameLimit) names and "
                    + "\(NoteMember.pathByteLimit) bytes")
        }
        return .member(path: path)
    }

    /// Returns only if the word looks like pasted text. `rest` is after the colon.
    private func rejectUnknownField(
        _ name: String, at start: Int, nameEnd: Int, _ rest: QueryScanner
    ) throws(QueryError) {
        var rest: QueryScanner = rest
        let valueStart: Int = rest.offset
        _ = try? rest.value()
        let value: String.UnicodeScalarView = rest.text(from: valueStart).unicodeScalars
        let nearest: String? = QueryField.nearest(to: name.lowercased())
        let isPasted: Bool =
            value.first.map { "0123456789/\\".unicodeScalars.contains($0) } == true
            || value.contains(":") || value.contains("@")
        guard nearest != nil || !isPasted else { return }
        if value.first == "(" { rest.offset = valueStart }
        throw QueryError(
            at: start,
            "unknown field \"\(name)\" (to search for it as text, put it in double quotes)"
                + (QueryField.advice(onMissing: name).map { "; \($0)" } ?? ""),
            suggestion: (nearest ?? "notes.\(name)") + rest.text(from: nameEnd))
    }

    private mutating func value(of field: QueryField) throws(QueryError) -> QueryExpression {
        let start: Int = scanner.offset
        switch field {
        case .attribute(let attribute):
            return .term(.pattern(attribute, try scanner.value().pattern))
        case .notes:
            let value: QueryScanner.Value = try scanner.value()
            return .term(.text(try condition(value.parts, in: .notes, at: start)))
        case .member(let path):
            let comparison: QueryComparison? = scanner.comparison()
            let value: QueryScanner.Value = try scanner.value()
            let test: NoteMember.Test =
                comparison.map { .compares($0, Array(value.text.utf8)) } ?? .matches(value.pattern)
            guard let member = NoteMember(path: path, test: test) else {
                throw QueryError(
                    at: value.start, "only a number can be compared",
                    suggestion: EventQuery.quote((comparison?.symbol ?? "") + value.text))
            }
            return .term(.member(member))
        case .duration:
            let comparison: QueryComparison? = scanner.comparison()
            return .duration(try ranges.durations(comparison, try scanner.timeValue()))
        case .started, .recorded:
            let comparison: QueryComparison? = scanner.comparison()
            let value: QueryScanner.Value = try scanner.timeValue()
            return .time(try ranges.instants(comparison, value), isRecorded: field == .recorded)
        case .outcome:
            let name: String = try scanner.value().text.lowercased()
            guard let outcome = EventOutcome(name: name) else {
                let names: [String] = EventOutcome.allCases.map(\.name)
                throw QueryError(
                    at: start, "an outcome is ok, failed or running",
                    suggestion: Spelling.nearest(to: name, among: names))
            }
            return .term(.outcome(outcome))
        }
    }

    // MARK: Text

    private mutating func text() throws(QueryError) -> QueryExpression {
        let start: Int = scanner.offset
        // Stored queries read `*"` as the start of a word, so only an erasure has a star before a phrase.
        var parts: [String] = isErasure && scanner.takeStarBeforePhrase() ? [""] : []
        guard let phrase = try scanner.quoted() else {
            let pieces: [String] = scanner.word().unicodeScalars
                .split(separator: "*", omittingEmptySubsequences: false).map { String($0) }
            return .term(.word(try condition(pieces, in: Self.wordAttributes, at: start)))
        }
        if let member = try pastedMember(named: phrase) { return member }
        parts.append(phrase)
        while scanner.take("*") { parts.append("") }
        guard !phrase.isEmpty else { throw QueryError(at: start, "the phrase is empty") }
        return .term(.word(try condition(parts, in: Self.wordAttributes, at: start)))
    }

    /// The rest of `"name": value`, which JSON writers space in three ways.
    private mutating func pastedMember(named name: String) throws(QueryError) -> QueryExpression? {
        var ahead: QueryScanner = scanner
        guard let value = try ahead.pastedValue() else { return nil }
        scanner = ahead
        let colons: [String] = value.isEmpty ? [":", " :"] : [":", ": ", " : "]
        return .any(
            colons.map { colon in
                .term(
                    .word(
                        TextCondition(
                            term: "\"\(name)\"\(colon)\(value)", in: Self.wordAttributes,
                            wordEnds: wordEnds)))
            })
    }

    /// An erasure selects by whole words. What it excludes is found anywhere, which spares more.
    private var wordEnds: WordEnds { isErasure && !isExcluding ? .both : [] }

    /// Stars at the ends of a text let it end inside a word. They are dropped, unless it has nothing else.
    private func condition(
        _ parts: [String], in attributes: TextCondition.Attributes, at start: Int
    ) throws(QueryError) -> TextCondition {
        let first: Int = parts.firstIndex { !$0.isEmpty } ?? 0
        let last: Int = parts.lastIndex { !$0.isEmpty } ?? parts.count - 1
        let text: String = parts[first...last].joined(separator: "*")
        guard isErasure ? !text.allSatisfy(\.isWhitespace) : !text.isEmpty else {
            throw QueryError(at: start, "the phrase is empty")
        }
        var ends = wordEnds
        if first > 0 { ends.remove(.start) }
        if last < parts.count - 1 { ends.remove(.end) }
        return TextCondition(term: text, in: attributes, wordEnds: ends)
    }
}
