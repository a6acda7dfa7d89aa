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

    /// Compares type and subtype, without case. Parameters such as a charset have no effect on JSON
    /// (RFC 8259 section 11), and the body is validated as UTF-8 in any case.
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
