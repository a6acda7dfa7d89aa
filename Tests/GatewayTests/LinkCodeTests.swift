import Bytes
import Crypto
import Records
import Testing

@testable import Gateway

struct LinkCodeTests {
    private let key: SecretKey = .random()
    private let nonce: [UInt8] = .init(repeating: 7, count: SecretKey.nonceByteCount)

    private var provider: IdentityProvider {
        let secret = IdentityProvider.encrypt("s", issuer: "https://id", key: key, random: nonce)
        var provider = IdentityProvider(issuer: "https://id", clientID: "c", secret: secret)
        provider.mapping = (0..<IdentityProvider.mappingLimit).map {
            RoleMapping(value: "group \($0)", role: RoleAssignment(application: "a", role: "r"))
        }
        return provider
    }

    @Test(arguments: UInt64(1)...10)
    func `a link code opens only unaltered, in time, and for its own sign-in`(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let texts = ["s", "e", "f", "l"].map { String(repeating: $0, count: random.below(256)) }
        let person = ProviderPerson(
            identity: ProviderIdentity(issuer: provider.issuer, subject: texts[0]), email: texts[1],
            firstName: texts[2], lastName: texts[3],
            verification: [.unstated, .verified, .unverified][random.below(3)])
        let values = provider.mapping.map(\.value).filter { _ in random.below(2) == 0 }
        let start = Timestamp(microseconds: 1_000_000)
        let text = LinkCode(person, values: values + ["unmapped"]).text(
            verifier: "v", provider, key: key, random: nonce, at: start)
        func open(_ text: String, after seconds: Int = 0) -> LinkCode? {
            let now = start.advanced(byMicroseconds: seconds * 1_000_000)
            return LinkCode(text, verifier: "v", provider, key: key, at: now)
        }
        #expect(open(text, after: 599) == LinkCode(person, values: values))
        #expect(open(text, after: 600) == nil)
        #expect(LinkCode(text, verifier: "w", provider, key: key, at: start) == nil)
        #expect(LinkCode(text, verifier: "v", provider, key: .random(), at: start) == nil)
        var other = provider
        other.mapping.reverse()
        #expect(LinkCode(text, verifier: "v", other, key: key, at: start) == nil)
        for _ in 0..<10 {
            var bytes = Array(text.utf8)
            // The last characters of base64 may have unused bits.
            let index = random.below(bytes.count - 4)
            bytes[index] = bytes[index] == 0x41 ? 0x42 : 0x41
            #expect(open(String(decoding: bytes, as: UTF8.self)) == nil)
            #expect(open(String(text.prefix(index))) == nil)
        }
    }
}
