import Bytes

/// The author of a record, for deciding who owns the event: an application and, if the record was
/// posted with a session, that session's user.
///
/// It omits the token: tokens are replaced, and a restore drops them. A record stores its writer in
/// `application` and in `writtenBy`, which is a token's id, or a session's id, `/`, and its user's id.
package struct Writer: Hashable, Sendable {
    /// The application's slug.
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

    /// Parses the token or session id of the `writtenBy` text in `range`; nil if it is malformed.
    package static func credential(_ bytes: Span<UInt8>, _ range: Range<Int>) -> TokenID? {
        guard range.count >= 16 else { return nil }
        guard range.count == 16 || isSession(bytes, range) else { return nil }
        return TokenID(bytes.extracting(range.lowerBound..<(range.lowerBound + 16)))
    }

    /// Parses the user id from the `writtenBy` text in `range`; nil if a token wrote the record.
    package static func user(_ bytes: Span<UInt8>, _ range: Range<Int>) -> UserID? {
        userRange(bytes, range).map { user(bytes.extracting($0)) }
    }

    static let userByteCount = 16

    /// The byte range of the user id in a `writtenBy` text; nil if a token wrote the record.
    static func userRange(_ bytes: Span<UInt8>, _ range: Range<Int>) -> Range<Int>? {
        isSession(bytes, range) ? (range.upperBound - userByteCount)..<range.upperBound : nil
    }

    /// Parses a user id. A malformed one becomes the unused id 0, so it never counts as a token.
    static func user(_ digits: Span<UInt8>) -> UserID { UserID(digits) ?? UserID(0) }

    private static func isSession(_ bytes: Span<UInt8>, _ range: Range<Int>) -> Bool {
        range.count == 33 && bytes[range.lowerBound + 16] == UInt8(ascii: "/")
    }
}
