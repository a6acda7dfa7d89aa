import JSON

/// A word or number of a note.
struct TextToken {
    enum Kind: UInt8, Sendable {
        /// One without a meaning for outcomes.
        case word
        case failure
        /// Negates the next token.
        case negation
        /// Negates the next few tokens.
        case wideNegation
        /// Negates the token before it.
        case trailingNegation
        /// Is skipped like a space.
        case filler
        /// Only in the vocabulary: the start of a longer Chinese, Japanese or Korean word.
        case prefix
        case zero
        /// Any other number.
        case number

        var isNumber: Bool { self == .zero || self == .number }
        var isNegation: Bool {
            self == .negation || self == .wideNegation || self == .trailingNegation
        }
    }

    /// The kind of gap between two tokens. If it has several characters, the greatest case counts.
    enum Gap: Comparable {
        case space, bracket, colon, separator
    }

    let kind: Kind
    /// In front of the token.
    let gap: Gap
}

/// Splits the content of a JSON string into tokens.
struct TextTokenizer {
    private let vocabulary: OutcomeVocabulary
    private var offset: Int = 0

    init(_ vocabulary: OutcomeVocabulary) { self.vocabulary = vocabulary }

    /// The next token that is no filler; nil at the end.
    mutating func next(_ text: Span<UInt8>) -> TextToken? {
        var gap: TextToken.Gap = .space
        while offset < text.count {
            let character: UInt32 = Self.character(text, &offset)
            let kind: TextToken.Kind
            if let letter = vocabulary.letter(character) {
                kind = readWord(from: letter, text)
            } else if Self.isDigit(character) {
                kind = readNumber(from: character, text)
            } else if Self.isCJK(character) {
                kind = readCJKWord(from: character, text)
            } else {
                gap = max(gap, self.gap(of: character, text))
                continue
            }
            if kind != .filler { return TextToken(kind: kind, gap: gap) }
        }
        return nil
    }

    private mutating func readWord(from first: UInt8, _ text: Span<UInt8>) -> TextToken.Kind {
        var key = WordKey()
        key.append(letter: first)
        var end: Int = offset
        while end < text.count {
            let character: UInt32 = Self.character(text, &end)
            if let letter = vocabulary.letter(character) {
                key.append(letter: letter)
            } else if !(0x300...0x36F).contains(character) {
                break
            }
            offset = end
        }
        return vocabulary.words[key] ?? .word
    }

    /// "1,000" and "12:00" are one number, and the 0 of "0x80" is no zero.
    private mutating func readNumber(from first: UInt32, _ text: Span<UInt8>) -> TextToken.Kind {
        var isZero: Bool = first == 0x30
        while true {
            var end: Int = offset
            var character: UInt32 = Self.character(text, &end)
            if vocabulary.letter(character) != nil { return .number }
            if character == 0x2C || character == 0x2E || character == 0x3A {
                character = Self.character(text, &end)
            }
            guard Self.isDigit(character) else { return isZero ? .zero : .number }
            (offset, isZero) = (end, false)
        }
    }

    /// These scripts have no spaces: the longest word of the vocabulary is taken, or else one character.
    private mutating func readCJKWord(from first: UInt32, _ text: Span<UInt8>) -> TextToken.Kind {
        var found: TextToken.Kind = .word
        var key = WordKey()
        var (character, end): (UInt32, Int) = (first, offset)
        while Self.isCJK(character) {
            key.append(cjk: character)
            guard let kind = vocabulary.words[key] else { break }
            if kind != .prefix { (found, offset) = (kind, end) }
            character = Self.character(text, &end)
        }
        return found
    }

    private func gap(of character: UInt32, _ text: Span<UInt8>) -> TextToken.Gap {
        switch Unicode.Scalar(character) ?? "." {
        case " ", "\u{A0}", "\u{202F}", "\u{3000}", "'", "\u{2019}", "_": return .space
        case "(", ")", "[", "]", "\"", "#": return .bracket
        case ":", "=": return .colon
        case "-":
            var end: Int = offset
            return vocabulary.letter(Self.character(text, &end)) == nil ? .separator : .space
        default: return .separator
        }
    }

    // MARK: Characters

    private static func isDigit(_ character: UInt32) -> Bool { character &- 0x30 < 10 }

    /// Kana, Han and Hangul, and half-width katakana.
    static func isCJK(_ character: UInt32) -> Bool {
        (0x3040...0xD7A3).contains(character) || (0xFF66...0xFF9F).contains(character)
    }

    /// The character at `offset`, which moves past it; 0 at the end. Full-width forms become ASCII.
    @inline(__always)
    private static func character(_ text: Span<UInt8>, _ offset: inout Int) -> UInt32 {
        guard offset < text.count else { return 0 }
        let first: UInt8 = text[offset]
        if first < 0x80, first != UInt8(ascii: "\\") {
            offset += 1
            return UInt32(first)
        }
        let character: UInt32 = decode(text, &offset)
        return (0xFF01...0xFF5E).contains(character) ? character - 0xFEE0 : character
    }

    /// An escape or a UTF-8 sequence.
    private static func decode(_ text: Span<UInt8>, _ offset: inout Int) -> UInt32 {
        let first: UInt8 = text[offset]
        if first < 0x80, let character = JSONEscape.character(text, at: &offset, end: text.count) {
            return character
        }
        let length: Int = max((~first).leadingZeroBitCount, 1)
        let end: Int = min(offset + length, text.count)
        var character = UInt32(first & (0xFF >> length))
        for index in (offset + 1)..<end { character = character << 6 | UInt32(text[index] & 0x3F) }
        offset = end
        return character
    }
}
