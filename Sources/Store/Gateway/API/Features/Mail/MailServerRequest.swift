import Crypto
import Delivery
import Records

/// The body of `PUT /v1/mail`. Members that are left out keep their stored values.
struct MailServerRequest {
    static let text: RouteParameter.Kind = .text(MailServer.textBytes, isName: true)
    static let parameters: [RouteParameter] = [
        .optional(.server, text), .optional(.from, text), .optional(.user, text),
        .optional(.password, .text(1_024, isName: true)), .optional(.insecurePlain, .flag),
    ]

    /// The settings with the stored login, if that still applies.
    private var server: MailServer
    private var newLogin: (user: String, password: String)?

    init(_ reader: inout ParameterReader, replacing old: MailServer?) throws(Refusal) {
        let address = reader.text(.server) ?? old?.address
        let sender = Self.sender(&reader) ?? old?.sender
        let user = reader.set.isEmpty(.user) ? nil : reader.text(.user) ?? old?.login?.user
        let password = reader.text(.password)
        let isSameServer = address == old?.address
        let allowsPlain = reader.flag(.insecurePlain) ?? (isSameServer && old?.allowsPlain == true)
        try reader.validateInDeclaredOrder()

        server = MailServer(address: address ?? "", sender: sender ?? "", allowsPlain: allowsPlain)
        let endpoint = try? ServiceAddress(server.address, [.smtp, .smtps])
        if endpoint == nil {
            let detail = "smtp://HOST[:PORT] for STARTTLS, or smtps://HOST[:PORT] for TLS"
            reader.fault(.server, address == nil ? .missing : .unrecognized, detail)
        }
        if sender == nil { reader.fault(.from, .missing, "mail needs a sender") }
        if allowsPlain, user != nil || endpoint?.isSecure == true {
            reader.fault(.insecurePlain, .notAllowed, "only with smtp:// and without a login")
        }
        switch (user, password) {
        case (nil, nil): break
        case (nil, .some): reader.fault(.user, .missing, "a password needs a user")
        case (let user?, let password?): newLogin = (user, password)
        case (let user?, nil):
            server.login = old?.login
            if !isSameServer || user != old?.login?.user {
                reader.fault(.password, .missing, "a new server or user needs the password")
            }
        }
        try reader.validateInDeclaredOrder()
    }

    /// nil if there is a new password, and no key for it.
    func settings(key: SecretKey?, random: [UInt8]) -> MailServer? {
        guard let newLogin else { return server }
        guard let key else { return nil }
        var server = server
        server.setLogin(user: newLogin.user, password: newLogin.password, key: key, random: random)
        return server
    }

    static func sender(_ reader: inout ParameterReader) -> String? {
        guard let sender = reader.text(.from) else { return nil }
        if !MailAddress.isSender(sender) {
            reader.fault(.from, .unrecognized, "a mail address, or NAME <ADDRESS>")
        }
        return sender
    }
}
