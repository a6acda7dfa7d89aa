import JSON

// Invariants:
// - time is linear in the bytes, and memory is constant, whatever the nesting
// - notes were validated when they were posted; any other bytes give some result, and never trap

/// Finds the note that decides an outcome. It looks at the elements of the notes array and at the
/// members of those that are objects, and skips everything deeper.
struct NotesScanner {
    private static var quote: UInt8 { UInt8(ascii: "\"") }
    private static var backslash: UInt8 { UInt8(ascii: "\\") }

    private let vocabulary: OutcomeVocabulary = .shared
    private var offset: Int = 0
    private var note: Int = 0
    /// The last stated outcome, and the first note for each other rule.
    private var stated: OutcomeDecision?
    private var memberNote: Int?
    private var textNote: Int?

    /// nil if no note decides.
    static func decision(of notes: Span<UInt8>) -> OutcomeDecision? {
        var scanner = NotesScanner()
        return scanner.scan(notes)
    }

    private mutating func scan(_ bytes: Span<UInt8>) -> OutcomeDecision? {
        guard take("[", bytes) else { return nil }
        repeat {
            if take("{", bytes) {
                scanObject(bytes)
            } else if stated == nil, memberNote == nil, textNote == nil, take("\"", bytes) {
                if readsFailure(bytes) { textNote = note }
            } else {
                skipValue(bytes)
            }
            note += 1
        } while take(",", bytes)
        if let stated { return stated }
        if let memberNote { return OutcomeDecision(.failed, by: .member, note: memberNote) }
        return textNote.map { OutcomeDecision(.failed, by: .text, note: $0) }
    }

    // MARK: Objects

    private mutating func scanObject(_ bytes: Span<UInt8>) {
        while take("\"", bytes) {
            let name: OutcomeVocabulary.Keyword? = readKeyword(bytes, isName: true)
            guard take(":", bytes) else { return }
            if let name { scanValue(of: name, bytes) }
            skipValue(bytes)
            guard take(",", bytes) else { break }
        }
        _ = take("}", bytes)
    }

    /// Stops in front of the value or after it, so that `skipValue` finds its end.
    private mutating func scanValue(of name: OutcomeVocabulary.Keyword, _ bytes: Span<UInt8>) {
        var isFailure: Bool = false
        switch name {
        case .outcomeName, .statusName:
            guard take("\"", bytes) else { return }
            let start = offset
            let value: OutcomeVocabulary.Keyword? = readKeyword(bytes, isName: false)
            if name == .outcomeName, value == .ok || value == .failed {
                stated = OutcomeDecision(value == .ok ? .ok : .failed, by: .stated, note: note)
            } else if value != .ok, value != .successName, memberNote == nil {
                offset = start
                let isBad = beginsWithBadStatus(bytes)
                offset = start
                isFailure = readsFailure(bytes) || isBad
            }
        case .successName, .ok: isFailure = peek(bytes) == UInt8(ascii: "f")
        case .errorName, .error: isFailure = !isBlankValue(bytes)
        case .failed, .badStatus, .noError: break
        }
        if isFailure, memberNote == nil { memberNote = note }
    }

    /// Whether the first words of the rest of a string are a listed status, as in `Timed out (30 s)`.
    private mutating func beginsWithBadStatus(_ bytes: Span<UInt8>) -> Bool {
        var key = WordKey()
        while true {
            let character = nextInString(bytes)
            if let letter = character.flatMap(WordKey.letter(ascii:)) {
                key.append(letter: letter)
                continue
            }
            if vocabulary.keywords[key] == .badStatus { return true }
            guard character == 0x20 || character == 0x5F || character == 0x2D else { return false }
        }
    }

    /// Whether the rest of a string has only zeros, punctuation, and at most a word for no error.
    private mutating func saysNoError(_ bytes: Span<UInt8>) -> Bool {
        var key = WordKey()
        var previous: UInt32 = 0
        while let character = nextInString(bytes) {
            if let letter = WordKey.letter(ascii: character) {
                // The x of `0x0`.
                if previous != 0x30 || character | 0x20 != 0x78 { key.append(letter: letter) }
            } else if !#"0 .,:-/\()[]{}"#.utf8.contains(where: { UInt32($0) == character }) {
                return false
            }
            previous = character
        }
        let word = vocabulary.keywords[key]
        return key == WordKey() || word == .noError || word == .ok || word == .successName
    }

    /// Whether the next value is null, false, zero, empty, or a text that says so.
    private mutating func isBlankValue(_ bytes: Span<UInt8>) -> Bool {
        let first: UInt8 = peek(bytes)
        let start: Int = offset
        defer { offset = start }
        switch first {
        case UInt8(ascii: "n"), UInt8(ascii: "f"): return true
        case UInt8(ascii: "t"): return false
        case UInt8(ascii: "["), UInt8(ascii: "{"):
            offset += 1
            return take("]", bytes) || take("}", bytes)
        case Self.quote:
            offset += 1
            return saysNoError(bytes)
        default:
            while offset < bytes.count, Self.isPartOfZero(UInt32(bytes[offset])) { offset += 1 }
            return offset == bytes.count || !(0x31...0x39).contains(bytes[offset])
        }
    }

    /// `0`, `.` or `-`.
    private static func isPartOfZero(_ character: UInt32) -> Bool {
        character == 0x30 || character == 0x2E || character == 0x2D
    }

    /// Reads the rest of a string. Underscores in names are ignored.
    private mutating func readKeyword(
        _ bytes: Span<UInt8>, isName: Bool
    ) -> OutcomeVocabulary.Keyword? {
        var key = WordKey()
        while let character = nextInString(bytes) {
            if isName, character == 0x5F { continue }
            guard let letter = WordKey.letter(ascii: character) else {
                skipString(bytes)
                return nil
            }
            key.append(letter: letter)
        }
        return vocabulary.keywords[key]
    }

    // MARK: Strings

    /// Reads the rest of a string, and returns whether it reports a failure. Only one that may have a word
    /// for that is split into words.
    private mutating func readsFailure(_ bytes: Span<UInt8>) -> Bool {
        let start: Int = offset
        var end: Int = offset
        var stems = StemFilter.Search()
        let masks: [UInt64] = vocabulary.stems.masks
        let starts: UInt64 = vocabulary.stems.starts
        var hasUnicodeEscape: Bool = false
        while end < bytes.count {
            let byte: UInt8 = bytes[end]
            if byte == Self.quote { break }
            stems.advance(mask: masks[Int(byte)], starts: starts)
            end += 1
            if byte == Self.backslash, end < bytes.count {
                if bytes[end] == UInt8(ascii: "u") { hasUnicodeEscape = true }
                end += 1
            }
        }
        offset = min(end + 1, bytes.count)
        guard hasUnicodeEscape || vocabulary.stems.isFound(by: stems) else { return false }
        return FailureText.reportsFailure(bytes.extracting(start..<end), vocabulary)
    }

    /// The next byte of a string, or the character of an escape. nil after the closing quote.
    @inline(__always)
    private mutating func nextInString(_ bytes: Span<UInt8>) -> UInt32? {
        guard offset < bytes.count else { return nil }
        let byte: UInt8 = bytes[offset]
        if byte == Self.backslash,
            let character = JSONEscape.character(bytes, at: &offset, end: bytes.count)
        {
            return character
        }
        offset += 1
        return byte == Self.quote ? nil : UInt32(byte)
    }

    // MARK: Skipping

    /// Skips the rest of a string, with its closing quote.
    @inline(__always)
    private mutating func skipString(_ bytes: Span<UInt8>) {
        var end: Int = offset
        while end < bytes.count, bytes[end] != Self.quote {
            end += bytes[end] == Self.backslash ? 2 : 1
        }
        offset = min(end + 1, bytes.count)
    }

    /// Skips to the comma or bracket after the current value.
    private mutating func skipValue(_ bytes: Span<UInt8>) {
        var depth: Int = 0
        while offset < bytes.count {
            let byte: UInt8 = bytes[offset]
            if byte == UInt8(ascii: "]") || byte == UInt8(ascii: "}") {
                guard depth > 0 else { return }
                depth -= 1
            } else if byte == UInt8(ascii: "[") || byte == UInt8(ascii: "{") {
                depth += 1
            } else if byte == UInt8(ascii: ","), depth == 0 {
                return
            }
            offset += 1
            if byte == Self.quote { skipString(bytes) }
        }
    }

    /// Skips white space, and returns the next byte; 0 at the end.
    @inline(__always)
    private mutating func peek(_ bytes: Span<UInt8>) -> UInt8 {
        while offset < bytes.count {
            if bytes[offset] > 0x20 { return bytes[offset] }
            offset += 1
        }
        return 0
    }

    @inline(__always)
    private mutating func take(_ sign: Unicode.Scalar, _ bytes: Span<UInt8>) -> Bool {
        guard peek(bytes) == UInt8(ascii: sign) else { return false }
        offset += 1
        return true
    }
}
