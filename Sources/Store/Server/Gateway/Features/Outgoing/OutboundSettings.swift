package import Delivery
import HTTPWire
package import Linux

/// An HTTP proxy for connections with TLS. It is asked for tunnels, so it learns hosts and ports,
/// but no events, secrets or mail.
package struct OutboundProxy: Sendable {
    package let address: ServiceAddress
    package let credentials: CurlCredentials?
    /// In lower case: names, domains with a leading dot, addresses and blocks.
    private let exceptions: [String]

    package init(address: ServiceAddress, credentials: CurlCredentials?, exceptions: [String]) {
        self.address = address
        self.credentials = credentials
        self.exceptions = exceptions.map { $0.lowercased() }
    }

    /// Whether `host` is reached directly. Blocks match only hosts that are written as addresses.
    func isBypassed(by host: String) -> Bool {
        let name: String = host.lowercased()
        let literal: ClientAddress? = ClientAddress(name.utf8)
        return exceptions.contains { exception in
            if let block = AddressBlock(exception) { return literal.map(block.contains) ?? false }
            return exception.hasPrefix(".") ? name.hasSuffix(exception) : name == exception
        }
    }
}

/// How a gateway reaches one kind of service: sinks, witnesses, Mandrill or an SMTP server.
package struct OutboundSettings: Sendable {
    package var proxy: OutboundProxy?
    /// A PEM file with the authorities that are trusted; nil for those of the system.
    package var authorityFile: String?
    /// Whether the system's authorities count beside the file, as they must if services share it.
    var keepsSystemAuthorities: Bool = false
    package var identity: TLSIdentity?
    /// The name that a host's certificate must have instead of its own, by host in lower case.
    package var certificateNames: [String: String] = [:]
    /// Which addresses are allowed; nil for all, where the gateway's operator names the service.
    package var reach: SinkReach?
    /// The flag that mends an error of this kind. Its message names it.
    package var flags: [CurlError.Kind: String] = [.proxyLogin: "--outbound-proxy-login-file"]
    var names: AddressBook = .init()

    package init() {}

    /// Why this process reaches no service at all, not even for a test or a sign-in.
    static let ban: Locked<String?> = .init(nil)

    /// How long a proxied request waits for the local addresses of its host. Networks with a proxy
    /// often have no name server for outside names.
    private static let proxiedLookUpNanoseconds: UInt64 = 1_000_000_000

    /// Looks up and checks the addresses. `requiresTLS`: nothing is sent without TLS; only such
    /// connections use the proxy.
    func route(
        to address: ServiceAddress, requiresTLS: Bool, timeoutNanoseconds: UInt64
    ) throws(CurlError) -> CurlRoute {
        if let reason = Self.ban.withLock({ $0 }) { throw CurlError(reason) }
        let proxy: OutboundProxy? =
            requiresTLS && self.proxy?.isBypassed(by: address.host) == false ? self.proxy : nil
        let addresses: [SocketAddress]
        if let proxy {
            addresses = try proxyAddresses(proxy, for: address, timeoutNanoseconds)
        } else {
            addresses = try allowedAddresses(of: address, isSecure: requiresTLS, timeoutNanoseconds)
        }
        let port: UInt16 = address.authority.split(separator: ":").last.flatMap { UInt16($0) } ?? 0
        var route = CurlRoute(
            scheme: address.scheme.rawValue, host: address.host, port: port, addresses: addresses)
        route.isProxied = proxy != nil
        route.proxyCredentials = proxy?.credentials
        route.authorityFile = authorityFile
        route.identity = identity
        route.certificateName = certificateNames[address.host.lowercased()]
        return route
    }

    private func allowedAddresses(
        of address: ServiceAddress, isSecure: Bool, _ timeout: UInt64
    ) throws(CurlError) -> [SocketAddress] {
        let found: [SocketAddress] = try lookUp(address, timeout)
        let allowed: [SocketAddress] = found.filter {
            refusal(of: $0, address, isSecure: isSecure) == nil
        }
        if allowed.isEmpty,
            let reason = found.first.flatMap({ refusal(of: $0, address, isSecure: isSecure) })
        {
            throw CurlError(reason)
        }
        return allowed
    }

    /// The proxy resolves the host by itself and may choose any address, so one that is refused
    /// here refuses the host. A name that is unknown here is left to the proxy.
    private func proxyAddresses(
        _ proxy: OutboundProxy, for address: ServiceAddress, _ timeout: UInt64
    ) throws(CurlError) -> [SocketAddress] {
        let wait: UInt64 = reach == nil ? 0 : min(timeout / 2, Self.proxiedLookUpNanoseconds)
        let known: [SocketAddress] = reach == nil ? [] : (try? lookUp(address, wait)) ?? []
        for found in known {
            if let reason = refusal(of: found, address, isSecure: true) { throw CurlError(reason) }
        }
        do throws(CurlError) {
            return try lookUp(proxy.address, timeout - wait)
        } catch {
            throw CurlError("the proxy's \(error)", kind: error.kind)
        }
    }

    private func lookUp(
        _ address: ServiceAddress, _ timeout: UInt64
    ) throws(CurlError) -> [SocketAddress] {
        do throws(AddressError) {
            return try names.waitForAddresses(of: address.authority, nanoseconds: timeout)
        } catch {
            throw CurlError("\(error)", kind: error.isTimeout ? .timedOut : .other)
        }
    }

    private func refusal(of found: SocketAddress, _ address: ServiceAddress, isSecure: Bool)
        -> String?
    {
        let (high, low): (UInt64, UInt64) = found.number
        return reach?.refusal(
            of: ClientAddress(high: high, low: low), host: address.host, isSecure: isSecure)
    }

    /// `error` with the flag that mends it.
    func advised(_ error: CurlError) -> CurlError {
        guard let flag = flags[error.kind] else { return error }
        var advised: CurlError = error
        advised.description += "; see \(flag)"
        return advised
    }
}
