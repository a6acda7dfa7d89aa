import Bytes
import JSON

// Invariants:
// - texts that differ in case alone, or in how their accents are written, are read alike
// - what is read is the same in every release: alert rules judge by it (`LogRules.v3`)

/// Reads text as people do: whatever the case, accents behind their letters in one order, and of JSON
/// what its escapes stand for (Unicode, definition D145).
enum TextFolding {
    /// Whether the byte is a character that is read as it stands, the case of ASCII letters aside.
    @inline(__always)
    static func isPlain(_ byte: UInt8, hasEscapes: Bool) -> Bool {
        byte < 0x80 && (byte != UInt8(ascii: "\\") || !hasEscapes)
    }

    @inline(__always)
    static func lowercase(_ byte: UInt8) -> UInt8 {
        (65...90).contains(byte) ? byte | 0x20 : byte
    }

    /// Reads on to the next plain character, or to `end`, and hands over each character while `take`
    /// wants another one. False when it does not.
    @inline(__always)
    static func read(
        _ bytes: Span<UInt8>, from offset: inout Int, end: Int, hasEscapes: Bool,
        _ take: (UInt32) -> Bool
    ) -> Bool {
        let table = LetterFolding.table
        var accents = Accents()
        repeat {
            var goesOn = true
            let scalar = character(bytes, &offset, end: end, hasEscapes: hasEscapes)
            table.visit(scalar) { part in
                if part >> 24 == 0 {
                    goesOn = goesOn && accents.leave(take) && take(part)
                } else {
                    if accents.isFull { goesOn = goesOn && accents.leave(take) }
                    accents.insert(part)
                }
            }
            guard goesOn else { return false }
        } while offset < end && !isPlain(bytes[offset], hasEscapes: hasEscapes)
        return accents.leave(take)
    }

    /// The character at `offset`, which moves behind it. A byte that begins none has a number that no
    /// character has.
    @inline(__always)
    private static func character(
        _ bytes: Span<UInt8>, _ offset: inout Int, end: Int, hasEscapes: Bool
    ) -> UInt32 {
        let first = UInt32(bytes[offset])
        if first < 0x80 {
            if let scalar = JSONEscape.character(bytes, at: &offset, end: end) { return scalar }
            offset += 1
            return first
        }
        if first < 0xE0, first >= 0xC2, offset + 1 < end, bytes[offset + 1] & 0xC0 == 0x80 {
            offset += 2
            return (first & 0x1F) << 6 | UInt32(bytes[offset - 1] & 0x3F)
        }
        guard let length = UTF8Validation.sequenceLength(bytes, at: offset, end: end) else {
            offset += 1
            return 0x110000 + first
        }
        var scalar = first & 0xFF >> UInt32(length + 1)
        for place in 1..<length { scalar = scalar << 6 | UInt32(bytes[offset + place] & 0x3F) }
        offset += length
        return scalar
    }

    /// All characters of a text.
    static func characters(of text: [UInt8], hasEscapes: Bool = false) -> [UInt32] {
        var characters: [UInt32] = []
        var offset = 0
        while offset < text.count {
            if isPlain(text[offset], hasEscapes: hasEscapes) {
                characters.append(UInt32(lowercase(text[offset])))
                offset += 1
            } else {
                _ = read(text.span, from: &offset, end: text.count, hasEscapes: hasEscapes) {
                    characters.append($0)
                    return true
                }
            }
        }
        return characters
    }
}

/// Accents that wait for the end of their letter, in the order of their classes. Beyond eight of
/// one letter, more than languages have, the others are ordered by themselves.
private struct Accents {
    private var parts = InlineArray<8, LetterFolding.Part>(repeating: 0)
    private var count = 0

    var isFull: Bool { count == parts.count }

    mutating func insert(_ part: LetterFolding.Part) {
        var place = count
        while place > 0, parts[place - 1] >> 24 > part >> 24 {
            parts[place] = parts[place - 1]
            place -= 1
        }
        parts[place] = part
        count += 1
    }

    @inline(__always)
    mutating func leave(_ take: (UInt32) -> Bool) -> Bool {
        guard count > 0 else { return true }
        defer { count = 0 }
        for place in 0..<count where !take(parts[place] & 0xFF_FFFF) { return false }
        return true
    }
}
