import Bytes
import Records
import Testing

@testable import Delivery

/// Mail as SMTP servers take it.
@Suite struct MailLetterTests {
    private func lines(_ script: String) throws -> [String] {
        let rules = try MailRules(
            "from = Prüfung <audit@example.com>\nalert = notes contains \"x\" -> d@e.f")
        let user = UserRow(id: UserID(1), email: "a@b.c")
        let order = MailOrder(recipient: "a@b.c", subject: .welcome(user.id))
        var named = user
        named.firstName = script
        let letter = try MailLetter(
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
        #expect(lines.allSatisfy { $0.utf8.count <= 76 && !$0.hasPrefix(".") })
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

    @Test func `every line break of the text is CRLF, and a name adds none`() throws {
        let lines: [String] = try lines("a\nb\rc\u{202E}d")
        let end: Int = try #require(lines.firstIndex(of: ""))
        let body: [UInt8] = try #require(Base64.decode(lines[(end + 1)...].joined()))
        #expect(body.starts(with: "Hello a b c d,\r\n\r\nyou".utf8))
        #expect(body.count { $0 == 0x0A } == body.count { $0 == 0x0D })
    }

    @Test func `a line with a name and an address never exceeds 76 bytes`() throws {
        for count in 1...90 {
            let lines: [String] = try lines(String(repeating: "x", count: count))
            #expect(lines.allSatisfy { $0.utf8.count <= 76 }, "a name of \(count) bytes")
            #expect(lines.contains { $0.hasSuffix(" <a@b.c>") })
        }
    }

    private func letter(from sender: String, to recipient: String) throws -> MailLetter {
        let order = MailOrder(recipient: recipient, subject: .welcome(UserID(1)))
        return try MailLetter(
            name: "m-1", recipient: recipient, text: MailText(order, user: nil),
            rules: try MailRules("from = \(sender)"))
    }

    @Test(
        arguments: [
            "a@b.c\r\nDATA", "a@b.c>", "<a@b.c", "a\t@b.c", "a\0@b.c", "a\u{85}@b.c", "a@b.c,d.e",
            "a\u{202E}@b.c", "a@\u{301}b@c.d", "=?utf-8?q?a?=@b.c", "a@b.c(d)", "a@[b,c]", "@b.c",
            "a@", "a", "",
        ])
    func `an address that cannot be written is given up`(address: String) {
        let failure: MailFailure? = #expect(throws: MailFailure.self) {
            try letter(from: "d@e.f", to: address)
        }
        #expect(failure?.kind == .lasting)
    }

    @Test func `mail from such an address waits for a corrected rule`() {
        let failure: MailFailure? = #expect(throws: MailFailure.self) {
            try letter(from: "d\u{202E}@e.f", to: "a@b.c")
        }
        #expect(failure?.kind == .passing)
    }

    @Test(
        arguments: [
            ("o'a+b=?c.d@b.c", "o'a+b=?c.d@b.c"), ("a@[192.0.2.1]", "a@[192.0.2.1]"),
            ("a,b@b.c", #""a,b"@b.c"#), ("a..b@b.c", #""a..b"@b.c"#),
            (#""a,\"b"@b.c"#, #""a,\"b"@b.c"#), (#""a","b"@b.c"#, #""\"a\",\"b\""@b.c"#),
            (#""a\"@b.c"#, #""\"a\\\""@b.c"#),
        ] as [(String, String)])
    func `a local part is quoted where it must be`(stored: String, written: String) throws {
        #expect(try letter(from: "d@e.f", to: stored).recipient == written)
    }

    @Test func `an address beyond ASCII needs SMTPUTF8, and stays out of EHLO`() throws {
        let plain: MailLetter = try letter(from: "d@e-1.f", to: "a@b.c")
        #expect(!plain.needsUTF8 && plain.domain == "e-1.f")
        let recipient: MailLetter = try letter(from: "d@e.f", to: "jörg@b.c")
        #expect(recipient.needsUTF8 && recipient.recipient == "jörg@b.c")
        let sender: MailLetter = try letter(from: "d@müller.test", to: "a@b.c")
        #expect(sender.needsUTF8 && sender.domain == nil)
        #expect(try letter(from: "d@e/f?g", to: "a@b.c").domain == nil)
    }
}

extension String {
    fileprivate func components(separatedBy end: String) -> [String] {
        split(separator: end, omittingEmptySubsequences: false).map(String.init)
    }
}
