import Bytes

/// The characters that `TextFolding` reads, in UTF-8, so that a search for bytes finds what `SoughtText`
/// finds. The byte 0xFF never occurs.
package enum FoldedText {
    /// Raised whenever any text is folded differently, so that stored texts are rebuilt.
    package static let version: UInt32 = 1

    package static func bytes(of text: [UInt8]) -> [UInt8] {
        var folded: [UInt8] = []
        append(text.span, hasEscapes: false, to: &folded)
        return folded
    }

    /// `hasEscapes`: the text is JSON.
    package static func append(_ text: Span<UInt8>, hasEscapes: Bool, to output: inout [UInt8]) {
        var offset: Int = 0
        while offset < text.count {
            let start: Int = offset
            while offset < text.count, TextFolding.isPlain(text[offset], hasEscapes: hasEscapes) {
                offset += 1
            }
            output.append(text.extracting(start..<offset))
            lowercase(last: offset - start, of: &output)
            guard offset < text.count else { return }
            _ = TextFolding.read(text, from: &offset, end: text.count, hasEscapes: hasEscapes) {
                append($0, to: &output)
                return true
            }
        }
    }

    /// Whether the character at `offset` belongs to the previous one, so that no match ends there.
    package static func continuesLetter(_ folded: Span<UInt8>, at offset: Int) -> Bool {
        guard offset < folded.count, (0xC0...0xF7).contains(folded[offset]) else { return false }
        let length: Int = (~folded[offset]).leadingZeroBitCount
        guard offset + length <= folded.count else { return false }
        var scalar = UInt32(folded[offset] & (0x7F >> length))
        for index in 1..<length { scalar = scalar << 6 | UInt32(folded[offset + index] & 0x3F) }
        return LetterFolding.table.belongsToLast(scalar)
    }

    private static func lowercase(last count: Int, of bytes: inout [UInt8]) {
        var span: MutableSpan<UInt8> = bytes.mutableSpan
        for index in (span.count - count)..<span.count {
            span[index] = TextFolding.lowercase(span[index])
        }
    }

    /// Also encodes surrogates, and the numbers that stand for invalid bytes.
    private static func append(_ scalar: UInt32, to output: inout [UInt8]) {
        guard scalar >= 0x80 else { return output.append(UInt8(scalar)) }
        let length: Int = scalar < 0x800 ? 2 : scalar < 0x1_0000 ? 3 : 4
        let marker: UInt32 = 0xF00 >> length
        output.append(UInt8(truncatingIfNeeded: marker | scalar >> (6 * (length - 1))))
        for index in (0..<length - 1).reversed() {
            output.append(0x80 | UInt8(scalar >> (6 * index) & 0x3F))
        }
    }
}
