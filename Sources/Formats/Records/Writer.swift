import Bytes

/// Who wrote a record, as far as it matters to whom the event belongs: an application, and where a
/// session acted for it the session's user.
///
/// No token's id: tokens are replaced, and a restored cluster has none of them. A record says it in
/// `application` and in `writtenBy`, which is a token's id, or a session's id, `/`, and its user's id.
package struct Writer: Hashable, Sendable {
    /// Its slug.
    package let application: [UInt8]
    package let user: UserID?

    package init(application: [UInt8], user: UserID? = nil) {
        self.application = application
        self.user = user
    }

    package init(of record: RecordView, in bytes: Span<UInt8>) {
        self.init(
            application: bytes.copy(record.application), user: Self.user(bytes, record.writtenBy))
    }

    // MARK: - Texts

    package static func text(_ id: TokenID, user: UserID?) -> String {
        user.map { "\(id)/\($0)" } ?? "\(id)"
    }

    /// The id of the token or session in `range` of `bytes`; nil when it is none.
    package static func credential(_ bytes: Span<UInt8>, _ range: Range<Int>) -> TokenID? {
        guard range.count >= 16 else { return nil }
        guard range.count == 16 || isSession(bytes, range) else { return nil }
        return TokenID(bytes.extracting(range.lowerBound..<(range.lowerBound + 16)))
    }

    /// The user of the session in `range` of `bytes`; nil when it is a token.
    package static func user(_ bytes: Span<UInt8>, _ range: Range<Int>) -> UserID? {
        userRange(bytes, range).map { user(bytes.extracting($0)) }
    }

    static let userByteCount = 16

    /// Where the user's id stands; nil in a token's.
    static func userRange(_ bytes: Span<UInt8>, _ range: Range<Int>) -> Range<Int>? {
        isSession(bytes, range) ? (range.upperBound - userByteCount)..<range.upperBound : nil
    }

    /// The user with this id. One that cannot be read is a user whom nobody has, and no token.
    static func user(_ digits: Span<UInt8>) -> UserID { UserID(digits) ?? UserID(0) }

    private static func isSession(_ bytes: Span<UInt8>, _ range: Range<Int>) -> Bool {
        range.count == 33 && bytes[range.lowerBound + 16] == UInt8(ascii: "/")
    }
}
