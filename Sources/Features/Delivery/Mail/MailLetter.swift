import Bytes
package import Records

/// One mail with everything that handing it over needs.
package struct MailLetter: Sendable {
    package static let missingSender: String =
        "mail needs a sender: store one with `daybook mail set`, or add `from` to the alert rules"
    static let invalidRecipient: String = "the address has characters that mail does not allow"

    /// The same in all attempts, whichever gateway makes them.
    package let name: String
    /// Both addresses are quoted where they need it.
    package let sender: String
    package let recipient: String
    /// Empty where the rules have none.
    let senderName: String
    let text: MailText

    /// Throws if an address cannot be written. The sender's can still be corrected in the rules.
    /// `from`: another sender, written as in the rules; empty for theirs.
    package init(
        name: String, recipient: String, text: MailText, rules standard: MailRules,
        from: String = ""
    ) throws(MailFailure) {
        guard let recipient = MailAddress.encoded(recipient) else {
            throw MailFailure(.lasting, Self.invalidRecipient)
        }
        guard !from.isEmpty || !standard.sender.isEmpty else {
            throw MailFailure(.passing, Self.missingSender)
        }
        guard let rules = from.isEmpty ? standard : (try? MailRules("from = \(from)")),
            let sender = MailAddress.encoded(rules.sender)
        else {
            throw from.isEmpty
                ? MailFailure(.passing, "the rules have no valid address in `from`")
                : MailFailure(.lasting, "the monitor had no valid address in `from`")
        }
        self.name = name
        self.sender = sender
        self.recipient = recipient
        senderName = MailText.oneLine(rules.senderName)
        self.text = text
    }

    /// The sender's domain, if it is a plain host name: EHLO and Message-ID take no other.
    package var domain: String? {
        let domain: [UInt8] = Array(sender.utf8.drop { $0 != UInt8(ascii: "@") }.dropFirst())
        let isPlain: Bool = domain.split(separator: 0x2E, omittingEmptySubsequences: false)
            .allSatisfy { (label: ArraySlice<UInt8>) in
                !label.isEmpty && label.allSatisfy { $0.isLetterOrDigit || $0 == 0x2D }
            }
        return isPlain ? String(decoding: domain, as: UTF8.self) : nil
    }

    /// Whether the server must support SMTPUTF8 (RFC 6531).
    package var needsUTF8: Bool { (sender + recipient).utf8.contains { $0 >= 0x80 } }

    /// The mail as servers take it (RFC 5322, RFC 2045): short lines, of which none begins with a
    /// full stop. Only the addresses can be other than ASCII.
    package func message(at time: Timestamp) -> [UInt8] {
        var date = HTTPDate()
        date.advance(to: time)
        var lines = [
            Self.header("From", name: senderName, address: sender),
            Self.header("To", name: text.recipientName, address: recipient),
            "Subject: \(Self.subject(text.subject))",
            // Such a zone is what RFC 5322 calls obsolete, and takes.
            "Date: \(date.text)", "Message-ID: <\(name)@\(domain ?? "daybook.invalid")>",
            "\(Mandrill.header): \(name)",
            // Nobody's holiday answers an alert (RFC 3834).
            "Auto-Submitted: auto-generated", "MIME-Version: 1.0",
            "Content-Type: text/plain; charset=utf-8", "Content-Transfer-Encoding: base64", "",
        ]
        let body = Array(Base64.encode(Self.canonical(text.body)).utf8)
        for start in stride(from: 0, to: body.count, by: Self.lineBytes) {
            let end: Int = min(start + Self.lineBytes, body.count)
            lines.append(String(decoding: body[start..<end], as: UTF8.self))
        }
        return lines.flatMap { Array("\($0)\r\n".utf8) }
    }

    /// The longest line with an encoded word (RFC 2047 section 2) or of base64.
    private static let lineBytes: Int = 76
    /// Bytes of text in an encoded word, so that it fits into a line after "Subject: ".
    private static let wordBytes: Int = 39

    private static func header(_ field: String, name: String, address: String) -> String {
        guard !name.isEmpty else { return "\(field): <\(address)>" }
        let start: String = "\(field): \(encoded(name))"
        let lastLineBytes: Int = start.utf8.reversed().prefix { $0 != 0x0A }.count
        let fits: Bool = lastLineBytes + " <\(address)>".utf8.count <= lineBytes
        return "\(start)\(fits ? "" : "\r\n") <\(address)>"
    }

    /// Text that looks like an encoded word is encoded too, or readers would decode it.
    private static func subject(_ text: String) -> String {
        let isPlain: Bool =
            text.utf8.count <= 60 && text.utf8.allSatisfy { (0x20...0x7E).contains($0) }
            && !text.contains("=?")
        return isPlain ? text : encoded(text)
    }

    /// Encoded words (RFC 2047) of whole letters, one on each line.
    private static func encoded(_ text: String) -> String {
        var words: [[UInt8]] = [[]]
        for scalar in text.unicodeScalars {
            let bytes = Array(String(scalar).utf8)
            if words[words.count - 1].count + bytes.count > wordBytes { words.append([]) }
            words[words.count - 1] += bytes
        }
        return words.map { "=?utf-8?B?\(Base64.encode($0))?=" }.joined(separator: "\r\n ")
    }

    /// Text with CRLF for each line break, as it must be before encoding (RFC 2049 section 4).
    private static func canonical(_ text: String) -> [UInt8] {
        text.utf8.flatMap { (byte: UInt8) -> [UInt8] in byte == 0x0A ? [0x0D, 0x0A] : [byte] }
    }
}
