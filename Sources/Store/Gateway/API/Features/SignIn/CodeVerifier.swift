import Bytes
import Crypto

/// The secret of one sign-in, which the browser keeps. Challenge and nonce are both derived from it,
/// so a stolen code is useless even where the provider ignores PKCE.
struct CodeVerifier: Sendable {
    let text: String

    /// Its end names the issuer, so that a code never goes to another provider (RFC 9700 section 4.4).
    init(random: [UInt8], issuer: String) {
        text = Base64.encode(random, alphabet: .urlSafe) + Self.mark(of: issuer)
    }

    /// nil unless it has the form of RFC 7636 section 4.1.
    init?(_ text: String) {
        guard (43...128).contains(text.utf8.count), PercentEncoding.encode(text) == text else {
            return nil
        }
        self.text = text
    }

    var challenge: String { Self.digest(text) }
    /// No verifier has a space, so this is never a challenge.
    var nonce: String { Self.digest("daybook nonce " + text) }

    func isOf(issuer: String) -> Bool { text.hasSuffix(Self.mark(of: issuer)) }

    private static func mark(of issuer: String) -> String { "." + digest(issuer) }

    private static func digest(_ text: String) -> String {
        Base64.encode(SHA256().hash(Array(text.utf8)), alphabet: .urlSafe)
    }
}
