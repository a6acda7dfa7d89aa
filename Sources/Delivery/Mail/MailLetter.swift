import Bytes
package import Records

/// One mail with everything that handing it over needs.
package struct MailLetter: Sendable {
    /// The same in all attempts, whichever gateway makes them.
    package let name: String
    package let recipient: String
    package let text: MailText
    /// Has the sender.
    package let rules: MailRules

    package init(name: String, recipient: String, text: MailText, rules: MailRules) {
        self.name = name
        self.recipient = recipient
        self.text = text
        self.rules = rules
    }

    /// The domain of the sender.
    package var domain: String {
        rules.sender.split(separator: "@").last.map(String.init) ?? "localhost"
    }

    /// The mail as servers take it (RFC 5322, RFC 2045): ASCII alone, in short lines of which none begins with a
    /// full stop.
    package func message(at time: Timestamp) -> [UInt8] {
        var date = HTTPDate()
        date.advance(to: time)
        var lines = [
            "From: \(Self.word(rules.senderName))<\(rules.sender)>",
            "To: \(Self.word(text.recipientName))<\(recipient)>",
            "Subject: \(Self.encoded(text.subject))",
            // Such a zone is what RFC 5322 calls obsolete, and takes.
            "Date: \(date.text)", "Message-ID: <\(name)@\(domain)>",
            "\(Mandrill.header): \(name)",
            // Nobody's holiday answers an alert (RFC 3834).
            "Auto-Submitted: auto-generated", "MIME-Version: 1.0",
            "Content-Type: text/plain; charset=utf-8", "Content-Transfer-Encoding: base64", "",
        ]
        let body = Array(Base64.encode(Array(text.body.utf8)).utf8)
        for start in stride(from: 0, to: body.count, by: 76) {
            lines.append(
                String(decoding: body[start..<min(start + 76, body.count)], as: UTF8.self))
        }
        return lines.flatMap { Array("\($0)\r\n".utf8) }
    }

    private static func word(_ name: String) -> String {
        name.isEmpty ? "" : encoded(name, isAlways: true) + " "
    }

    /// Text in a header as encoded words (RFC 2047): each of 75 characters at most, and with whole letters.
    private static func encoded(_ text: String, isAlways: Bool = false) -> String {
        guard
            isAlways || text.utf8.count > 60
                || !text.utf8.allSatisfy({ (0x20...0x7E).contains($0) })
        else { return text }
        var words: [[UInt8]] = [[]]
        for scalar in text.unicodeScalars {
            let bytes = Array(String(scalar).utf8)
            if words[words.count - 1].count + bytes.count > 45 { words.append([]) }
            words[words.count - 1] += bytes
        }
        return words.map { "=?utf-8?B?\(Base64.encode($0))?=" }.joined(separator: "\r\n ")
    }
}
