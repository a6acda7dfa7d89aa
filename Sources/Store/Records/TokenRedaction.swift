/// Keeps the secrets of tokens out of records that quote a request.
package enum TokenRedaction {
    private static let prefix: [UInt8] = Array("dbk_".utf8)
    /// Characters of a secret, and of the shortest and the longest token.
    private static let secretLength: Int = 43
    private static let tokenLengths: ClosedRange<Int> = 68...70

    /// `text` with `[redacted]` for the secret of each token in it. The token's id stays.
    /// `isCut`: its beginning is lost, so its first word may be the rest of a token.
    package static func redact(_ text: [UInt8], isCut: Bool = false) -> [UInt8] {
        var output: [UInt8] = []
        var offset: Int = isCut ? lengthOfRest(in: text) : 0
        if offset > 0 { output += "[redacted]".utf8 }
        while offset < text.count {
            if let end = endOfToken(at: offset, in: text) {
                output += text[offset..<(end - secretLength)]
                output += "[redacted]".utf8
                offset = end
            } else {
                output.append(text[offset])
                offset += 1
            }
        }
        return output
    }

    /// A quick test that allocates nothing: false if `text` has no token.
    package static func mayHaveToken(_ text: Span<UInt8>) -> Bool {
        // An underscore is rarer than a `d`, and most steps need no other comparison.
        var offset = 3
        while offset < text.count - secretLength {
            if text[offset] == UInt8(ascii: "_"), text[offset - 1] == UInt8(ascii: "k"),
                text[offset - 2] == UInt8(ascii: "b"), text[offset - 3] == UInt8(ascii: "d")
            {
                return true
            }
            offset += 1
        }
        return false
    }

    /// The first tokens in `text`, wherever they stand. It tries only `limit` places.
    package static func tokens(in text: [UInt8], limit: Int) -> [[UInt8]] {
        let starts = text.indices.lazy.filter {
            text[$0] == prefix[0] && text[$0...].starts(with: prefix)
        }
        return Array(starts.prefix(limit)).compactMap { start in
            endOfToken(at: start, in: text).map { Array(text[start..<$0]) }
        }
    }

    /// The length of the first word, if it can be the end of a token and give much of its secret away.
    private static func lengthOfRest(in text: [UInt8]) -> Int {
        let length = text.prefix { byte in
            (0x61...0x7A).contains(byte | 0x20) || "0123456789-_".utf8.contains(byte)
        }.count
        return (16..<tokenLengths.upperBound).contains(length) ? length : 0
    }

    private static func endOfToken(at start: Int, in text: [UInt8]) -> Int? {
        guard text[start] == prefix[0], text[start...].starts(with: prefix) else { return nil }
        for length in tokenLengths where start + length <= text.count {
            let candidate: [UInt8] = Array(text[start..<(start + length)])
            if TokenText(parsing: candidate.span) != nil { return start + length }
        }
        return nil
    }
}
