import Bytes

/// A text that is looked for in others, as `TextFolding` reads both. It is found where characters
/// begin and end: `u` is no part of `ü`, however that is written.
struct SoughtText: Equatable, Sendable {
    private let characters: [UInt32]
    /// The Knuth-Morris-Pratt table: the length of each prefix's longest proper prefix that is also
    /// its suffix.
    private let borders: [Int]
    /// Its first character eight times, a letter in lower case, and the bit that tells the cases apart;
    /// where that is not ASCII, what no text has.
    private let first: UInt64
    private let caseBits: UInt64
    private let hasBackslash: Bool
    let wordEnds: WordEnds

    private static let ones: UInt64 = 0x0101_0101_0101_0101

    /// `text` must not be empty.
    init(_ text: [UInt8], wordEnds: WordEnds = []) {
        precondition(!text.isEmpty, "a search for nothing")
        self.wordEnds = wordEnds
        characters = TextFolding.characters(of: text)
        borders = Self.borders(of: characters)
        let first = characters[0] < 0x80 ? UInt64(characters[0]) : 0xFF
        self.first = first * Self.ones
        caseBits = (0x61...0x7A).contains(first) ? 0x20 * Self.ones : 0
        hasBackslash = text.contains(UInt8(ascii: "\\"))
    }

    /// Whether it is in the text in `range` of `bytes`.
    func isFound(in range: Range<Int>, of bytes: Span<UInt8>) -> Bool {
        isFound(in: range, of: bytes, hasEscapes: false)
    }

    /// Whether it is in the JSON in `range` of `bytes`, read without escapes; as it was sent only where
    /// the text has a backslash itself.
    func isFound(inJSON range: Range<Int>, of bytes: Span<UInt8>) -> Bool {
        isFound(in: range, of: bytes, hasEscapes: true)
            || hasBackslash && isFound(in: range, of: bytes, hasEscapes: false)
    }

    /// Whether the whole text in `range` of `bytes` is read like this one.
    func equals(_ range: Range<Int>, of bytes: Span<UInt8>) -> Bool {
        isFound(in: range, of: bytes)
            && TextFolding.characters(of: bytes.copy(range)).count == characters.count
    }

    @inline(__always)
    private func isFound(in range: Range<Int>, of bytes: Span<UInt8>, hasEscapes: Bool) -> Bool {
        occurs(in: range, of: bytes, hasEscapes: hasEscapes)
            && (wordEnds.isEmpty
                || occursAsWord(
                    in: TextFolding.characters(of: bytes.copy(range), hasEscapes: hasEscapes)))
    }

    private func occursAsWord(in text: [UInt32]) -> Bool {
        var matched = 0
        for (place, character) in text.enumerated() {
            step(character, &matched)
            guard matched == characters.count else { continue }
            if wordEnds.hold(at: (place + 1 - matched)..<(place + 1), of: text) { return true }
            matched = borders[matched - 1]
        }
        return false
    }

    /// Takes as many steps as the text is long, whatever it is (Knuth, Morris and Pratt 1977).
    private func occurs(
        in range: Range<Int>, of bytes: Span<UInt8>, hasEscapes: Bool
    ) -> Bool {
        let end = range.upperBound
        var offset = range.lowerBound
        var matched = 0
        while offset < end {
            if matched == 0 {
                offset = skip(bytes, from: offset, end: end, hasEscapes: hasEscapes)
                guard offset < end else { return false }
            }
            if TextFolding.isPlain(bytes[offset], hasEscapes: hasEscapes) {
                guard matched < characters.count else { return true }
                step(UInt32(TextFolding.lowercase(bytes[offset])), &matched)
                offset += 1
            } else {
                let goesOn = TextFolding.read(
                    bytes, from: &offset, end: end, hasEscapes: hasEscapes
                ) { character in
                    if matched == characters.count {
                        guard LetterFolding.table.belongsToLast(character) else { return false }
                        matched = borders[matched - 1]
                    }
                    step(character, &matched)
                    return true
                }
                guard goesOn else { return true }
            }
        }
        return matched == characters.count
    }

    @inline(__always)
    private func step(_ character: UInt32, _ matched: inout Int) {
        while matched > 0, characters[matched] != character { matched = borders[matched - 1] }
        if characters[matched] == character { matched += 1 }
    }

    /// The next offset at which the text may begin, or something stands that is not plain.
    @inline(__always)
    private func skip(
        _ bytes: Span<UInt8>, from start: Int, end: Int, hasEscapes: Bool
    ) -> Int {
        let escape = hasEscapes ? UInt64(UInt8(ascii: "\\")) * Self.ones : .max
        var offset = start
        while offset &+ 8 <= end {
            let word = bytes.littleEndian(UInt64.self, at: offset)
            let marks = word | Self.zeros(word | caseBits ^ first) | Self.zeros(word ^ escape)
            let found = marks & (0x80 &* Self.ones)
            guard found == 0 else { return offset &+ found.trailingZeroBitCount >> 3 }
            offset &+= 8
        }
        while offset < end {
            let byte = bytes[offset]
            if byte | UInt8(truncatingIfNeeded: caseBits) == UInt8(truncatingIfNeeded: first)
                || !TextFolding.isPlain(byte, hasEscapes: hasEscapes)
            {
                break
            }
            offset &+= 1
        }
        return offset
    }

    /// Marks the first byte that is zero in its highest bit; marks behind it may be wrong.
    @inline(__always)
    private static func zeros(_ word: UInt64) -> UInt64 { (word &- ones) & ~word }

    static func borders(of text: [UInt32]) -> [Int] {
        var borders = [Int](repeating: 0, count: text.count)
        var matched = 0
        for place in text.indices.dropFirst() {
            while matched > 0, text[matched] != text[place] { matched = borders[matched - 1] }
            if text[matched] == text[place] { matched += 1 }
            borders[place] = matched
        }
        return borders
    }
}
