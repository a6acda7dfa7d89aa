import Bytes
import HTTPWire

/// Media types as requests name them.
enum MediaType {
    static func isJSON(_ range: Range<Int>?, _ bytes: Span<UInt8>) -> Bool {
        isMedia("application/json", range, bytes)
    }

    static func isText(_ range: Range<Int>?, _ bytes: Span<UInt8>) -> Bool {
        isMedia("text/plain", range, bytes)
    }

    static func isNDJSON(_ range: Range<Int>?, _ bytes: Span<UInt8>) -> Bool {
        isMedia("application/x-ndjson", range, bytes)
    }

    /// The value of the parameter `charset`; nil if there is none, or it is UTF-8.
    static func otherCharset(_ range: Range<Int>?, _ bytes: Span<UInt8>) -> String? {
        guard var rest = range else { return nil }
        while !rest.isEmpty {
            var end = rest.lowerBound
            while end < rest.upperBound, bytes[end] != UInt8(ascii: ";") { end += 1 }
            let part = HTTPCharacters.trimmed(bytes, rest.lowerBound..<end)
            if HTTPCharacters.matches(bytes, part.prefix(8), "charset=") {
                if HTTPCharacters.matches(bytes, part.dropFirst(8), "utf-8") { return nil }
                let name = bytes.copy(part.dropFirst(8)).filter { $0 != UInt8(ascii: "\"") }
                return String(decoding: name, as: UTF8.self)
            }
            rest = min(end + 1, rest.upperBound)..<rest.upperBound
        }
        return nil
    }

    /// Compares type and subtype, without case and without parameters.
    private static func isMedia(
        _ type: StaticString, _ range: Range<Int>?, _ bytes: Span<UInt8>
    ) -> Bool {
        guard let range else { return false }
        if HTTPCharacters.matches(bytes, range, type) { return true }
        var end = range.lowerBound
        while end < range.upperBound, bytes[end] != UInt8(ascii: ";") { end += 1 }
        let name = HTTPCharacters.trimmed(bytes, range.lowerBound..<end)
        return HTTPCharacters.matches(bytes, name, type)
    }
}
