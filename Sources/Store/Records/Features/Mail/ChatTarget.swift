/// A recipient of alerts that is reached by a webhook: `KIND:NAME`, such as `slack:ops`.
///
/// NAME is a file in the gateways' secrets directory, which holds the URL. No mail address has a
/// colon, so a recipient is never both. From `LogRules.v4` on.
package struct ChatTarget: Equatable, Sendable {
    /// Bytes of a target's name. A longer one is refused.
    package static let nameBytes: Int = 64

    package let kind: Sink.Kind
    package let name: String

    package init?(_ recipient: String) {
        guard let colon = recipient.firstIndex(of: ":") else { return nil }
        let slug: Substring = recipient[..<colon]
        let name = String(recipient[recipient.index(after: colon)...])
        guard let kind = Sink.Kind.allCases.first(where: { $0.hasSecretURL && $0.slug == slug }),
            Self.isName(name)
        else { return nil }
        self.kind = kind
        self.name = name
    }

    /// The list of kinds for messages: "slack, teams, …".
    package static var kindList: String {
        Sink.Kind.allCases.filter(\.hasSecretURL).map(\.slug).joined(separator: ", ")
    }

    /// Lower-case letters, digits and hyphens, as for sinks: a name cannot leave its directory.
    package static func isName(_ text: String) -> Bool {
        (1...nameBytes).contains(text.utf8.count)
            && text.utf8.allSatisfy { byte in
                (0x61...0x7A).contains(byte) || (0x30...0x39).contains(byte) || byte == 0x2D
            }
    }
}

extension Sink.Kind {
    /// Whether the receiver's URL is a credential. It is then in the secret file, not in the log.
    package var hasSecretURL: Bool { [.slack, .teams, .json, .ntfy, .pagerduty].contains(self) }
}

extension MailRules {
    /// Whether anything goes out as mail.
    package var sendsMail: Bool {
        welcomes || alerts.contains { $0.recipients.contains { ChatTarget($0) == nil } }
    }
}
