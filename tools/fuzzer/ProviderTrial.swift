import Bytes
import Delivery
import Gateway
import Records

/// Checks that a sign-in provider's input is refused in plain text, or meets all validation rules.
enum ProviderTrial {
    private static let issuer: String = "https://id.example"

    static func discovery(_ input: [UInt8]) {
        do throws(ProviderProblem) {
            let found = try ProviderMetadata(ProviderJSON(input, name: "document"), issuer: issuer)
            for address in [found.authorization, found.token, found.userInfo ?? found.token] {
                precondition(address.scheme == .https && isPlain(address.description), "\(address)")
            }
        } catch {
            precondition(isPlain(error.text), error.text)
        }
    }

    /// The input is tried as a token, and as the header and the payload of one.
    static func token(_ input: [UInt8]) {
        let part = Base64.encode(input, alphabet: .urlSafe)
        let header = Base64.encode(Array(#"{"alg":"RS256"}"#.utf8), alphabet: .urlSafe)
        let time = Timestamp(microseconds: 1_000_000_000)
        for text in [
            String(decoding: input, as: UTF8.self), "\(header).\(part).c2ln", "\(part).e30.c2ln",
        ] {
            do throws(ProviderProblem) {
                let token = try IDToken(text, issuer: issuer, clientID: "c", nonce: "n", at: time)
                precondition(
                    (1...ProviderIdentity.subjectBytes).contains(token.subject.utf8.count), text)
                let other = try? IDToken(text, issuer: issuer, clientID: "c", nonce: "m", at: time)
                precondition(other == nil, "good for two nonces: \(text)")
            } catch {
                precondition(isPlain(error.text), error.text)
            }
        }
    }

    private static func isPlain(_ text: String) -> Bool {
        text.utf8.allSatisfy { (0x20...0x7E).contains($0) }
    }
}
