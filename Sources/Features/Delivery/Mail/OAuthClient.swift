import Bytes
import JSON

/// The client credentials grant of OAuth 2.0 (RFC 6749 section 4.4): its request and responses.
package struct OAuthClient: Sendable {
    package struct Token: Equatable, Sendable {
        package let value: String
        /// How long it is used: half of its lifetime, so that it never expires on the way.
        package let reuseSeconds: UInt64
    }

    /// Bytes of a response; a longer one is a failure.
    package static let responseBytes: Int = 64 * 1_024
    /// Assumed if a response states no lifetime.
    private static let defaultLifetimeSeconds: Int64 = 300
    /// A longer lifetime counts as this one.
    private static let longestLifetimeSeconds: Int64 = 86_400
    /// The errors of RFC 6749 section 5.2. Other text is not quoted: it could repeat the secret.
    private static let knownErrors: [String] = [
        "invalid_request", "invalid_client", "invalid_grant", "unauthorized_client",
        "unsupported_grant_type", "invalid_scope",
    ]

    private let id: String
    private let secret: String
    private let scope: String?

    package init(id: String, secret: String, scope: String?) {
        self.id = id
        self.secret = secret
        self.scope = scope
    }

    /// The token request, encoded as `application/x-www-form-urlencoded`.
    package var requestBody: [UInt8] {
        var fields: [String] = [
            "grant_type=client_credentials", "client_id=\(Self.escaped(id))",
            "client_secret=\(Self.escaped(secret))",
        ]
        if let scope { fields.append("scope=\(Self.escaped(scope))") }
        return Array(fields.joined(separator: "&").utf8)
    }

    private static func escaped(_ text: String) -> String {
        text.utf8.map { (byte: UInt8) -> String in
            let isPlain: Bool = byte.isLetterOrDigit || "-._".utf8.contains(byte)
            return isPlain ? String(UnicodeScalar(byte)) : "%" + Hex.encode([byte]).uppercased()
        }.joined()
    }

    /// The token in a response.
    package static func token(status: Int, body: [UInt8]) throws(MailFailure) -> Token {
        guard let answer = try? JSONAnswer(parsing: body) else {
            throw failure("HTTP \(status) without JSON")
        }
        let root = answer.document.root
        guard answer.document.kind(root) == .object else {
            throw failure("HTTP \(status) without a token")
        }
        func text(_ name: StaticString) -> String? { answer.optionalText(name, root) }
        guard status == 200, let value = text("access_token"), !value.isEmpty,
            value.utf8.allSatisfy({ (0x21...0x7E).contains($0) })
        else {
            let error: String? = text("error").flatMap { knownErrors.contains($0) ? $0 : nil }
            throw failure("HTTP \(status) \(error ?? "without a token")")
        }
        // Some services write the number as a string.
        let stated = Int64(answer.text("expires_in", root))
        let lifetime: Int64 = min(max(stated ?? defaultLifetimeSeconds, 0), longestLifetimeSeconds)
        return Token(value: value, reuseSeconds: UInt64(lifetime / 2))
    }

    /// An attempt that got no token.
    package static func failure(_ reason: String) -> MailFailure {
        MailFailure(.passing, "no OAuth token: \(reason)")
    }
}
