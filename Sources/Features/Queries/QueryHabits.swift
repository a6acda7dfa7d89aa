import Records
import Times

// Invariant: the translation of a translation is the same text.

/// Translates the operators and words of other search tools. `ConditionHabit` translates field terms.
struct QueryHabits {
    struct Edit {
        let range: Range<Int>
        let text: String
        /// Set if the typed text can also be meant as it stands.
        var doubt: String?
    }

    private typealias Item = SentenceHabits.Item

    private static let keywords: [(name: String, kind: Item.Kind)] = [
        ("AND", .and), ("OR", .or), ("NOT", .not),
    ]
    private static let strayOperators: Set<String> = [
        "=", "==", "!=", "<>", "<", "<=", ">", ">=", "LIKE", "BETWEEN", "NEAR", "XOR",
    ]
    private static let pipeCommands: Set<String> = [
        "stats", "head", "tail", "sort", "table", "top", "count", "timechart", "chart", "fields",
        "dedup", "limit", "eval", "rex", "summarize", "project", "take", "uniq", "json", "wc",
    ]

    /// In the order of the text.
    private(set) var edits: [Edit] = []
    private(set) var reliesOnPrecedence: Bool = false
    private var scanner: QueryScanner
    private let isResultEmpty: Bool
    private var items: [Item] = []
    /// The open parentheses.
    private var groups: [(field: QueryField?, isNegated: Bool)] = []

    init(_ scanner: QueryScanner, isResultEmpty: Bool) {
        self.scanner = scanner
        self.isResultEmpty = isResultEmpty
        self.scanner.skipSpace()
        dropStatementHead()
        // The parser refuses more terms, so no time is spent on them.
        var operandCount = 0
        while !self.scanner.isAtEnd, operandCount <= QueryLimits.terms {
            let start = self.scanner.offset
            let (kind, field) = readItem()
            items.append(
                Item(
                    kind: kind, range: start..<self.scanner.offset,
                    text: self.scanner.text(from: start), field: field))
            if kind == .word || kind == .term { operandCount += 1 }
            self.scanner.skipSpace()
        }
        let sentences = SentenceHabits(items, in: scanner, isResultEmpty: isResultEmpty)
        reliesOnPrecedence = sentences.reliesOnPrecedence
        for edit in sentences.edits {
            edits.removeAll { $0.range.overlaps(edit.range) }
            edits.append(edit)
        }
        edits.sort {
            ($0.range.lowerBound, $0.range.upperBound) < ($1.range.lowerBound, $1.range.upperBound)
        }
    }

    var translation: String {
        let text = scanner.replacing(edits.map { ($0.range, $0.text) })
        guard !edits.isEmpty else { return text }
        return String(text.drop { $0 == " " }.reversed().drop { $0 == " " }.reversed())
    }

    var firstDoubt: (edit: Edit, message: String)? {
        edits.lazy.compactMap { edit in edit.doubt.map { (edit, $0) } }.first
    }

    /// The error in the typed text, given the error of its translation. nil without an edit.
    func error(_ failure: QueryError?) -> QueryError? {
        if let (edit, message) = firstDoubt {
            let now = Timestamp(microseconds: 1 << 51)
            let suggestion = TypedQuery.repair(translation, now: now, times: TimeReading())
            return QueryError(at: edit.range.lowerBound, message, suggestion: suggestion)
        }
        guard let failure, !edits.isEmpty else { return nil }
        let full = scanner.replacing(edits.map { ($0.range, $0.text) })
        var offset = failure.position - 1 + full.prefix { $0 == " " }.count
        for edit in edits where edit.range.lowerBound < offset {
            let end = offset - edit.text.unicodeScalars.count + edit.range.count
            offset = end < edit.range.upperBound ? edit.range.lowerBound : end
        }
        return QueryError(at: offset, failure.message, suggestion: failure.suggestion)
    }

    // MARK: Items

    private mutating func readItem() -> (kind: Item.Kind, field: String?) {
        let (start, field) = (scanner.offset, groups.last?.field)
        // Widening a negated term finds less.
        let isNegated = (groups.last?.isNegated == true) != (items.last?.kind == .not)
        if scanner.take("(") {
            groups.append((field, isNegated))
            return (.open, nil)
        }
        if scanner.take(")") {
            _ = groups.popLast()
            return (.close, nil)
        }
        if scanner.takeMinus() { return (.not, nil) }
        if let keyword = Self.keywords.first(where: { scanner.take(anyCase: $0.name) }) {
            return (keyword.kind, nil)
        }
        if let kind = readSign(in: field) ?? readPrefix() { return (kind, nil) }
        if dropClause() { return (.close, nil) }
        guard
            let condition = ConditionHabit(
                scanner, in: field, isResultEmpty: isResultEmpty && !isNegated)
        else { return (readText(isNegated: isNegated), nil) }
        scanner = condition.scanner
        replace(from: start, by: condition.text, doubt: condition.doubt)
        if let field = condition.openedGroup {
            groups.append((field, isNegated))
            return (.open, nil)
        }
        let name = QueryField(name: condition.text.prefix { $0 != ":" }.lowercased())?.name
        return (.term, field == nil ? name : nil)
    }

    private mutating func replace(from start: Int, by text: String, doubt: String? = nil) {
        guard text != scanner.text(from: start) else { return }
        edits.append(Edit(range: start..<scanner.offset, text: text, doubt: doubt))
    }

    /// An operator needs spaces around it, which a sign does not.
    private mutating func replace(from start: Int, byOperator name: String, doubt: String?) {
        let before = start == 0 || scanner.isSpace(at: start - 1) ? "" : " "
        replace(from: start, by: before + name + (scanner.isAtBoundary ? "" : " "), doubt: doubt)
    }

    private mutating func readSign(in field: QueryField?) -> Item.Kind? {
        let start = scanner.offset
        let followsTerm = items.last?.endsOperand == true
        let isSpaced = start > 0 && scanner.isSpace(at: start - 1)
        for (sign, name) in [("||", "OR"), ("&&", "AND"), ("|", "OR"), ("&", "AND"), (",", "AND")] {
            var ahead = scanner
            guard followsTerm, ahead.take(sign: sign), sign != "&" || ahead.isAtBoundary else {
                continue
            }
            let isClear = sign.count == 2 && isSpaced && ahead.isAtBoundary
            scanner = ahead
            ahead.skipSpace()
            let isLast = ahead.isAtEnd
            let next = ahead.name().lowercased()
            let isOr = name == "OR" || field != nil && sign == ","
            if isLast || sign == "|" && Self.pipeCommands.contains(next) && ahead.isAtBoundary {
                dropRest(from: start, "a query has only conditions, so \(sign) was read as text")
                return .close
            }
            if sign == "|", ["where", "search", "grep", "filter"].contains(next), ahead.isAtBoundary
            {
                scanner = ahead
                replace(from: start, byOperator: "AND", doubt: "a query has no pipes")
                return .and
            }
            replace(
                from: start, byOperator: isOr ? "OR" : "AND",
                doubt: isClear ? nil : "\(sign) was read as text, not as an operator")
            return isOr ? .or : .and
        }
        return nil
    }

    /// `!` negates, and Lucene's `+` requires.
    private mutating func readPrefix() -> Item.Kind? {
        let start = scanner.offset
        var ahead = scanner
        let isNegation = ahead.take("!") || ahead.take("-")
        if isNegation, ahead.isAtBoundary {
            ahead.skipSpace()
            guard ConditionHabit(ahead, in: nil, isResultEmpty: false) != nil else { return nil }
            scanner = ahead
            replace(from: start, by: "-", doubt: "a sign negates only without a space after it")
            return .not
        }
        guard isNegation || ahead.take("+"), let next = ahead.peek(),
            next.properties.isAlphabetic || next == "(" || next == "\""
        else { return nil }
        let isClear =
            !next.properties.isAlphabetic
            || ConditionHabit(ahead, in: nil, isResultEmpty: false) != nil
        scanner = ahead
        replace(
            from: start, by: isNegation ? "-" : "",
            doubt: isClear ? nil : "\(isNegation ? "!" : "+") was read as a part of the word")
        return isNegation ? .not : .and
    }

    // MARK: Statements

    /// `SELECT … WHERE`, and Splunk's `search`, before a condition.
    private mutating func dropStatementHead() {
        let start = scanner.offset
        var ahead = scanner
        if ahead.take(anyCase: "select") {
            while !ahead.isAtEnd, !ahead.take(anyCase: "where") {
                if ahead.word().isEmpty, !ahead.isAtEnd { ahead.offset += 1 }
            }
        } else if !ahead.take(anyCase: "where"), !ahead.take(anyCase: "search") {
            return
        }
        ahead.skipSpace()
        guard ahead.peek() == "(" || ConditionHabit(ahead, in: nil, isResultEmpty: false) != nil
        else { return }
        scanner = ahead
        replace(from: start, by: "", doubt: "a query has only conditions, and no statement")
    }

    /// `ORDER BY …`, `LIMIT 10` and a semicolon, after a condition.
    private mutating func dropClause() -> Bool {
        var ahead = scanner
        let first = ahead.take(";") ? ";" : ahead.name().lowercased()
        ahead.skipSpace()
        guard [.term, .close].contains(items.last?.kind),
            first == ";" && ahead.isAtEnd || first == "limit" && Int(ahead.word()) != nil
                || ["order", "group", "sort"].contains(first) && ahead.take(anyCase: "by")
        else { return false }
        dropRest(from: scanner.offset, "a query has only conditions, so \(first) was read as text")
        return true
    }

    private mutating func dropRest(from start: Int, _ doubt: String) {
        scanner.skipToEnd()
        replace(from: start, by: "", doubt: doubt)
    }

    // MARK: Text

    private mutating func readText(isNegated: Bool) -> Item.Kind {
        let start = scanner.offset
        if let phrase = scanner.otherQuoted() {
            replace(from: start, by: EventQuery.quote(phrase))
        } else if scanner.takeStarBeforePhrase() || scanner.peek() == "\"" {
            readPhrase()
        } else {
            scanner.offset += scanner.peek() == "|" || scanner.peek() == "&" ? 1 : 0
            _ = scanner.word(before: ["|", "&&"])
            translate(
                word: scanner.text(from: start), at: start, isNegated: isNegated)
            return .word
        }
        return .term
    }

    private mutating func readPhrase() {
        let start = scanner.offset
        var escaped = scanner
        if let phrase = escaped.quotedWithEscapes() {
            scanner = escaped
            let doubt = "a backslash escapes nothing: double a quote instead"
            return replace(from: start, by: EventQuery.quote(phrase), doubt: doubt)
        }
        guard (try? scanner.quoted()) != nil else { return scanner.skipToEnd() }
        let end = scanner.offset
        if scanner.peek() == "~" || scanner.peek() == "^" {
            _ = scanner.word()
            return replace(from: end, by: "", doubt: "there is no fuzzy or weighted search")
        }
        while scanner.take("*") {}
        var ahead = scanner
        if (try? ahead.pastedValue()) != nil { scanner = ahead }
    }

    private mutating func translate(word: String, at start: Int, isNegated: Bool) {
        let isSuspect = isResultEmpty && !isNegated
        if isSuspect && word != "error" || isNegated && word == "failed",
            let outcome = ValueHabit.outcome(named: word)
        {
            return replace(
                from: start, by: "outcome:\(outcome)", doubt: "a word finds text, not an outcome")
        }
        if isSuspect, case let bytes = Array(word.utf8),
            (try? WrittenTime(bytes.span, 0..<bytes.count))?.date.isYearFirst == true,
            word.count == 10
        {
            return replace(
                from: start, by: "started:\(word)", doubt: "a word finds text, not a time")
        }
        if word == "*:*" || word.allSatisfy({ $0 == "*" }) {
            return replace(from: start, by: "id:*")
        }
        if Self.strayOperators.contains(word) {
            return replace(
                from: start, by: EventQuery.quote(word),
                doubt: "\(word) was read as text: a condition is FIELD:VALUE")
        }
        if let plain = Wildcards.withoutModifier(word) {
            return replace(from: start, by: plain, doubt: "there is no fuzzy or weighted search")
        }
        let inner = String(word.drop { $0 == "*" }.reversed().drop { $0 == "*" }.reversed())
        let parts =
            Wildcards.parts(ofRegularExpression: word)
            ?? (inner.contains("/") || inner.contains("=") ? nil : Wildcards.parts(ofWord: inner))
        guard let words = parts?.filter({ !$0.isEmpty }), !words.isEmpty else { return }
        let joined = words.map { Wildcards.spell([$0]) }.joined(separator: " ")
        replace(
            from: start, by: words.count > 1 ? "(\(joined))" : joined,
            doubt: "a word is found anywhere in a text, and has no wildcards")
    }
}
