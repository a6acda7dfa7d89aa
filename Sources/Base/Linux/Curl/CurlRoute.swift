/// A user name and a password. Printing it shows neither.
package struct CurlCredentials: Equatable, Sendable, CustomStringConvertible {
    package let user: String
    package let password: String

    package init(user: String, password: String) {
        self.user = user
        self.password = password
    }

    package var description: String { "(credentials)" }
}

/// A client certificate and its key, as PEM files.
package struct TLSIdentity: Equatable, Sendable {
    package let certificate: String
    package let key: String

    package init(certificate: String, key: String) {
        self.certificate = certificate
        self.key = key
    }
}

/// How one server is reached.
package struct CurlRoute: Equatable, Sendable {
    /// `http`, `https`, `smtp` or `smtps`.
    package let scheme: String
    /// A name or an address, without brackets.
    package let host: String
    package let port: UInt16
    /// The only addresses that are connected to: the server's, or the proxy's. libcurl looks up no
    /// name, because a hanging name server would outlast its timeouts.
    package let addresses: [SocketAddress]
    /// `addresses` are those of an HTTP proxy, which is asked for a tunnel to `host`.
    package var isProxied: Bool = false
    package var proxyCredentials: CurlCredentials?
    /// A PEM file with the only authorities that are trusted; nil for those of the system.
    package var authorityFile: String?
    package var identity: TLSIdentity?
    /// The name that the server's certificate must have, if it is not `host`.
    package var certificateName: String?

    package init(scheme: String, host: String, port: UInt16, addresses: [SocketAddress]) {
        self.scheme = scheme
        self.host = host
        self.port = port
        self.addresses = addresses
    }

    /// `host:port` as a URL has it.
    func authority(_ name: String) -> String {
        name.contains(":") ? "[\(name)]:\(port)" : "\(name):\(port)"
    }
}

/// How long a transfer may take. Each limit is checked at least once a second, and their sum is
/// never exceeded.
package struct CurlTimeouts: Equatable, Sendable {
    /// Until the last byte of the request is sent.
    package var sendNanoseconds: UInt64
    /// From then on.
    package var responseNanoseconds: UInt64

    package init(sendNanoseconds: UInt64, responseNanoseconds: UInt64) {
        self.sendNanoseconds = sendNanoseconds
        self.responseNanoseconds = responseNanoseconds
    }
}

/// Why a transfer has no result.
package struct CurlError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Kind: Equatable, Sendable {
        /// The caller's check said no, and the request was not sent on this connection.
        case withdrawn
        /// The server's certificate is not from a trusted authority.
        case untrustedCertificate
        /// The server's certificate is for another name.
        case wrongCertificateName
        /// The server wants a client certificate, or another one.
        case clientCertificate
        /// The proxy wants a login, or another one.
        case proxyLogin
        /// The look-up of the name, or a step of the transfer, took too long.
        case timedOut
        /// The server answered the handshake with bytes that are not TLS.
        case notTLS
        case other
    }

    package let kind: Kind
    /// Printable ASCII for people. It may name the host, but never a path, a query or credentials.
    package var description: String
    /// The CURLcode; 0 if libcurl did not fail or was not asked.
    package var code: Int32 = 0
    /// The whole request was handed to the connection, so the server may have acted on it.
    package var wasSent: Bool = false

    package init(_ description: String, kind: Kind = .other) {
        self.description = description
        self.kind = kind
    }
}

extension SocketAddress {
    /// The port, and the address without it in the form of `CURLOPT_RESOLVE`.
    var curlForm: (address: String, port: UInt16) {
        // Both kinds have the port at 2; sockaddr_in has the address at 4, sockaddr_in6 at 8.
        func group(_ offset: Int) -> UInt16 {
            UInt16(bytes[offset]) << 8 | UInt16(bytes[offset + 1])
        }
        guard bytes.count >= 24 else {
            return (bytes[4..<8].map { String($0) }.joined(separator: "."), group(2))
        }
        let groups: [String] = stride(from: 8, to: 24, by: 2).map { String(group($0), radix: 16) }
        return ("[\(groups.joined(separator: ":"))]", group(2))
    }
}
