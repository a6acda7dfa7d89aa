/// One line of an SMTP server's reply (RFC 5321 section 4.2).
struct SMTPReply: Equatable, Sendable {
    /// An enhanced status code such as 5.1.1 (RFC 3463).
    struct Status: Equatable, Sendable, CustomStringConvertible {
        let severity: Int
        let subject: Int
        let detail: Int

        var description: String { "\(severity).\(subject).\(detail)" }
    }

    let code: Int
    /// False if more lines of this reply follow.
    let isLast: Bool
    /// The text after the code, split at blanks.
    let words: [[UInt8]]

    /// Parses a line with or without its line break; nil if it is not SMTP.
    init?(_ line: [UInt8]) {
        var text: ArraySlice<UInt8> = line[...]
        while text.last == 0x0A || text.last == 0x0D { text.removeLast() }
        guard text.count >= 3, let code = Self.number(text.prefix(3)) else { return nil }
        let separator: UInt8 = text.dropFirst(3).first ?? 0x20
        guard separator == 0x20 || separator == UInt8(ascii: "-") else { return nil }
        self.code = code
        isLast = separator == 0x20
        words = text.dropFirst(4).split { $0 == 0x20 || $0 == 0x09 }.map { Array($0) }
    }

    /// The status that the text starts with, if its class is that of the code (RFC 2034).
    var status: Status? {
        let parts: [ArraySlice<UInt8>] = (words.first ?? [])
            .split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        let numbers: [Int] = parts.compactMap(Self.number)
        guard parts.count == 3, numbers.count == 3, numbers[0] == code / 100 else { return nil }
        return Status(severity: numbers[0], subject: numbers[1], detail: numbers[2])
    }

    /// Whether it says that the recipient's address does not exist.
    ///
    /// The other codes of class 5.1 can be mended: 5.1.7 and 5.1.8 blame the sender, and so does
    /// Postfix's 5.1.0, even in reply to RCPT TO. 5.1.10 is a domain without mail (RFC 7505).
    var reportsUnknownRecipient: Bool {
        guard let status, status.severity == 5, status.subject == 1 else { return false }
        return [1, 2, 3, 6, 10].contains(status.detail)
    }

    /// One to three digits.
    private static func number(_ digits: ArraySlice<UInt8>) -> Int? {
        guard (1...3).contains(digits.count), digits.allSatisfy({ (0x30...0x39).contains($0) })
        else { return nil }
        return digits.reduce(0) { (value: Int, digit: UInt8) in value * 10 + Int(digit - 0x30) }
    }
}
