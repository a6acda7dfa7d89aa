import Bytes
import Crypto
import Records

// Invariants:
// - a link code opens only with the verifier of its sign-in, and under unchanged settings
// - it gives no session without the password of the user whom it links

/// The provider's statement about a person, sealed while they type the password that links their user.
/// The provider's own code works once, and often for only a minute.
struct LinkCode: Equatable, Sendable {
    /// Time to enter the password that links a user to the sign-in provider. After that, the person signs in
    /// again.
    static let lifetimeSeconds: Int = 600
    static let prefix: String = "daybook-link."

    let person: ProviderPerson
    /// The values of the claim. Only mapped ones are sealed.
    let values: [String]

    init(_ person: ProviderPerson, values: [String]) {
        (self.person, self.values) = (person, values)
    }

    /// `random`: at least `SecretKey.nonceByteCount` random bytes.
    func text(
        verifier: String, _ provider: IdentityProvider, key: SecretKey, random: [UInt8],
        at now: Timestamp
    ) -> String {
        var bytes: [UInt8] = []
        let end = now.advanced(byMicroseconds: Self.lifetimeSeconds * 1_000_000)
        bytes.append(littleEndian: end.microseconds)
        bytes.append(person.verification.rawValue)
        for text in [person.identity.subject, person.email, person.firstName, person.lastName] {
            bytes.append(counted: text)
        }
        // One byte for each entry of the mapping, because the values may not fit into a request.
        let present = Set(values.map { Array($0.utf8) })
        bytes += provider.mapping.map { present.contains(Array($0.value.utf8)) ? UInt8(1) : 0 }
        let sealed = key.encrypt(
            bytes, label: Self.label(verifier, provider),
            nonce: Array(random.prefix(SecretKey.nonceByteCount)))
        return Self.prefix + Base64.encode(sealed, alphabet: .urlSafe)
    }

    /// nil if the text is altered or too old, or belongs to another sign-in or other settings.
    init?(
        _ text: String, verifier: String, _ provider: IdentityProvider, key: SecretKey,
        at now: Timestamp
    ) {
        guard text.hasPrefix(Self.prefix),
            let sealed = Base64.decode(String(text.dropFirst(Self.prefix.count))),
            let bytes = key.decrypt(sealed, label: Self.label(verifier, provider))
        else { return nil }
        var cursor = ByteCursor(0..<bytes.count)
        guard let end = try? cursor.integer(bytes.span, as: Int64.self), now.microseconds < end,
            let number = try? cursor.integer(bytes.span, as: UInt8.self),
            let verification = ProviderPerson.Verification(rawValue: number),
            let subject = try? cursor.text(bytes.span), let email = try? cursor.text(bytes.span),
            let first = try? cursor.text(bytes.span), let last = try? cursor.text(bytes.span)
        else { return nil }
        person = ProviderPerson(
            identity: ProviderIdentity(issuer: provider.issuer, subject: subject), email: email,
            firstName: first, lastName: last, verification: verification)
        values = zip(provider.mapping, bytes[cursor.offset...]).filter { $1 == 1 }.map(\.0.value)
    }

    private static func label(_ verifier: String, _ provider: IdentityProvider) -> [UInt8] {
        var label = Array("link code \(verifier) ".utf8)
        provider.append(to: &label)
        return label
    }
}
