/// A condition on a member of the objects in an event's notes. Arrays match by any element.
package struct NoteMember: Equatable, Sendable {
    package enum Test: Equatable, Sendable {
        case matches(TextPattern)
        /// With the text of a number.
        case compares(QueryComparison, [UInt8])
    }

    /// Names in a query's path into the notes. More are refused.
    package static let nameLimit: Int = 16
    /// Bytes of a query's path into the notes. A longer one is refused.
    package static let pathByteLimit: Int = 255

    package let path: [[UInt8]]
    package let test: Test
    private let names: [TextPattern]
    /// The test's operand, if that is a number.
    private let number: DecimalNumber?
    private let numberText: [UInt8]

    /// nil if the path is empty or too long, or a comparison has no number.
    package init?(path: [[UInt8]], test: Test) {
        guard (1...Self.nameLimit).contains(path.count),
            path.reduce(0, { $0 + $1.count }) <= Self.pathByteLimit
        else { return nil }
        let text: [UInt8] =
            switch test {
            case .matches(let pattern): pattern.hasWildcard ? [] : pattern.parts[0]
            case .compares(_, let operand): operand
            }
        let number: DecimalNumber? = DecimalNumber(text.span, 0..<text.count)
        if case .compares = test, number == nil { return nil }
        self.path = path
        self.test = test
        self.number = number
        numberText = text
        names = path.map { TextPattern(parts: [$0]) }
    }

    /// Texts that all notes that match have, as `TextFolding` reads them. A number has many spellings.
    package var requiredTexts: [[UInt8]] {
        guard case .matches(let pattern) = test, number == nil else { return path }
        return pattern.parts + path
    }

    /// A text that all notes have that equal the operand's number, unless they write it with an exponent.
    package var plainDigits: [UInt8]? {
        guard case .matches = test, let range = number?.plainDigits, !range.isEmpty else {
            return nil
        }
        return Array(numberText[range])
    }

    /// Reads the JSON text once, without a stack: values of other members are skipped, so every open
    /// object is on the path. Text that is not JSON gives some result, and no trap.
    ///
    /// `alternatives` have the same path, and one of them matching is enough too.
    package func matches(_ notes: Span<UInt8>, or alternatives: [NoteMember] = []) -> Bool {
        func accepts(_ value: Range<Int>, of notes: Span<UInt8>, isString: Bool) -> Bool {
            if self.accepts(value, of: notes, isString: isString) { return true }
            for other in alternatives where other.accepts(value, of: notes, isString: isString) {
                return true
            }
            return false
        }
        var depth: Int = 0
        var offset: Int = 0
        while offset < notes.count {
            let start: Int = offset
            switch notes[start] {
            case UInt8(ascii: "{") where depth == names.count:
                if matchesEverything || alternatives.contains(where: \.matchesEverything) {
                    return true
                }
                offset = Self.endOfValue(notes, from: start)
            case UInt8(ascii: "{"): (depth, offset) = (depth + 1, start + 1)
            case UInt8(ascii: "}"): (depth, offset) = (max(0, depth - 1), start + 1)
            case UInt8(ascii: "\""):
                let content: Range<Int> = Self.contentOfString(notes, at: start)
                offset = Self.skipSpace(notes, from: content.upperBound + 1)
                if depth > 0, offset < notes.count, notes[offset] == UInt8(ascii: ":") {
                    offset += 1
                    if !names[depth - 1].matches(content, of: notes, hasEscapes: true) {
                        offset = Self.endOfValue(notes, from: offset)
                    }
                } else if depth == names.count, accepts(content, of: notes, isString: true) {
                    return true
                }
            case let byte where Self.isDelimiter(byte): offset += 1
            default:
                while offset < notes.count, !Self.isDelimiter(notes[offset]) { offset += 1 }
                if depth == names.count, accepts(start..<offset, of: notes, isString: false) {
                    return true
                }
            }
        }
        return false
    }

    private var matchesEverything: Bool {
        if case .matches(let pattern) = test { pattern.matchesEverything } else { false }
    }

    private func accepts(_ value: Range<Int>, of notes: Span<UInt8>, isString: Bool) -> Bool {
        switch test {
        case .compares(let comparison, _):
            return order(value, of: notes).map(comparison.accepts) ?? false
        case .matches(let pattern):
            if !isString, let order = order(value, of: notes) { return order == 0 }
            let isNull: Bool = !isString && notes[value.lowerBound] == UInt8(ascii: "n")
            if isNull, pattern.hasWildcard { return false }
            return pattern.matches(value, of: notes, hasEscapes: isString)
        }
    }

    /// nil unless both the value and the operand are numbers.
    private func order(_ value: Range<Int>, of notes: Span<UInt8>) -> Int? {
        guard let number, let found = DecimalNumber(notes, value) else { return nil }
        return found.order(in: notes, to: number, in: numberText.span)
    }

    // MARK: Skipping JSON

    private static func isDelimiter(_ byte: UInt8) -> Bool {
        byte <= UInt8(ascii: " ") || byte == UInt8(ascii: ",") || byte == UInt8(ascii: "[")
            || byte == UInt8(ascii: "]") || byte == UInt8(ascii: "}")
    }

    private static func skipSpace(_ notes: Span<UInt8>, from start: Int) -> Int {
        var offset: Int = start
        while offset < notes.count, notes[offset] <= UInt8(ascii: " ") { offset += 1 }
        return offset
    }

    private static func contentOfString(_ notes: Span<UInt8>, at quote: Int) -> Range<Int> {
        var offset: Int = quote + 1
        while offset < notes.count, notes[offset] != UInt8(ascii: "\"") {
            offset += notes[offset] == UInt8(ascii: "\\") ? 2 : 1
        }
        return (quote + 1)..<min(offset, notes.count)
    }

    /// The offset of the comma or closing bracket after the value that begins at `start`.
    private static func endOfValue(_ notes: Span<UInt8>, from start: Int) -> Int {
        var depth: Int = 0
        var offset: Int = start
        while offset < notes.count {
            switch notes[offset] {
            case UInt8(ascii: "\""): offset = contentOfString(notes, at: offset).upperBound
            case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
            case UInt8(ascii: "}"), UInt8(ascii: "]"):
                guard depth > 0 else { return offset }
                depth -= 1
            case UInt8(ascii: ",") where depth == 0: return offset
            default: break
            }
            offset += 1
        }
        return offset
    }
}
