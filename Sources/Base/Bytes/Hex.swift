/// Lower-case hexadecimal, RFC 4648 section 8 with the alphabet in lower case.
package enum Hex {
    private static let digits = Array("0123456789abcdef".utf8)

    /// Appends two digits for each of `bytes`.
    package static func append(_ bytes: Span<UInt8>, to text: inout [UInt8]) {
        for offset in 0..<bytes.count {
            let byte = bytes[offset]
            text.append(digits[Int(byte >> 4)])
            text.append(digits[Int(byte & 15)])
        }
    }

    /// Appends the 16 digits of the little-endian bytes of `word`.
    package static func append(littleEndian word: UInt64, to text: inout [UInt8]) {
        text.append(littleEndian: digits(of: word & 0xFFFF_FFFF))
        text.append(littleEndian: digits(of: word >> 32))
    }

    /// Writes the 64 digits of four words over `text` at `offset`.
    static func put(
        littleEndian words: InlineArray<4, UInt64>, at offset: Int, in text: inout [UInt8]
    ) {
        precondition(offset >= 0 && offset <= text.count - 64, "write past the end")
        unsafe text.withUnsafeMutableBytes { buffer in
            for index in words.indices {
                let (low, high) = (
                    digits(of: words[index] & 0xFFFF_FFFF), digits(of: words[index] >> 32)
                )
                unsafe buffer.storeBytes(
                    of: (low.littleEndian, high.littleEndian), toByteOffset: offset &+ 16 &* index,
                    as: (UInt64, UInt64).self)
            }
        }
    }

    /// The eight digits of four little-endian bytes, the first one lowest.
    private static func digits(of bytes: UInt64) -> UInt64 {
        // Each byte into a place of two, then its halves into one each.
        var spread = (bytes | bytes << 16) & 0x0000_FFFF_0000_FFFF
        spread = (spread | spread << 8) & 0x00FF_00FF_00FF_00FF
        let halves = (spread >> 4 & 0x000F_000F_000F_000F) | (spread & 0x000F_000F_000F_000F) << 8
        let areLetters = (halves &+ 0x0606_0606_0606_0606) >> 4 & 0x0101_0101_0101_0101
        return halves &+ 0x3030_3030_3030_3030 &+ areLetters &* 39
    }

    /// `bytes` as text.
    package static func encode(_ bytes: [UInt8]) -> String {
        var text: [UInt8] = []
        text.reserveCapacity(bytes.count * 2)
        append(bytes.span, to: &text)
        return String(decoding: text, as: UTF8.self)
    }

    /// The bytes that `text` stands for; nil when it has an odd length or another character.
    /// Upper-case digits are read too.
    package static func decode(_ text: String) -> [UInt8]? { decode(Array(text.utf8).span) }

    /// The same for text as bytes.
    package static func decode(_ text: Span<UInt8>) -> [UInt8]? {
        guard text.count % 2 == 0 else { return nil }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count / 2)
        for offset in stride(from: 0, to: text.count, by: 2) {
            guard let high = value(of: text[offset]), let low = value(of: text[offset + 1]) else {
                return nil
            }
            bytes.append(high << 4 | low)
        }
        return bytes
    }

    /// The number that at most 16 digits stand for; nil where another character is among them.
    package static func number(_ digits: Span<UInt8>) -> UInt64? {
        precondition(digits.count <= 16, "\(digits.count) digits")
        var number: UInt64 = 0
        for offset in digits.indices {
            guard let value = value(of: digits[offset]) else { return nil }
            number = number << 4 | UInt64(value)
        }
        return number
    }

    private static func value(of character: UInt8) -> UInt8? {
        switch character {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): character - UInt8(ascii: "0")
        case UInt8(ascii: "a")...UInt8(ascii: "f"): character - UInt8(ascii: "a") + 10
        case UInt8(ascii: "A")...UInt8(ascii: "F"): character - UInt8(ascii: "A") + 10
        default: nil
        }
    }
}
