import Bytes
import Crypto
import Records
import Testing

@testable import Ledger

@Suite struct MailServerTests {
    private let key: SecretKey = .random()

    private func server(
        _ address: String = "smtp://a.example", nonce: UInt8 = 1, allowsPlain: Bool = false
    ) -> MailServer {
        var server = MailServer(address: address, sender: "a@example.com", allowsPlain: allowsPlain)
        server.setLogin(
            user: "pat", password: "secret", key: key, random: Array(repeating: nonce, count: 32))
        return server
    }

    @Test func `a password opens only with its key and for its server`() {
        #expect(server().password(key: key) == "secret")
        #expect(server().isUnreadable(with: .random()) && server().isUnreadable(with: nil))
        var moved = server("smtp://b.example")
        moved.login = server().login
        #expect(moved.isUnreadable(with: key))
    }

    @Test func `compactions keep only the current password`() throws {
        var bench = SignInBench()
        for next in [server(), server(nonce: 2), nil] {
            let hadOne = bench.directory.mailServer != nil
            #expect(bench.directory.losesSecret(by: .setMailServer(next)) == hadOne)
            #expect(bench.run(.setMailServer(next)) == nil)
            #expect(!bench.directory.losesSecret(by: .setMailServer(next)))
            #expect(bench.directory.subjects == [next?.login?.password.subject].compactMap(\.self))
            let whole = bench.directory.whole
            let read = try Directory(whole: whole.span)
            #expect(read.mailServer == next)
        }
    }

    @Test func `the leader refuses a login without TLS, and a second key`() {
        var bench = SignInBench()
        #expect(bench.run(.setMailServer(server(allowsPlain: true))) == .malformed)
        #expect(bench.run(.setMailServer(server(String(repeating: "a", count: 513)))) == .malformed)
        bench.run(.setProvider(SignInBench.provider()))
        #expect(bench.run(.setMailServer(server())) == .otherKey)
    }

    @Test func `damaged settings never give the password to another server or user`() {
        var good: [UInt8] = []
        server().append(to: &good)
        var random = RandomSource(seed: 140)
        var openedCount = 0
        for _ in 0..<2_000 {
            var bytes = good
            bytes[random.below(good.count)] = UInt8(truncatingIfNeeded: random.next())
            if random.below(4 as Int) == 0 { bytes.removeLast(random.below(good.count)) }
            var cursor = ByteCursor(0..<bytes.count)
            guard let read = try? MailServer(&cursor, bytes.span), read.password(key: key) != nil
            else { continue }
            openedCount += 1
            #expect(read.address == "smtp://a.example" && read.login?.user == "pat")
        }
        #expect(openedCount > 0)
    }
}
