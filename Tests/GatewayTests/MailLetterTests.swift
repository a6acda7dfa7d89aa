import Bytes
import Records
import Testing

@testable import Delivery
@testable import Gateway

/// Mail as SMTP servers take it.
@Suite struct MailLetterTests {
    private func lines(_ script: String) throws -> [String] {
        let rules = try MailRules(
            "from = Prüfung <audit@example.com>\nalert = notes contains \"x\" -> d@e.f")
        let user = UserRow(id: UserID(1), email: "a@b.c")
        let order = MailOrder(recipient: "a@b.c", subject: .welcome(user.id))
        var named = user
        named.firstName = script
        let letter = MailLetter(
            name: "m-1", recipient: "a@b.c", text: MailText(order, user: named), rules: rules)
        let text = String(
            decoding: letter.message(at: Timestamp(microseconds: 1_795_515_145_000_000)),
            as: UTF8.self)
        #expect(text.hasSuffix("\r\n") && text.utf8.allSatisfy { $0 < 0x7F })
        return text.components(separatedBy: "\r\n")
    }

    @Test func `a letter has short lines of ASCII, and its text whole`() throws {
        let lines = try lines("Jürgen " + String(repeating: "ß", count: 80))
        #expect(lines[0] == "From: =?utf-8?B?UHLDvGZ1bmc=?= <audit@example.com>")
        #expect(lines.contains("Subject: Welcome to Daybook"))
        #expect(lines.contains("Date: Tue, 24 Nov 2026 10:12:25 GMT"))
        #expect(lines.contains("Message-ID: <m-1@example.com>"))
        #expect(lines.contains("X-Daybook-Mail: m-1"))
        #expect(lines.allSatisfy { $0.utf8.count <= 78 && !$0.hasPrefix(".") })
        let end = try #require(lines.firstIndex(of: ""))
        let body = try #require(Base64.decode(lines[(end + 1)...].joined()))
        #expect(String(decoding: body, as: UTF8.self).hasPrefix("Hello Jürgen ßßß"))
    }

    @Test func `long names are encoded words of whole letters`() throws {
        let lines = try lines(String(repeating: "ü", count: 60))
        let start = try #require(lines.firstIndex { $0.hasPrefix("To: ") })
        let words = lines[start...].prefix { $0.hasPrefix("To: ") || $0.hasPrefix(" ") }
        #expect(words.count > 2)
        for word in words {
            let text = word.split(separator: "?")[3]
            let bytes = try #require(Base64.decode(String(text)))
            #expect(String(validating: bytes, as: UTF8.self) != nil)
        }
    }
}

extension String {
    fileprivate func components(separatedBy end: String) -> [String] {
        split(separator: end, omittingEmptySubsequences: false).map(String.init)
    }
}
