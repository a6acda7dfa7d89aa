import Bytes
import Crypto

/// The text of a request's body.
enum BodyText {
    /// The range of `body` without a leading byte order mark. UTF-16 is refused with a specific
    /// message.
    static func range(_ bytes: Span<UInt8>, _ body: Range<Int>) throws(Refusal) -> Range<Int> {
        switch ByteOrderMark(bytes, in: body) {
        // UTF-32 that begins with zeros is refused later, as any other bytes that are no text.
        case nil, .utf32BigEndian: return body
        case let mark? where mark == .utf8:
            return (body.lowerBound + mark.byteCount)..<body.upperBound
        default:
            throw Refusal(.invalidEncodedParams, "The body is UTF-16 text. Send it as UTF-8.")
        }
    }

    /// Decodes a base64 body; its lines may have any length (RFC 2045 section 6.8).
    static func decodeBase64(
        _ bytes: Span<UInt8>, _ body: Range<Int>
    ) throws(Refusal) -> [UInt8] {
        var text: [UInt8] = []
        text.reserveCapacity(body.count)
        for offset in try range(bytes, body) {
            switch bytes[offset] {
            case 0x09, 0x0A, 0x0D, 0x20: continue
            case let character: text.append(character)
            }
        }
        defer { text.wipe() }
        guard let decoded = Base64.decode(text.span) else {
            throw Refusal(.invalidEncodedParams, "The body is not base64.")
        }
        return decoded
    }
}
