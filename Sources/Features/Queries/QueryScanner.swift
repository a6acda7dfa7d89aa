import Records
import Times

/// The lexer of queries. The parser drives it, because a value is read by other rules than a word.
struct QueryScanner {
    /// The value after a field's colon.
    struct Value {
        let start: Int
        let end: Int
        /// The texts between its wildcards, without their quotes.
        let parts: [String]

        /// With its wildcards as characters.
        var text: String { parts.joined(separator: "*") }
        var pattern: TextPattern { TextPattern(parts: parts.map { Array($0.utf8) }) }
    }

    private let scalars: [Unicode.Scalar]
    var offset: Int = 0

    init(_ text: String) throws(QueryError) {
        var scalars: [Unicode.Scalar] = []
        var byteCount: Int = 0
        for scalar in text.unicodeScalars {
            byteCount += UTF8.width(scalar)
            guard byteCount <= QueryLimits.bytes else {
                throw QueryError(
                    at: scalars.count, "a query has at most \(QueryLimits.bytes) bytes")
            }
            scalars.append(scalar)
        }
        self.scalars = scalars
    }

    var isAtEnd: Bool { offset == scalars.count }

    /// Whether the end, a space or a closing parenthesis is next.
    var isAtBoundary: Bool { peek().map { Self.isSpace($0) || $0 == ")" } ?? true }

    func peek(_ distance: Int = 0) -> Unicode.Scalar? {
        offset + distance < scalars.count ? scalars[offset + distance] : nil
    }

    /// The text read since `start`.
    func text(from start: Int) -> String {
        var text: String = ""
        text.unicodeScalars.append(contentsOf: scalars[start..<offset])
        return text
    }

    /// The whole text with these replacements, which are in ascending order.
    func replacing(_ edits: [(range: Range<Int>, text: String)]) -> String {
        var result = scalars
        for edit in edits.reversed() {
            result.replaceSubrange(edit.range, with: edit.text.unicodeScalars)
        }
        return String(String.UnicodeScalarView(result))
    }

    func isSpace(at index: Int) -> Bool { Self.isSpace(scalars[index]) }

    func hasAhead(_ scalar: Unicode.Scalar) -> Bool { scalars[offset...].contains(scalar) }

    mutating func skipToEnd() { offset = scalars.count }

    private static func isSpace(_ scalar: Unicode.Scalar) -> Bool {
        scalar == " " || (9...13).contains(scalar.value) || scalar == "\u{A0}"
            || scalar == "\u{3000}"
    }

    mutating func skipSpace() {
        while let next = peek(), Self.isSpace(next) { offset += 1 }
    }

    mutating func take(_ scalar: Unicode.Scalar) -> Bool {
        guard peek() == scalar else { return false }
        offset += 1
        return true
    }

    mutating func take(sign: String) -> Bool {
        guard scalars[offset...].starts(with: sign.unicodeScalars) else { return false }
        offset += sign.unicodeScalars.count
        return true
    }

    private func isAt(oneOf signs: [String]) -> Bool {
        signs.contains { scalars[offset...].starts(with: $0.unicodeScalars) }
    }

    // MARK: Operators

    /// Whether the operator is next, as a word of its own.
    func isAt(_ keyword: String) -> Bool {
        var ahead: QueryScanner = self
        return ahead.take(keyword: keyword)
    }

    mutating func take(keyword: String) -> Bool {
        var ahead: QueryScanner = self
        guard ahead.take(sign: keyword) else { return false }
        guard ahead.isAtBoundary || ahead.peek() == "(" || ahead.peek() == "\"" else {
            return false
        }
        self = ahead
        return true
    }

    /// Takes a minus that negates what follows it. A dash on its own and `--force` are words.
    mutating func takeMinus() -> Bool {
        var ahead: QueryScanner = self
        guard ahead.take("-"), !ahead.isAtBoundary, ahead.peek() != "-" else { return false }
        self = ahead
        return true
    }

    mutating func comparison() -> QueryComparison? {
        if take("<") { return take("=") ? .lessOrEqual : .less }
        if take(">") { return take("=") ? .greaterOrEqual : .greater }
        return nil
    }

    // MARK: Words and values

    /// ASCII letters and underscores; may be empty.
    mutating func name() -> String {
        let start: Int = offset
        while let next = peek(), next.isASCII, next.properties.isAlphabetic || next == "_" {
            offset += 1
        }
        return text(from: start)
    }

    /// Reads to a space, to a closing parenthesis that the word did not open, or to one of `signs`.
    mutating func word(before signs: [String] = []) -> String {
        let start: Int = offset
        var depth: Int = 0
        while !isAt(oneOf: signs), takeCharacter(&depth) != nil {}
        return text(from: start)
    }

    private mutating func takeCharacter(_ depth: inout Int) -> Unicode.Scalar? {
        guard let next = peek(), !Self.isSpace(next), next != ")" || depth > 0 else { return nil }
        if next == "(" { depth += 1 }
        if next == ")" { depth -= 1 }
        offset += 1
        return next
    }

    mutating func takeStarBeforePhrase() -> Bool { peek(1) == "\"" && take("*") }

    /// The text between quotes, in which a quote is doubled. nil if no quote is next.
    mutating func quoted() throws(QueryError) -> String? {
        let start: Int = offset
        guard take("\"") else { return nil }
        var content: String = ""
        while let next = peek() {
            offset += 1
            if next == "\"", !take("\"") { return content }
            content.unicodeScalars.append(next)
        }
        throw QueryError(
            at: start, "this quote is not closed", suggestion: text(from: start) + "\"")
    }

    /// Like a word, but it may have quoted pieces and wildcards.
    mutating func value(before signs: [String] = []) throws(QueryError) -> Value {
        let start: Int = offset
        var parts: [String] = [""]
        var depth: Int = 0
        while true {
            if let piece = try quoted() {
                parts[parts.count - 1] += piece
            } else if take("*") {
                parts.append("")
            } else if !isAt(oneOf: signs), let next = takeCharacter(&depth) {
                parts[parts.count - 1].unicodeScalars.append(next)
            } else {
                guard offset > start else { throw QueryError(at: start, "a value is missing") }
                return Value(start: start, end: offset, parts: parts)
            }
        }
    }

    /// A value, or a number with the words that make it a duration: `1 h 30 min`. The word after
    /// `1h` is a condition of its own.
    mutating func timeValue() throws(QueryError) -> Value {
        var value = try value()
        guard Double(value.text) != nil else { return value }
        var (ahead, text) = (self, value.text)
        // Five units have ten words at most.
        for _ in 1..<10 {
            ahead.skipSpace()
            let word = ahead.word()
            text += " " + word
            guard !word.isEmpty, (try? DurationText.parse(String(text.trimmingPrefix("-")))) != nil
            else { continue }
            (self, value) = (ahead, Value(start: value.start, end: ahead.offset, parts: [text]))
        }
        return value
    }

    /// Scans the value after the name in a pasted `"name": value`, which may be empty. nil if no
    /// colon is next.
    mutating func pastedValue() throws(QueryError) -> String? {
        skipSpace()
        guard take(":") else { return nil }
        skipSpace()
        if let string = try quoted() { return "\"\(string)\"" }
        return isAt("AND") || isAt("OR") || isAt("NOT") ? "" : word()
    }

    /// The names in `.a."b c":`, and the colon. nil if something else is next.
    mutating func path() throws(QueryError) -> [[UInt8]]? {
        var names: [[UInt8]] = []
        while take(".") {
            if let name = try quoted() {
                names.append(Array(name.utf8))
                continue
            }
            let start: Int = offset
            while !isAtBoundary, peek() != ".", peek() != ":" { offset += 1 }
            guard offset > start else { return nil }
            names.append(Array(text(from: start).utf8))
        }
        return take(":") ? names : nil
    }
}
