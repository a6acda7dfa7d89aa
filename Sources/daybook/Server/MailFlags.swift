import Delivery
import Gateway
import Linux
import Server

/// How a gateway is told to hand mail over.
enum MailFlags {
    static let all: [Flag] = [
        .credential(
            "mandrill-key-file",
            "hand mail over with the Mandrill key in FILE's first line; without it others do"),
        .value(
            "mandrill-endpoint", "URL",
            "Mandrill's address", standard: MailDelivery.standardEndpoint),
        .value(
            "mandrill-ca", "FILE",
            "the authority that certifies Mandrill's address; the system's by default"),
        .value(
            "smtp-server", "URL",
            "hand mail over to this server instead: smtps://HOST, or smtp://HOST with STARTTLS"),
        .credential("smtp-login-file", "user and password for the SMTP server, a line each"),
        .value(
            "smtp-ca", "FILE",
            "the authority that certifies the SMTP server; the system's by default"),
        .toggle(
            "insecure-plain-mail",
            "hand mail over to other hosts without TLS, for all to read: key, addresses, texts"),
    ]

    /// Bytes of a file with a key.
    private static let keyFileBytes = 1_024

    static func delivery(_ arguments: Arguments) throws -> MailDelivery? {
        if let server = arguments.value("smtp-server") { return try smtp(server, arguments) }
        for flag in ["smtp-login-file", "smtp-ca"] where arguments.value(flag) != nil {
            throw UsageError("--\(flag) is of no use without --smtp-server")
        }
        guard let path = arguments.value("mandrill-key-file") else {
            for flag in ["mandrill-endpoint", "mandrill-ca"] where arguments.value(flag) != nil {
                throw UsageError("--\(flag) is of no use without --mandrill-key-file")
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
                throw UsageError("--mandrill-ca is of no use to an endpoint without TLS")
            }
            guard
                SocketAddress.isLoopback(endpoint.authority)
                    || arguments.isSet("insecure-plain-mail")
            else {
                throw UsageError(
                    "\(endpoint) is another host, to which the key and all mail would go in the "
                        + "clear: write https://, or say --insecure-plain-mail")
            }
        }
        let security = endpoint.isSecure ? try TLSContext.client(authority: authority) : nil
        return MailDelivery(
            endpoint: endpoint, .mandrill(key: try key(path)), security: security)
    }

    private static func smtp(_ server: String, _ arguments: Arguments) throws -> MailDelivery {
        guard arguments.value("mandrill-key-file") == nil else {
            throw UsageError("mail goes by --smtp-server or --mandrill-key-file, not by both")
        }
        let endpoint: ServiceAddress
        do throws(ServiceAddress.Defect) {
            endpoint = try ServiceAddress(server, [.smtps, .smtp])
        } catch {
            throw UsageError("--smtp-server: \(error)")
        }
        var login: MailLogin?
        if let path = arguments.value("smtp-login-file") {
            let lines = try TextFile.read(path, limit: keyFileBytes)
                .split(whereSeparator: \.isNewline)
            guard lines.count == 2 else {
                throw UsageError(
                    "\(path) holds no user in its first line and password in its second")
            }
            login = MailLogin(user: String(lines[0]), password: String(lines[1]))
        }
        // Relays on the same machine seldom have a certificate.
        let isPlain =
            endpoint.scheme == .smtp
            && (SocketAddress.isLoopback(endpoint.authority)
                && arguments.value("smtp-ca") == nil || arguments.isSet("insecure-plain-mail"))
        let security = isPlain ? nil : try TLSContext.client(authority: arguments.value("smtp-ca"))
        return MailDelivery(endpoint: endpoint, .smtp(login), security: security)
    }

    private static func key(_ path: String) throws -> [UInt8] {
        let line = try TextFile.read(path, limit: keyFileBytes).utf8.prefix { $0 > 0x20 }
        guard !line.isEmpty, line.allSatisfy({ $0 < 0x7F }) else {
            throw UsageError("\(path) holds no Mandrill key in its first line")
        }
        return Array(line)
    }
}
