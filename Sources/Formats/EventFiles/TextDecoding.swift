import Bytes

/// The bytes of a text on their way to UTF-8, piece by piece, without the byte order mark.
struct TextDecoding {
    /// Stands for what is no character in the text's encoding. No UTF-8 has this byte, so that the
    /// event with it is refused.
    static let noCharacter: UInt8 = 0xFF

    enum Encoding {
        case utf8
        case utf16(isBigEndian: Bool)
        case other(Conversion)
    }

    private let encoding: Encoding
    /// The beginning of a character whose rest is still to come.
    private var rest: [UInt8] = []

    /// `mark`: bytes of the byte order mark.
    init(_ encoding: Encoding) { self.encoding = encoding }

    /// Appends what there is of `bytes`; `isAtEnd`: nothing follows them.
    mutating func decode(_ bytes: [UInt8], isAtEnd: Bool, to text: inout [UInt8]) {
        switch encoding {
        case .utf8: return text.append(contentsOf: bytes)
        case .utf16(let isBigEndian):
            let all = rest + bytes
            rest = Array(all[Self.decode16(all, isBigEndian, to: &text)...])
        case .other(let conversion):
            let all = rest + bytes
            rest = Array(all[conversion.convert(all, to: &text)...])
            if isAtEnd { conversion.flush(to: &text) }
        }
        if isAtEnd, !rest.isEmpty {
            text.append(Self.noCharacter)
            rest = []
        }
    }

    /// Returns how many bytes were taken: all but a unit, or half of a pair, that is not whole.
    private static func decode16(
        _ bytes: [UInt8], _ isBigEndian: Bool, to text: inout [UInt8]
    ) -> Int {
        func unit(_ offset: Int) -> UInt32 {
            let (first, second) = (UInt32(bytes[offset]), UInt32(bytes[offset + 1]))
            return isBigEndian ? first << 8 | second : second << 8 | first
        }
        var offset = 0
        while offset + 2 <= bytes.count {
            let high = unit(offset)
            guard high & 0xF800 == 0xD800 else {
                append(high, to: &text)
                offset += 2
                continue
            }
            guard offset + 4 <= bytes.count else { break }
            let low = unit(offset + 2)
            if high < 0xDC00, low & 0xFC00 == 0xDC00 {
                append(0x10000 + (high & 0x3FF) << 10 + low & 0x3FF, to: &text)
                offset += 4
            } else {
                text.append(noCharacter)
                offset += 2
            }
        }
        return offset
    }

    private static func append(_ point: UInt32, to text: inout [UInt8]) {
        if point < 0x80 { return text.append(UInt8(point)) }
        let tail = UInt8(0x80 | point & 0x3F)
        if point < 0x800 { return text.append(contentsOf: [UInt8(0xC0 | point >> 6), tail]) }
        let middle = UInt8(0x80 | point >> 6 & 0x3F)
        if point < 0x10000 {
            return text.append(contentsOf: [UInt8(0xE0 | point >> 12), middle, tail])
        }
        let second = UInt8(0x80 | point >> 12 & 0x3F)
        text.append(contentsOf: [UInt8(0xF0 | point >> 18), second, middle, tail])
    }
}
