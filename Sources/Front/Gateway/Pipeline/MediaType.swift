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

    /// Types compare without case. The only parameter is a charset, UTF-8, by its usual misspelling too.
    private static func isMedia(
        _ type: StaticString, _ range: Range<Int>?, _ bytes: Span<UInt8>
    ) -> Bool {
        guard let range else { return false }
        if HTTPCharacters.matches(bytes, range, type) { return true }
        let type = type.description
        let text = bytes.copy(range).map { (65...90).contains($0) ? $0 | 0x20 : $0 }
        guard text.starts(with: type.utf8) else { return false }
        var rest = text[type.utf8.count...].drop { $0 == 0x20 || $0 == 0x09 }
        guard rest.first == UInt8(ascii: ";") else { return rest.isEmpty }
        rest = rest.dropFirst().drop { $0 == 0x20 || $0 == 0x09 }
        while rest.last == 0x20 || rest.last == 0x09 { rest.removeLast() }
        return [
            "", "charset=utf-8", "charset=\"utf-8\"", "charset=utf8", "charset=\"utf8\"",
        ].contains(String(decoding: rest, as: UTF8.self))
    }
}
