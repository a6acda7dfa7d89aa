import CommandLine
import Delivery
import Linux
import Server

/// How a gateway is told to reach services outside the cluster through a proxy.
enum OutboundFlags {
    static let all: [Flag] = [
        .value(
            "outbound-proxy", "URL",
            "make encrypted connections to other systems through the proxy http://HOST:PORT"),
        .credential("outbound-proxy-login-file", "proxy user and password, one per line"),
        .repeated(
            "outbound-proxy-bypass", "HOST|.DOMAIN|ADDRESS[/BITS]",
            "connect to these hosts without the proxy; may be repeated"),
    ]

    /// Bytes of the file with the login.
    private static let loginFileBytes: Int = 1_024

    /// The proxy, and the authority of the flag `authorityFlag` (without dashes), if there is one.
    static func settings(
        _ arguments: Arguments, authorityFlag: String? = nil
    ) throws -> OutboundSettings {
        var settings = OutboundSettings()
        settings.proxy = try proxy(arguments)
        guard let authorityFlag else { return settings }
        settings.flags[.untrustedCertificate] = "--\(authorityFlag)"
        settings.authorityFile = arguments.value(authorityFlag)
        // libcurl would read the file only when it connects.
        if let file = settings.authorityFile { _ = try TLSContext.client(authority: file) }
        return settings
    }

    static func proxy(_ arguments: Arguments) throws -> OutboundProxy? {
        let exceptions: [String] = arguments.all("outbound-proxy-bypass")
        let loginFile: String? = arguments.value("outbound-proxy-login-file")
        guard let text = arguments.value("outbound-proxy") else {
            guard exceptions.isEmpty, loginFile == nil else {
                throw UsageError(
                    "--outbound-proxy-bypass and --outbound-proxy-login-file require "
                        + "--outbound-proxy")
            }
            return nil
        }
        // The text is not quoted: it may hold a password.
        guard let address = try? ServiceAddress(text, [.http]), ["", "/"].contains(address.target)
        else {
            throw UsageError(
                "--outbound-proxy takes http://HOST:PORT; a user and password belong in "
                    + "--outbound-proxy-login-file")
        }
        for host in exceptions where !SinkReach.isHost(host) {
            throw UsageError(
                "--outbound-proxy-bypass takes a host name, a domain such as .example.com, an IP "
                    + "address or a CIDR block, not \"\(host)\"")
        }
        return OutboundProxy(
            address: address, credentials: try loginFile.map(credentials), exceptions: exceptions)
    }

    /// A flag's value for listings. A proxy's URL with a login is refused, but would still be shown.
    static func listed(_ value: String, of flag: Flag) -> String {
        let isURL: Bool = ["outbound-proxy", "smtp-server", "mandrill-endpoint"].contains(flag.name)
        return isURL && value.contains("@") ? "(hidden: it has a login)" : value
    }

    private static func credentials(in path: String) throws -> CurlCredentials {
        let lines: [Substring] = try TextFile.read(path, limit: loginFileBytes)
            .split(whereSeparator: \.isNewline)
        guard lines.count == 2, !lines[0].contains(":") else {
            throw UsageError(
                "\(path) must have two lines: the user (without a colon), then the password")
        }
        return CurlCredentials(user: String(lines[0]), password: String(lines[1]))
    }
}
