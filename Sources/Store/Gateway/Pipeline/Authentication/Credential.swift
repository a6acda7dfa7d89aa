import Bytes
import HTTPWire
package import Ledger
package import Records

/// The verified token or session of a request.
package struct Credential: Equatable, Sendable {
    package let authority: Authority
    /// The session, where it is one.
    package let session: SessionRow?
    /// The token as the client sent it, for responses that show the session.
    let text: [UInt8]
    /// The application's slug as records carry it.
    let applicationBytes: [UInt8]
    /// The credential's id as records carry it.
    let writtenBy: [UInt8]
    /// A token's expiry. It is here because checked credentials are cached.
    var expiresAt: Timestamp?
    /// Whether the log's time has passed that expiry.
    var hasLapsed: Bool = false

    init(_ authority: Authority, session: SessionRow? = nil, text: [UInt8] = []) {
        self.authority = authority
        self.session = session
        self.text = text
        applicationBytes = Array(authority.application.utf8)
        writtenBy = Array(Writer.text(authority.id, user: authority.user).utf8)
    }

    package var id: TokenID { authority.id }
    /// The application that the request is judged and recorded under; empty for an administrator's
    /// token that names none.
    package var application: String { authority.application }

    /// The credential of a request to a route that needs none. It holds no permission.
    static let anonymous: Credential = .init(
        Authority(
            id: TokenID(0), kind: .application, user: nil, application: "", permissions: [],
            isOfCluster: false))

    /// Whether a token is meant for Daybook, even if it is wrong.
    static func isOwn(_ token: [UInt8]) -> Bool { token.starts(with: "dbk_".utf8) }

    /// The token of the request's `Authorization: Bearer`; nil without one. Other schemes are meant
    /// for a proxy.
    static func bearer(_ head: HTTPHead, _ bytes: Span<UInt8>) -> [UInt8]? {
        guard let value = head.value("authorization", in: bytes) else { return nil }
        var begin = value.lowerBound + 6
        guard value.count == 6 || value.count > 6 && bytes[begin] == 0x20,
            HTTPCharacters.matches(bytes, value.lowerBound..<begin, "bearer")
        else { return nil }
        while begin < value.upperBound, bytes[begin] == 0x20 { begin += 1 }
        return bytes.copy(begin..<value.upperBound)
    }
}
