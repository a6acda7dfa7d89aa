/// Percent-encoding, RFC 3986 section 2.1.
package enum PercentEncoding {
    /// `text` as one segment of a path or one value of a query: all but the unreserved characters
    /// become `%XX`.
    package static func encode(_ text: String) -> String {
        encode(text) { ($0 | 0x20) &- 0x61 < 26 || $0 &- 0x30 < 10 || "-._~".utf8.contains($0) }
    }

    /// `text` as the value of a header: printable ASCII stays readable.
    package static func encode(sentence text: String) -> String {
        encode(text) { (0x20...0x7E).contains($0) && $0 != UInt8(ascii: "%") }
    }

    private static func encode(_ text: String, keeps: (UInt8) -> Bool) -> String {
        let digits = Array("0123456789ABCDEF".utf8)
        var encoded: [UInt8] = []
        for byte in text.utf8 {
            encoded +=
                keeps(byte)
                ? [byte] : [UInt8(ascii: "%"), digits[Int(byte >> 4)], digits[Int(byte & 15)]]
        }
        return String(decoding: encoded, as: UTF8.self)
    }

    /// nil if a `%` lacks its two digits.
    package static func decode(_ text: [UInt8]) -> [UInt8]? {
        var decoded: [UInt8] = []
        var offset = 0
        while offset < text.count {
            if text[offset] == UInt8(ascii: "%") {
                guard offset + 2 < text.count,
                    let byte = Hex.decode(text.span.extracting((offset + 1)..<(offset + 3)))
                else { return nil }
                decoded.append(contentsOf: byte)
                offset += 3
            } else {
                decoded.append(text[offset])
                offset += 1
            }
        }
        return decoded
    }
}
