import CommandLine
import Delivery
import Gateway
import Linux
import Server

/// How a gateway is told to hand mail over.
enum MailFlags {
    static let all: [Flag] = [
        .credential(
            "mandrill-key-file",
            "send mail through Mandrill with the API key in the first line of FILE"),
        .value(
            "mandrill-endpoint", "URL",
            "URL of the Mandrill API", standard: MailDelivery.standardEndpoint),
        .value(
            "mandrill-ca", "FILE",
            "CA certificate for Mandrill (default: the system's CAs)"),
        .value(
            "smtp-server", "URL",
            "overrides `daybook mail set`: smtps://HOST, or smtp://HOST with STARTTLS"),
        .credential("smtp-login-file", "SMTP user and password, one per line"),
        .value(
            "smtp-ca", "FILE",
            "CA certificate for the SMTP server (default: the system's CAs)"),
        .credential(
            "smtp-oauth-file",
            "log in with XOAUTH2: user, client id and client secret, one per line"),
        .value("smtp-oauth-url", "URL", "the token endpoint for --smtp-oauth-file"),
        .value("smtp-oauth-scope", "SCOPE", "the OAuth scope to request"),
        .value(
            "smtp-oauth-ca", "FILE",
            "CA certificate for the token endpoint (default: the system's CAs)"),
        .toggle(
            "insecure-plain-mail",
            "allow mail to other hosts without TLS; exposes credentials and messages"),
    ]

    private static let oauthFlags: [String] = [
        "smtp-oauth-url", "smtp-oauth-scope", "smtp-oauth-ca",
    ]

    /// Bytes of a file with a key.
    private static let keyFileBytes = 1_024

    static func delivery(_ arguments: Arguments) throws -> MailDelivery? {
        if let server = arguments.value("smtp-server") { return try smtp(server, arguments) }
        for flag in ["smtp-login-file", "smtp-ca", "smtp-oauth-file"] + oauthFlags
        where arguments.value(flag) != nil {
            throw UsageError("--\(flag) requires --smtp-server")
        }
        guard let path = arguments.value("mandrill-key-file") else {
            for flag in ["mandrill-endpoint", "mandrill-ca"] where arguments.value(flag) != nil {
                throw UsageError("--\(flag) requires --mandrill-key-file")
            }
            return nil
        }
        let endpoint: ServiceAddress
        do throws(ServiceAddress.Defect) {
            endpoint = try ServiceAddress(
                arguments.value("mandrill-endpoint") ?? MailDelivery.standardEndpoint)
        } catch {
            throw UsageError("--mandrill-endpoint: \(error)")
        }
        let authority = arguments.value("mandrill-ca")
        if !endpoint.isSecure {
            guard authority == nil else {
                throw UsageError("--mandrill-ca requires an https:// endpoint")
            }
            guard
                SocketAddress.isLoopback(endpoint.authority)
                    || arguments.isSet("insecure-plain-mail")
            else {
                throw UsageError(
                    "\(endpoint) is another host, so the key and all mail would be sent in the "
                        + "clear: use https://, or pass --insecure-plain-mail")
            }
        }
        return MailDelivery(
            endpoint: endpoint, .mandrill(key: try key(path)),
            outbound: try OutboundFlags.settings(arguments, authorityFlag: "mandrill-ca"))
    }

    private static func smtp(_ server: String, _ arguments: Arguments) throws -> MailDelivery {
        guard arguments.value("mandrill-key-file") == nil else {
            throw UsageError("use --smtp-server or --mandrill-key-file, not both")
        }
        let endpoint: ServiceAddress
        do throws(ServiceAddress.Defect) {
            endpoint = try ServiceAddress(server, [.smtps, .smtp])
        } catch {
            throw UsageError("--smtp-server: \(error)")
        }
        return MailDelivery(
            endpoint: endpoint, .smtp(encryption(to: endpoint, arguments), try login(arguments)),
            outbound: try OutboundFlags.settings(arguments, authorityFlag: "smtp-ca"))
    }

    private static func encryption(
        to endpoint: ServiceAddress, _ arguments: Arguments
    ) -> SMTPEncryption {
        if endpoint.isSecure { return .implicit }
        if arguments.value("smtp-ca") != nil { return .required }
        // Relays on the same machine seldom have a certificate.
        let allowsPlain: Bool =
            arguments.isSet("insecure-plain-mail") || SocketAddress.isLoopback(endpoint.authority)
        return allowsPlain ? .opportunistic : .required
    }

    private static func login(_ arguments: Arguments) throws -> MailLogin? {
        if let path = arguments.value("smtp-oauth-file") { return try oauth(path, arguments) }
        for flag in oauthFlags where arguments.value(flag) != nil {
            throw UsageError("--\(flag) requires --smtp-oauth-file")
        }
        guard let path = arguments.value("smtp-login-file") else { return nil }
        guard let lines = try lines(of: path, count: 2) else {
            throw UsageError("\(path) must have two lines: the user, then the password")
        }
        return .password(CurlCredentials(user: lines[0], password: lines[1]))
    }

    private static func oauth(_ path: String, _ arguments: Arguments) throws -> MailLogin {
        guard arguments.value("smtp-login-file") == nil, !arguments.isSet("insecure-plain-mail")
        else {
            throw UsageError(
                "--smtp-oauth-file cannot be used with --smtp-login-file or --insecure-plain-mail")
        }
        guard let url = arguments.value("smtp-oauth-url") else {
            throw UsageError("--smtp-oauth-file needs --smtp-oauth-url")
        }
        // The text is not quoted: it may hold a secret.
        guard let endpoint = try? ServiceAddress(url, [.https]) else {
            throw UsageError("--smtp-oauth-url takes https://HOST/PATH, without a user")
        }
        guard let lines = try lines(of: path, count: 3) else {
            throw UsageError("\(path) must have three lines: user, client id and client secret")
        }
        let client = OAuthClient(
            id: lines[1], secret: lines[2], scope: arguments.value("smtp-oauth-scope"))
        let outbound: OutboundSettings = try OutboundFlags.settings(
            arguments, authorityFlag: "smtp-oauth-ca")
        return .oauth(
            user: lines[0], MailTokens(endpoint: endpoint, client: client, outbound: outbound))
    }

    /// The lines of a file that are not empty; nil unless there are `count`, without a zero byte.
    private static func lines(of path: String, count: Int) throws -> [String]? {
        let text: String = try TextFile.read(path, limit: keyFileBytes)
        let lines: [String] = text.split(whereSeparator: \.isNewline).map { String($0) }
        return lines.count == count && !text.utf8.contains(0) ? lines : nil
    }

    private static func key(_ path: String) throws -> [UInt8] {
        let line = try TextFile.read(path, limit: keyFileBytes).utf8.prefix { $0 > 0x20 }
        guard !line.isEmpty, line.allSatisfy({ $0 < 0x7F }) else {
            throw UsageError("\(path) holds no Mandrill key in its first line")
        }
        return Array(line)
    }
}
