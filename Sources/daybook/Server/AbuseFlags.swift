import Gateway
import HTTPWire

/// Flags of a gateway about who asks, how often, and what is kept of it.
enum AbuseFlags {
    static let all: [Flag] = [
        .value(
            "requests-per-second-per-address", "N|off",
            "requests that an address may make, of IPv6 a /64; beyond it 429", standard: "2000"),
        .value(
            "requests-per-second-per-token", "N|off",
            "requests that a token or session may make", standard: "5000"),
        .repeated(
            "trusted-proxy", "ADDRESS[/BITS]",
            "a proxy whose X-Forwarded-For is believed; any number of times"),
        .repeated(
            "allowed-origin", "ORIGIN",
            "whose pages may read answers, as https://orders.example.com; any number of times"),
        .toggle(
            "tlog-public",
            "no token for /tlog/, which tells everybody when each event was recorded"),
        .value(
            "access-log", "FILE|-",
            "a line of JSON for each request, - on standard output; SIGHUP opens it anew"),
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
                    "--trusted-proxy takes an address or a block of them, as 10.0.0.7 or "
                        + "10.0.0.0/24, not \"\(text)\"")
            }
            return block
        }
        settings.allowedOrigins = try arguments.all("allowed-origin").map(origin)
        settings.publishesTree = arguments.isSet("tlog-public")
    }

    /// As a browser writes it: scheme, host and a port that is not the scheme's own.
    private static func origin(_ text: String) throws(UsageError) -> String {
        let parts = text.split(separator: "://", maxSplits: 1)
        guard parts.count == 2, parts[0] == "https" || parts[0] == "http",
            parts[1].utf8.allSatisfy({ byte in
                (0x61...0x7A).contains(byte) || (0x30...0x39).contains(byte)
                    || ".-:[]".utf8.contains(byte)
            })
        else {
            throw UsageError(
                "--allowed-origin takes an origin in lower case without a path, as "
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
