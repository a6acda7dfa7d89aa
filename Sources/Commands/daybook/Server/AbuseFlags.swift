import CommandLine
import Gateway
import HTTPWire

/// Flags of a gateway about who asks, how often, and what is kept of it.
enum AbuseFlags {
    static let all: [Flag] = [
        .value(
            "requests-per-second-per-address", "N|off",
            "rate limit for each client address (IPv6: each /64); excess requests get 429",
            standard: "2000"),
        .value(
            "requests-per-second-per-token", "N|off",
            "rate limit for each token or session", standard: "5000"),
        .value(
            "query-memory-mib", "N", "memory for all searches and counts in progress",
            standard: "256"),
        .repeated(
            "trusted-proxy", "ADDRESS[/BITS]",
            "trust X-Forwarded-For from this proxy; may be repeated"),
        .repeated(
            "allowed-origin", "ORIGIN",
            "allow CORS from this origin, such as https://orders.example.com; may be repeated"),
        .toggle(
            "tlog-public",
            "let anybody read the signatures under /tlog/; reveals when each event was recorded"),
        .value(
            "access-log", "FILE|-",
            "log each request as a line of JSON (- for standard output); reopened on SIGHUP"),
    ]

    static func read(
        _ arguments: Arguments, into settings: inout GatewaySettings
    ) throws {
        let addresses = "requests-per-second-per-address"
        let tokens = "requests-per-second-per-token"
        if arguments.value(addresses) != nil {
            settings.requestsPerSecondPerAddress = try rate(arguments, addresses)
        }
        if arguments.value(tokens) != nil {
            settings.requestsPerSecondPerToken = try rate(arguments, tokens)
        }
        settings.trustedProxies = try arguments.all("trusted-proxy").map {
            text throws(UsageError) in
            guard let block = AddressBlock(text) else {
                throw UsageError(
                    "--trusted-proxy takes an IP address or CIDR block, such as 10.0.0.7 or "
                        + "10.0.0.0/24, not \"\(text)\"")
            }
            return block
        }
        settings.allowedOrigins = try arguments.all("allowed-origin").map(origin)
        settings.publishesTree = arguments.isSet("tlog-public")
    }

    /// As a browser writes it: scheme, host and a port that is not the scheme's own.
    static func origin(_ text: String) throws(UsageError) -> String {
        // A stray `://` in front matches no origin, but does not keep a gateway from starting.
        var rest: Substring = text[...]
        while rest.hasPrefix("://") { rest = rest.dropFirst(3) }
        guard let url = URLParts(String(rest)), url.scheme == "https" || url.scheme == "http",
            !url.authority.isEmpty, url.target.isEmpty,
            url.authority.utf8.allSatisfy({ byte in
                (0x61...0x7A).contains(byte) || (0x30...0x39).contains(byte)
                    || ".-:[]".utf8.contains(byte)
            })
        else {
            throw UsageError(
                "--allowed-origin takes an origin in lower case without a path, such as "
                    + "https://orders.example.com, not \"\(text)\"")
        }
        return text
    }

    /// nil for `off`.
    private static func rate(
        _ arguments: Arguments, _ flag: String
    ) throws(UsageError) -> Int? {
        guard let text = arguments.value(flag), text != "off" else { return nil }
        guard let rate = Int(text), (1...1_000_000).contains(rate) else {
            throw UsageError("--\(flag) takes 1 to 1000000, or off, not \"\(text)\"")
        }
        return rate
    }
}
