package import Bytes
package import Crypto

/// The SMTP server of all gateways that have no mail flags. From `LogRules.v6` on.
///
/// The password opens only for its server and user, and travels only by verified TLS. So an
/// administrator cannot learn it by changing a setting.
package struct MailServer: Equatable, Sendable {
    /// Bytes of the stored mail server's address, sender and user. A longer one is refused.
    package static let textBytes: Int = 512

    package struct Login: Equatable, Sendable {
        package let user: String
        package fileprivate(set) var password: EncryptedSecret
    }

    /// `smtp://HOST[:PORT]` or `smtps://HOST[:PORT]`.
    package let address: String
    /// `ADDRESS` or `NAME <ADDRESS>`.
    package let sender: String
    /// Whether mail may go without verified TLS. A login never does.
    package let allowsPlain: Bool
    package var login: Login?

    package init(address: String, sender: String, allowsPlain: Bool) {
        self.address = address
        self.sender = sender
        self.allowsPlain = allowsPlain
    }

    /// Encrypts the password so that it opens only for this address and user. `random`: as for
    /// `EncryptedSecret`.
    package mutating func setLogin(user: String, password: String, key: SecretKey, random: [UInt8])
    {
        let secret = EncryptedSecret(password, label: label(user), key: key, random: random)
        login = Login(user: user, password: secret)
    }

    /// nil without a login, or if this key does not decrypt it.
    package func password(key: SecretKey?) -> String? {
        guard let login, let key else { return nil }
        return login.password.text(label: label(login.user), key: key)
    }

    /// Whether it has a password that this key does not decrypt.
    package func isUnreadable(with key: SecretKey?) -> Bool {
        login != nil && password(key: key) == nil
    }

    private func label(_ user: String) -> String { "mail \(address) \(user)" }

    package var isValid: Bool {
        let texts = [address, sender] + (login.map { [$0.user] } ?? [])
        return texts.allSatisfy { (1...Self.textBytes).contains($0.utf8.count) }
            && (login == nil || !allowsPlain)
    }

    package var settings: [Setting] {
        let common = [
            Setting("server", address), Setting("from", sender),
            Setting("insecure_plain", allowsPlain),
        ]
        guard let login else { return common }
        var ciphertext: [UInt8] = []
        login.password.append(to: &ciphertext)
        return common + [Setting("user", login.user), Setting("password", hiding: ciphertext)]
    }

    var redacted: MailServer {
        var copy = self
        if let login { copy.login?.password = login.password.redacted }
        return copy
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        address = try cursor.text(bytes)
        sender = try cursor.text(bytes)
        allowsPlain = try cursor.flag(bytes)
        guard try cursor.flag(bytes) else { return }
        let user = try cursor.text(bytes)
        login = Login(user: user, password: try EncryptedSecret(&cursor, bytes))
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(counted: address)
        bytes.append(counted: sender)
        bytes += [allowsPlain ? 1 : 0, login == nil ? 0 : 1]
        guard let login else { return }
        bytes.append(counted: login.user)
        login.password.append(to: &bytes)
    }
}

extension TargetOutcome {
    /// The name under which the last attempt that shows the mail server's state is kept.
    package static let mailServerName: String = name(ofMailTo: "")
    /// The same for the last refusal that says nothing new about the server.
    package static let refusedMailName: String = name(ofMailTo: "@")

    /// The name under which the last mail to an address is kept. It is a digest, so that the
    /// address does not outlive the monitor that names it.
    package static func name(ofMailTo address: String) -> String {
        "mail-" + Hex.encode(Array(SHA256().hash(Array("mailto:\(address)".utf8)).prefix(16)))
    }
}
