package import Records

/// Validates addresses, and writes them for SMTP commands, headers and Mandrill.
///
/// Earlier releases stored addresses with fewer checks, so every mail checks its own.
package enum MailAddress {
    /// ASCII punctuation that an atom cannot have (RFC 5322 section 3.2.3), without the dot.
    private static let specials: [UInt8] = Array("()<>[]:;@\\,\" ".utf8)
    private static let quote: UInt8 = .init(ascii: "\"")
    private static let backslash: UInt8 = .init(ascii: "\\")
    private static let dot: UInt8 = .init(ascii: ".")

    /// Whether mail to or from the address is attempted at all.
    package static func isValid(_ address: String) -> Bool { encoded(address) != nil }

    /// Whether it is a valid `ADDRESS` or `NAME <ADDRESS>`.
    package static func isSender(_ text: String) -> Bool {
        (try? MailRules("from = \(text)")).map { isValid($0.sender) } ?? false
    }

    /// The addresses with which these rules can never send mail. An unused sender does not count.
    package static func invalid(in rules: MailRules) -> [String] {
        let recipients: [String] = rules.alerts.flatMap(\.recipients).filter {
            ChatTarget($0) == nil
        }
        let senders: [String] = rules.welcomes || !recipients.isEmpty ? [rules.sender] : []
        return (senders + recipients).filter { !isValid($0) }
    }

    /// Why `isValid` is false for an address that has the usual form.
    package static let requirement: String =
        "mail allows no control or bidi characters and no encoded word (=?…?=) in an address"

    /// The address as one mailbox, with its local part quoted where RFC 5321 section 4.1.2 demands
    /// it. nil if it cannot be written so that every reader sees the same mailbox.
    static func encoded(_ address: String) -> String? {
        let bytes: [UInt8] = Array(address.utf8)
        let parts: [ArraySlice<UInt8>] = bytes.split(
            separator: UInt8(ascii: "@"), omittingEmptySubsequences: false)
        // Quotes would allow angle brackets, but not every server looks for quotes.
        guard parts.count == 2, !parts[0].isEmpty, isDomain(parts[1]),
            !address.unicodeScalars.contains(where: { $0.isControl || $0 == "<" || $0 == ">" }),
            !hasEncodedWord(parts[0])
        else { return nil }
        if isDotAtom(parts[0]) || isQuoted(parts[0]) { return address }
        let escaped: [UInt8] = parts[0].flatMap { (byte: UInt8) -> [UInt8] in
            byte == quote || byte == backslash ? [backslash, byte] : [byte]
        }
        let local = String(decoding: escaped, as: UTF8.self)
        return "\"\(local)\"@\(String(decoding: parts[1], as: UTF8.self))"
    }

    /// A name, or an address literal such as `[192.0.2.1]`. Whether it exists is the server's to say.
    private static func isDomain(_ bytes: ArraySlice<UInt8>) -> Bool {
        guard bytes.count > 2, bytes.first == UInt8(ascii: "["), bytes.last == UInt8(ascii: "]")
        else {
            return !bytes.isEmpty && !bytes.contains(where: specials.contains)
                && !hasEncodedWord(bytes)
        }
        return bytes.dropFirst().dropLast().allSatisfy { (byte: UInt8) in
            byte.isLetterOrDigit || byte == dot || byte == UInt8(ascii: ":")
        }
    }

    /// RFC 2047 forbids them in addresses, but readers decode them there, even within quotes.
    private static func hasEncodedWord(_ bytes: ArraySlice<UInt8>) -> Bool {
        guard let start = bytes.firstRange(of: Array("=?".utf8)) else { return false }
        return bytes[start.upperBound...].firstRange(of: Array("?=".utf8)) != nil
    }

    private static func isDotAtom(_ bytes: ArraySlice<UInt8>) -> Bool {
        !bytes.contains(where: specials.contains)
            && !bytes.split(separator: dot, omittingEmptySubsequences: false).contains {
                $0.isEmpty
            }
    }

    private static func isQuoted(_ bytes: ArraySlice<UInt8>) -> Bool {
        guard bytes.count > 2, bytes.first == quote, bytes.last == quote else { return false }
        var isEscaped: Bool = false
        for byte in bytes.dropFirst().dropLast() {
            if byte == quote, !isEscaped { return false }
            isEscaped = byte == backslash && !isEscaped
        }
        return !isEscaped
    }
}

extension Unicode.Scalar {
    /// Whether it is a control character, ends a line, or changes the direction of text.
    var isControl: Bool {
        switch properties.generalCategory {
        case .control, .lineSeparator, .paragraphSeparator: true
        default: properties.isBidiControl
        }
    }
}
