import Bytes

/// Finds the signs in a text at which a spreadsheet might begin a formula.
///
/// A table's quotes protect its texts only from a reader that splits at commas. One that splits at
/// semicolons or tabs meets those quotes in the middle of a cell and ignores them. It begins a new
/// cell at each separator and line break of the text, and may strip quotes and spaces from that cell.
enum FormulaSigns {
    private enum Position {
        /// Only spaces since the start of the text.
        case start
        /// Only spaces and quotes since a separator.
        case afterSeparator
        case inside
    }

    /// Whether the text begins with a sign, or with a control character that might hide one.
    static func beginsFormula(_ text: [UInt8]) -> Bool {
        !text.isEmpty && (text[0] < 0x20 || isSign(text, at: 0))
    }

    /// False if the first byte shows that the text begins neither with a sign nor with white space.
    static func mayHideSign(atStartOf text: Span<UInt8>) -> Bool {
        guard !text.isEmpty else { return false }
        return switch text[0] {
        case UInt8(ascii: "="), UInt8(ascii: "+"), UInt8(ascii: "-"), UInt8(ascii: "@"): true
        default: text[0] <= 0x20 || text[0] >= 0x80
        }
    }

    /// The ascending offsets of the signs that an apostrophe before the text would not cover.
    static func innerOffsets(in text: [UInt8]) -> [Int] {
        var offsets: [Int] = []
        var position: Position = beginsFormula(text) ? .inside : .start
        var offset: Int = 0
        while offset < text.count {
            var length: Int = 1
            switch text[offset] {
            case UInt8(ascii: ";"), 0x09, 0x0A, 0x0D: position = .afterSeparator
            case _ where position == .inside: break
            case UInt8(ascii: "\"") where position == .afterSeparator: break
            default:
                if let space: Int = spaceLength(text, at: offset) {
                    length = space
                } else {
                    if isSign(text, at: offset) { offsets.append(offset) }
                    position = .inside
                }
            }
            offset += length
        }
        return offsets
    }

    private static func isSign(_ text: [UInt8], at offset: Int) -> Bool {
        switch text[offset] {
        case UInt8(ascii: "="), UInt8(ascii: "+"), UInt8(ascii: "-"), UInt8(ascii: "@"): true
        // The same signs in full width, which spreadsheets take for them.
        case 0xEF:
            offset + 2 < text.count && text[offset + 1] == 0xBC
                && [0x8B, 0x8D, 0x9D, 0xA0].contains(text[offset + 2])
        default: false
        }
    }

    /// The length of the white space character at `offset`, or nil. Control characters count,
    /// because cells have spaces in their place.
    private static func spaceLength(_ text: [UInt8], at offset: Int) -> Int? {
        if text[offset] < 0x80 { return text[offset] <= 0x20 ? 1 : nil }
        guard
            let length: Int = UTF8Validation.sequenceLength(text.span, at: offset, end: text.count)
        else { return nil }
        let character = String(decoding: text[offset..<(offset + length)], as: UTF8.self)
        return character.unicodeScalars.allSatisfy { $0.properties.isWhitespace } ? length : nil
    }
}
