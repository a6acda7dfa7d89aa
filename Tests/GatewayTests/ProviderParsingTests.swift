import Bytes
import Ledger
import Records
import Testing

@testable import Gateway

struct ProviderParsingTests {
    /// A member's name, and JSON that it may and may not have. An empty text leaves it out.
    private typealias Member = (name: String, good: [String], bad: [String])

    private static let issuer: String = "https://id.example"
    private static let claims: [Member] = [
        (
            "iss", [#""https://id.example""#],
            ["", #""https://id.example/""#, #""id.example""#, "1"]
        ),
        ("aud", [#""c""#, #"["c"]"#], ["", "[]", #"["d","e"]"#, #""C""#, "null"]),
        ("azp", ["", #""c""#], [#""d""#, "1"]),
        ("nonce", [#""n""#, #""\u006e""#], ["", #""""#, #"["n"]"#]),
        ("exp", ["701", "1e4", "1000.5"], ["", "700", #""2000""#, "1e999", "-1"]),
        ("iat", ["1300", "0"], ["", "1301", "true"]),
        ("nbf", ["", "1300"], ["1301", #""0""#]),
        (
            "sub", [#""s""#],
            ["", #""""#, "7", #""é""#, "\"\(String(repeating: "s", count: 256))\""]
        ),
    ]
    private static let endpoints: [Member] = [
        ("issuer", [#""https://id.example""#], ["", #""https://id.example/""#, #""\n""#]),
        (
            "authorization_endpoint", [#""https://a/b?c""#],
            ["", #""javascript:a""#, #""https://a#b""#]
        ),
        ("token_endpoint", [#""https:\/\/a:8/t""#], ["", #""http://a""#, #""https://u@a""#, "[]"]),
        (
            "userinfo_endpoint", ["", "null", #""https://a""#],
            [#""http://a""#, #""https://a/\r\n""#]
        ),
    ]

    private static func draw(
        _ members: [Member], _ random: inout RandomSource
    ) -> (json: [UInt8], isGood: Bool) {
        let spoiled = random.below(2 * members.count)
        let written = members.enumerated().compactMap { place, member -> String? in
            let values = place == spoiled ? member.bad : member.good
            let value = values[random.below(values.count)]
            return value.isEmpty ? nil : "\"\(member.name)\":\(value)"
        }
        return (Array("{\(written.joined(separator: ","))}".utf8), spoiled >= members.count)
    }

    private static func token(_ payload: [UInt8], algorithm: String = "RS256") -> IDToken? {
        let parts = [Array("{\"alg\":\"\(algorithm)\"}".utf8), payload, [1]]
        return try? IDToken(
            parts.map { Base64.encode($0, alphabet: .urlSafe) }.joined(separator: "."),
            issuer: issuer, clientID: "c", nonce: "n", at: Timestamp(microseconds: 1_000_000_000))
    }

    private static func metadata(_ json: [UInt8]) -> ProviderMetadata? {
        try? ProviderMetadata(ProviderJSON(json, name: "document"), issuer: issuer)
    }

    @Test(arguments: UInt64(1)...10)
    func `a drawn ID token is accepted exactly if all its claims are good`(seed: UInt64) {
        var random = RandomSource(seed: seed)
        for _ in 0..<200 {
            let (json, isGood) = Self.draw(Self.claims, &random)
            #expect((Self.token(json) != nil) == isGood, "\(String(decoding: json, as: UTF8.self))")
            #expect(Self.token(json, algorithm: "none") == nil)
            #expect(Self.token(Array(json.prefix(random.below(json.count)))) == nil)
        }
    }

    @Test(arguments: UInt64(1)...10)
    func `a drawn discovery document is accepted exactly if all its URLs are good`(seed: UInt64) {
        var random = RandomSource(seed: seed)
        for _ in 0..<200 {
            let (json, isGood) = Self.draw(Self.endpoints, &random)
            #expect(
                (Self.metadata(json) != nil) == isGood, "\(String(decoding: json, as: UTF8.self))")
            #expect(Self.metadata(Array(json.prefix(random.below(json.count)))) == nil)
        }
    }

    @Test func `documents and tokens over their limits are refused`() {
        func padded(_ members: [Member], to count: Int) -> [UInt8] {
            let written = members.filter { !$0.good[0].isEmpty }.map {
                "\"\($0.name)\":\($0.good[0])"
            }
            let json = Array("{\(written.joined(separator: ","))}".utf8)
            return json + [UInt8](repeating: 0x20, count: count - json.count)
        }
        #expect(Self.metadata(padded(Self.endpoints, to: ProviderJSON.byteLimit)) != nil)
        #expect(Self.metadata(padded(Self.endpoints, to: ProviderJSON.byteLimit + 1)) == nil)
        #expect(Self.token(padded(Self.claims, to: IDToken.byteLimit / 4 * 3 - 30)) != nil)
        #expect(Self.token(padded(Self.claims, to: IDToken.byteLimit / 4 * 3)) == nil)
    }

    @Test func `only Google may leave out the scheme of its issuer`() {
        #expect(IDToken.isIssuer("accounts.google.com", "https://accounts.google.com"))
        #expect(!IDToken.isIssuer("accounts.google.com", Self.issuer))
        #expect(!IDToken.isIssuer("id.example", Self.issuer))
    }

    @Test func `the limit of users is no wrong password`() {
        #expect(RefusedAttempt.Reason(Refusal(signIn: .full)) == .userLimit)
    }

    @Test func `the challenge is that of RFC 7636, and the nonce is another`() {
        let verifier = CodeVerifier("dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk")
        #expect(verifier?.challenge == "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM")
        #expect(verifier?.nonce != verifier?.challenge)
    }
}
