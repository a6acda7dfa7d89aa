import Bytes
import Delivery
import Records

/// Validates names and addresses before they are stored. Earlier releases accepted more, so
/// look-ups check nothing, and an update may repeat the stored value.
enum NewNames {
    /// The text of a parameter; nil if it is absent or invalid.
    static func name(
        _ parameter: ParameterName, stored: String? = nil, _ parameters: inout ParameterReader
    ) -> String? {
        guard let text = parameters.text(parameter) else { return nil }
        guard hasControls(text), !(stored?.hasSameBytes(as: text) ?? false) else { return text }
        parameters.fault(parameter, .notAllowed, "no control characters")
        return nil
    }

    /// The parameter `email`; nil if it is absent or invalid.
    static func email(stored: String?, _ parameters: inout ParameterReader) -> String? {
        guard let text = name(.email, stored: stored, &parameters) else { return nil }
        if stored?.hasSameBytes(as: text) ?? false { return text }
        if isEmail(text), MailAddress.isValid(text) { return text }
        let reason: String =
            isEmail(text) ? MailAddress.requirement : "an address such as name@example.com"
        parameters.fault(.email, .notAllowed, reason)
        return nil
    }

    /// Whether a new user could be given this address.
    static func isAddress(_ text: String) -> Bool {
        text.utf8.count <= 254 && !hasControls(text) && isEmail(text) && MailAddress.isValid(text)
    }

    /// Whether it has a C0 or C1 control, a line or paragraph separator, or a bidirectional
    /// embedding, override or isolate. Joiners and directional marks are part of ordinary text.
    static func hasControls(_ text: String) -> Bool {
        text.unicodeScalars.contains { scalar in
            switch scalar.value {
            case 0x00...0x1F, 0x7F...0x9F, 0x2028...0x202E, 0x2066...0x2069: true
            default: false
            }
        }
    }

    /// Whether it can stand in a mail's envelope and headers without quoting. It has none of the
    /// specials of RFC 5322, section 3.2.3, except dots and one `@`.
    private static func isEmail(_ text: String) -> Bool {
        let dot = UInt8(ascii: ".")
        let parts: [ArraySlice<UInt8>] = Array(text.utf8).split(
            separator: UInt8(ascii: "@"), omittingEmptySubsequences: false)
        return parts.count == 2 && !parts[0].isEmpty && parts[1].contains(dot)
            && parts[1].first != dot && parts[1].last != dot
            && !text.utf8.contains { " \"(),:;<>[\\]".utf8.contains($0) }
    }
}
