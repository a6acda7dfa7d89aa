/// Takes the quoted names out of a message, from left to right.
///
/// FileMaker is not known to escape a quotation mark inside a name. So a name ends at the English
/// words that follow it, and in other languages at the next closing mark.
struct QuotedText {
    private struct Marks: Sendable {
        let opening: [UInt8]
        let closing: [UInt8]
    }

    /// Those with a space come before those without.
    private static let allMarks: [Marks] = [
        ("\"", "\""), ("“", "”"), ("„", "“"), ("「", "」"), ("« ", " »"), ("«\u{A0}", "\u{A0}»"),
        ("«\u{202F}", "\u{202F}»"), ("«", "»"), ("»", "«"), ("『", "』"),
    ].map { (pair: (String, String)) in
        Marks(opening: Array(pair.0.utf8), closing: Array(pair.1.utf8))
    }

    private let marks: Marks
    /// The text after the last name that was taken.
    private(set) var rest: TextScanner

    /// nil if the message has no quotation mark.
    init?(_ message: TextScanner) {
        for index in message.start..<message.end
        where message.bytes[index] == 0x22 || message.bytes[index] >= 0xC2 {
            guard let marks = Self.allMarks.first(where: { message.has($0.opening, at: index) })
            else { continue }
            self.marks = marks
            rest = message
            return
        }
        return nil
    }

    /// Takes a name after which `count` more follow. `words` come after it in English.
    mutating func name(before words: [UInt8], followedBy count: Int) -> TextScanner? {
        guard skipOpeningMark() else { return nil }
        var (first, found): (Int?, Int) = (nil, 0)
        var from: Int = rest.start
        while let index = rest.firstIndex(of: marks.closing, from: from) {
            from = index + marks.closing.count
            if rest.has(words, at: from) { return take(upTo: index) }
            first = first ?? index
            found += 1
        }
        let expected: Int = 1 + count * (marks.opening == marks.closing ? 2 : 1)
        guard let first, found == expected else { return nil }
        return take(upTo: first)
    }

    /// Takes the message's last name.
    mutating func lastName() -> TextScanner? {
        guard skipOpeningMark(), let index = rest.lastIndex(of: marks.closing) else { return nil }
        return take(upTo: index)
    }

    /// Reads a name like `lastName`, but the name may go on in the next line.
    mutating func lastNameOrRest() -> TextScanner? {
        guard skipOpeningMark() else { return nil }
        return rest.lastIndex(of: marks.closing).map { take(upTo: $0) } ?? rest
    }

    private mutating func skipOpeningMark() -> Bool {
        guard let index = rest.firstIndex(of: marks.opening) else { return false }
        rest.start = index + marks.opening.count
        return true
    }

    private mutating func take(upTo index: Int) -> TextScanner {
        defer { rest.start = index + marks.closing.count }
        return rest.part(rest.start..<index)
    }
}
