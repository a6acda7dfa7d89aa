extension HTTPHead {
    /// The value of the first preference called `name`, which is in lower case, in the `Prefer`
    /// headers (RFC 7240 section 2): without quotes, and empty if it has none. Allocates nothing.
    package func preference(_ name: StaticString, in bytes: Span<UInt8>) -> Range<Int>? {
        for field in fields where HTTPCharacters.matches(bytes, field.name, "prefer") {
            var start: Int = field.value.lowerBound
            while start < field.value.upperBound {
                let member: Range<Int> = Self.prefix(
                    of: start..<field.value.upperBound, before: UInt8(ascii: ","), bytes)
                let pair: Range<Int> = Self.prefix(of: member, before: UInt8(ascii: ";"), bytes)
                let key: Range<Int> = Self.prefix(of: pair, before: UInt8(ascii: "="), bytes)
                if HTTPCharacters.matches(bytes, HTTPCharacters.trimmed(bytes, key), name) {
                    let valueStart: Int = min(key.upperBound + 1, pair.upperBound)
                    return Self.unquoted(valueStart..<pair.upperBound, bytes)
                }
                start = member.upperBound + 1
            }
        }
        return nil
    }

    /// `range` up to the first `separator` outside a quoted string (RFC 9110 section 5.6.4).
    private static func prefix(
        of range: Range<Int>, before separator: UInt8, _ bytes: Span<UInt8>
    ) -> Range<Int> {
        var isQuoted: Bool = false
        var offset: Int = range.lowerBound
        while offset < range.upperBound {
            let byte: UInt8 = bytes[offset]
            if byte == separator, !isQuoted { return range.lowerBound..<offset }
            if byte == UInt8(ascii: "\"") { isQuoted.toggle() }
            offset += isQuoted && byte == UInt8(ascii: "\\") ? 2 : 1
        }
        return range
    }

    private static func unquoted(_ range: Range<Int>, _ bytes: Span<UInt8>) -> Range<Int> {
        let word: Range<Int> = HTTPCharacters.trimmed(bytes, range)
        let quote = UInt8(ascii: "\"")
        guard word.count >= 2, bytes[word.lowerBound] == quote, bytes[word.upperBound - 1] == quote
        else { return word }
        return (word.lowerBound + 1)..<(word.upperBound - 1)
    }
}

/// How a request's parameters were handled, as the headers of its response tell it.
package struct RequestHandling: Equatable, Sendable {
    /// Sent as `Preference-Applied: handling=strict`.
    package var isStrict: Bool = false
    /// The value of `Daybook-Ignored-Parameters`, in visible ASCII; empty for no such header.
    package var ignoredParameters: String = ""
    /// The value of `Daybook-Times-Read`; empty for no such header.
    package var timesRead: String = ""

    package init() {}
}
