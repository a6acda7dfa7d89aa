import HTTPWire

/// Where a service listens, from a URL such as `http://127.0.0.1:7400`.
package struct Endpoint: Equatable, Sendable {
    package static let standard = "http://127.0.0.1:7400"
    static let standardPort = 7400

    /// `host:port`, IPv6 in brackets.
    package let authority: String
    /// Whether TLS is spoken.
    package let isSecure: Bool
    /// The name that an HTTPS certificate must have: the host, without brackets.
    package let host: String
    /// Where a proxy serves the gateway, such as `/daybook`; usually empty.
    package let path: String
    /// Advice in case nothing listens there; set if a browser would take the URL to mean port 443.
    let portHint: String?
    package var origin: Origin = .given
    /// SHA-256 of the only public key that counts, in place of name and authority.
    package var fingerprint: [UInt8]?

    package enum Origin: Sendable {
        case given
        /// Only what the running server on this host has published counts.
        case published
        /// It is `standard`, because no server had published itself.
        case assumed
    }

    /// The gateways of `--to`, or without it the server on this host.
    package static func list(orLocal text: String?, mayAssume: Bool = true) throws(UsageError)
        -> [Endpoint]
    {
        if let text { return try list(text) }
        var assumed = try Endpoint(standard)
        assumed.origin = mayAssume && !LocalServer.usesOtherAddress ? .assumed : .published
        return [LocalServer.find() ?? assumed]
    }

    /// The endpoint for a new connection. The server on this host may have started, moved or renewed its
    /// certificate; nil if it has stopped, because anybody can then take its port.
    package var current: Endpoint? {
        switch origin {
        case .given: self
        case .published: LocalServer.find()
        case .assumed: LocalServer.find() ?? self
        }
    }

    /// Gateways in `--to`, and addresses in the FileMaker scripts.
    package static let limit = 16

    /// The gateways of `--to`, separated by commas.
    package static func list(_ text: String) throws(UsageError) -> [Endpoint] {
        let parts = text.split(separator: ",", omittingEmptySubsequences: false)
        guard parts.count <= limit else {
            throw UsageError("--to takes at most \(limit) gateways, not \(parts.count)")
        }
        var endpoints: [Endpoint] = []
        for part in parts {
            let endpoint = try Endpoint(String(part.drop { $0 == " " }))
            if !endpoints.contains(where: { $0.url == endpoint.url }) { endpoints.append(endpoint) }
        }
        return endpoints
    }

    /// The URL in the form that `--to` accepts.
    package var url: String { (isSecure ? "https://" : "http://") + authority + path }

    package init(_ text: String) throws(UsageError) {
        guard let parts = URLParts(text) else {
            throw UsageError("\"\(text)\" is not a URL: expected http://HOST:PORT")
        }
        switch parts.scheme.lowercased() {
        case "http": isSecure = false
        case "https": isSecure = true
        default:
            throw UsageError(
                "\"\(text)\" has an unsupported scheme: use http:// or https://")
        }
        path = String(parts.target.dropLast(parts.target.hasSuffix("/") ? 1 : 0))
        guard !parts.authority.isEmpty, parts.authority.utf8.allSatisfy(Self.isPlain),
            path.isEmpty || Self.isProxyPath(path)
        else {
            throw UsageError(
                "\"\(text)\" is not Daybook's address: expected http://HOST:PORT, or a proxy's "
                    + "https://HOST/PATH")
        }
        // A proxy listens on the port of its scheme.
        authority = parts.hostAndPort(
            defaultPort: path.isEmpty ? Self.standardPort : isSecure ? 443 : 80)
        host = parts.host
        portHint =
            isSecure && path.isEmpty && parts.port == nil
            ? "the default port is \(Self.standardPort), so for a proxy write https://\(parts.authority):443"
            : nil
    }

    /// False also for the gateway's own paths, which people copy from a browser or a script.
    private static func isProxyPath(_ path: String) -> Bool {
        let names: [Substring] = path.split(separator: "/", omittingEmptySubsequences: false)
        let refused: Set<Substring> = ["", ".", "..", "api", "v1", "console", "ping"]
        return names[0].isEmpty
            && names.dropFirst().allSatisfy { !refused.contains($0) && $0.utf8.allSatisfy(isPlain) }
    }

    /// Whether `byte` is allowed in a host, port or path segment. `?` and `@` are not.
    private static func isPlain(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"):
            true
        default: "-._[]:%".utf8.contains(byte)
        }
    }
}
