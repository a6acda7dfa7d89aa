/// The ends of a search text that must not lie inside a word. Only erasures ask for any.
///
/// A word is made of letters, marks and digits, and goes on over a single one of `. _ @ + - '`. So
/// `ann@example.com` is only a part of the word `jo.ann@example.com`.
package struct WordEnds: OptionSet, Sendable {
    /// The bits that `TextCondition.Attributes` leaves free: both share a byte in a frame.
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    package static let start: WordEnds = .init(rawValue: 64)
    package static let end: WordEnds = .init(rawValue: 128)
    package static let both: WordEnds = [.start, .end]

    /// Whether a match at `range` of these folded characters has the ends.
    func hold(at range: Range<Int>, of characters: [UInt32]) -> Bool {
        !(contains(.start) && Self.continuesWord(characters[...range.lowerBound].reversed()))
            && !(contains(.end) && Self.continuesWord(characters[(range.upperBound - 1)...]))
    }

    /// Whether the first of the characters is in a word that goes on beyond it.
    private static func continuesWord(_ characters: some Collection<UInt32>) -> Bool {
        let next = Array(characters.prefix(3))
        guard next.count > 1, isOfWord(next[0]) else { return false }
        let isJoiner = "._@+-'".unicodeScalars.contains { $0.value == next[1] }
        return isOfWord(next[isJoiner ? next.count - 1 : 1])
    }

    private static func isOfWord(_ character: UInt32) -> Bool {
        guard let properties = Unicode.Scalar(character)?.properties else { return false }
        return properties.isAlphabetic || properties.isGraphemeExtend
            || properties.numericType != nil
    }
}
