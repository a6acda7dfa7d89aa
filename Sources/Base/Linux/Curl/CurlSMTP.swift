/// One mail for one recipient. With more, libcurl would either stop at the first refusal or hide it.
package struct CurlMail: Sendable {
    /// Whether `smtp://` goes on by STARTTLS. The numbers are libcurl's.
    package enum StartTLS: Int, Sendable {
        /// If the server offers it. Any certificate will do, since no encryption would too.
        case ifOffered = 1
        case required = 3
    }

    package struct Login: Sendable {
        /// The password is the token if `isBearer`.
        package let credentials: CurlCredentials
        package let isBearer: Bool

        package init(_ credentials: CurlCredentials, isBearer: Bool) {
            self.credentials = credentials
            self.isBearer = isBearer
        }

        /// The SASL mechanisms that may be used. Without this list libcurl would take CRAM-MD5 or
        /// NTLM where they are offered, and try no other after a refusal.
        package var mechanisms: [String] { isBearer ? ["XOAUTH2"] : ["PLAIN", "LOGIN"] }
    }

    /// The name for EHLO: letters, digits, hyphens and dots. nil for this machine's name.
    package var domain: String?
    /// Addresses without angle brackets.
    package var sender: String
    package var recipient: String
    /// Lines end with CRLF. libcurl doubles leading dots, and adds the final one.
    package var message: [UInt8]
    package var startTLS: StartTLS = .required
    /// libcurl sends without a login if the server offers no AUTH: the caller must stop it.
    package var login: Login?

    package init(domain: String?, sender: String, recipient: String, message: [UInt8]) {
        self.domain = domain
        self.sender = sender
        self.recipient = recipient
        self.message = message
    }
}

extension CurlSession {
    /// Sends one mail on a connection of its own.
    ///
    /// `acceptsReply` gets each line of the server before libcurl acts on it; false ends the transfer.
    package func send(
        _ mail: CurlMail, on route: CurlRoute, timeouts: CurlTimeouts,
        acceptsReply: @escaping ([UInt8]) -> Bool
    ) throws(CurlError) {
        defer { close() }
        try prepare(route, path: "/" + (mail.domain ?? ""), timeouts)
        try setOptions(mail, timeouts)
        if mail.startTLS == .ifOffered, route.scheme == "smtp" {
            try set(.sslVerifyPeer, 0)
            try set(.sslVerifyHost, 0)
        }
        let transfer = CurlTransfer(timeouts)
        transfer.upload = mail.message
        transfer.acceptsLine = acceptsReply
        // Waiting for the reply to QUIT must not delay the result.
        transfer.isFinalLine = { $0.utf8.dropFirst(3).first != UInt8(ascii: "-") }
        let code: Int32 = perform(transfer, body: nil) { _ in true }
        guard code == 0 else { throw error(code, of: transfer, on: route) }
    }

    private func setOptions(_ mail: CurlMail, _ timeouts: CurlTimeouts) throws(CurlError) {
        try set(.upload, 1)
        try set(.forbidReuse, 1)
        try set(.useSSL, mail.startTLS.rawValue)
        let longest: UInt64 = max(timeouts.sendNanoseconds, timeouts.responseNanoseconds)
        try set(.serverResponseTimeout, Int(longest / 1_000_000_000) + 1)
        try set(.mailFrom, "<\(mail.sender)>")
        try append(.mailRcpt, "<\(mail.recipient)>")
        guard let login = mail.login else { return }
        try set(.username, login.credentials.user)
        try set(login.isBearer ? .xoauth2Bearer : .password, login.credentials.password)
        try set(.loginOptions, login.mechanisms.map { "AUTH=\($0)" }.joined(separator: ";"))
        // Exim's PLAIN, as it is often configured, takes the login only within the AUTH command.
        try set(.saslIR, 1)
    }
}
