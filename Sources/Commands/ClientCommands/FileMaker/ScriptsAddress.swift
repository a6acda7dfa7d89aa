import Bytes
import CommandLine
import HTTPWire

/// The address of a gateway as FileMaker's scripts call it. Unlike an `Endpoint` it may have a path,
/// and without a port it means the scheme's.
///
/// It has only ASCII letters, digits and `-._~/:[]`, so it cannot end a string of a calculation, a
/// CDATA section or a loader's quoted text. The console's `gateway-address.js` has the same rules.
struct ScriptsAddress: Equatable, Sendable {
    /// Bytes of an address in the FileMaker scripts. A longer one is refused.
    static let limit: Int = 1_000

    /// With `/api/v1/` at its end.
    let apiURL: String
    private let host: String
    private let isSecure: Bool

    /// Reads addresses that are separated by commas.
    static func list(_ text: String) throws(UsageError) -> [ScriptsAddress] {
        let parts = text.split(separator: ",", omittingEmptySubsequences: false)
        guard parts.count <= Endpoint.limit else {
            throw UsageError(
                "the scripts take at most \(Endpoint.limit) addresses, not \(parts.count)")
        }
        return try parts.map { part throws(UsageError) in
            try ScriptsAddress(String(part.drop { $0 == " " }))
        }
    }

    /// Errors do not quote `text`, because a refused address may have a password or a token in it.
    init(_ text: String) throws(UsageError) {
        guard text.utf8.count <= Self.limit else {
            throw UsageError("the gateway's address is longer than \(Self.limit) bytes")
        }
        guard Self.isMade(text, of: "-._~/:[]"), let parts = URLParts(text),
            ["http", "https"].contains(parts.scheme.lowercased()), Self.hasValidAuthority(parts),
            let path = Self.basePath(parts.target)
        else {
            throw UsageError(
                "the gateway's address is not valid: expected https://HOST[:PORT][/PATH] in ASCII, "
                    + "without a user, a query, spaces or %")
        }
        apiURL = "\(parts.scheme.lowercased())://\(parts.authority)\(path)/api/v1/"
        host = parts.host.lowercased()
        isSecure = parts.scheme.lowercased() == "https"
    }

    /// Why it is probably not the address that the scripts should have. No name is resolved.
    var warning: String? {
        if isLocal {
            return "\(apiURL) works only if FileMaker runs on the gateway's own machine. Give the "
                + "address that FileMaker reaches with --url"
        }
        return isSecure
            ? nil : "\(apiURL) is not HTTPS: the token and the events cross the network unencrypted"
    }

    private var isLocal: Bool {
        ["localhost", "0.0.0.0", "::"].contains(host) || host.hasSuffix(".localhost")
            || ClientAddress(host.utf8)?.isLoopback == true
    }

    private static func hasValidAuthority(_ parts: URLParts) -> Bool {
        let isIPv6: Bool = parts.host.contains(":") && ClientAddress(parts.host.utf8) != nil
        guard isIPv6 || !parts.host.isEmpty && isMade(parts.host, of: "-._") else { return false }
        let host: String = isIPv6 ? "[\(parts.host)]" : parts.host
        guard let port = parts.port else { return parts.authority == host }
        guard let number = UInt16(port), number > 0 else { return false }
        return parts.authority == "\(host):\(number)"
    }

    /// The path without a final slash, and without `/api/v1` or `/console`, which people copy with it.
    private static func basePath(_ path: String) -> String? {
        var segments: [String] = path.split(ascii: "/")
        guard isMade(path, of: "-._~/"), !segments.contains("."), !segments.contains("..") else {
            return nil
        }
        if segments.suffix(2) == ["api", "v1"] {
            segments.removeLast(2)
        } else if segments.last == "console" {
            segments.removeLast()
        }
        return segments.map { "/" + $0 }.joined()
    }

    /// Whether `text` has only ASCII letters, digits and characters of `punctuation`.
    private static func isMade(_ text: String, of punctuation: String) -> Bool {
        text.utf8.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"):
                true
            default: punctuation.utf8.contains(byte)
            }
        }
    }
}
