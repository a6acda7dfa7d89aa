import HTTPWire
package import Records

/// Where a service outside the cluster takes requests or messages: a URL without a user.
package struct ServiceAddress: Equatable, Sendable, CustomStringConvertible {
    package enum Scheme: String, Sendable {
        case http, https
        /// Plain bytes, and the same by TLS.
        case tcp, tls
        /// With TLS from STARTTLS on, and from the beginning.
        case smtp, smtps

        /// RFC 6587 and RFC 5425 for syslog, RFC 8314 for mail.
        fileprivate var port: Int {
            switch self {
            case .http: 80
            case .https: 443
            case .tcp: 601
            case .tls: 6514
            case .smtp: 587
            case .smtps: 465
            }
        }
    }

    /// Why a text is no such URL.
    package struct Defect: Error, Equatable, Sendable, CustomStringConvertible {
        package let description: String
    }

    package let description: String
    package let scheme: Scheme
    /// A name or address, without brackets.
    package let host: String
    /// `host:port`.
    package let authority: String
    /// The same as it was written, for the header `Host`.
    package let named: String
    /// Path and query as they stand there; empty where there is none.
    package let target: String

    package var isSecure: Bool { [.https, .tls, .smtps].contains(scheme) }

    /// Reads a URL of one of `schemes`, the usual one first.
    package init(_ text: String, _ schemes: [Scheme] = [.https, .http]) throws(Defect) {
        // The text before an @ may be a password.
        let shown: String = text.utf8.contains(UInt8(ascii: "@")) ? "the address" : "\"\(text)\""
        guard let url = URLParts(text),
            let scheme = schemes.first(where: { $0.rawValue == url.scheme })
        else {
            let forms = schemes.map { "\($0)://HOST" }.joined(separator: " or ")
            throw Defect(description: "\(shown) is no URL: write \(forms)")
        }
        let isPlain: Bool = text.utf8.allSatisfy {
            $0 > 0x20 && $0 < 0x7F && !"#@\"\\".utf8.contains($0)
        }
        let hasValidPort: Bool = url.port.map { UInt16($0) ?? 0 > 0 } ?? true
        guard isPlain, !url.host.isEmpty, hasValidPort else {
            throw Defect(
                description:
                    "\(shown) is no URL of a service: it needs a host, a port from 1 to 65535 if any, "
                    + "and no user, fragment, space or non-ASCII character")
        }
        let takesPath = scheme == .http || scheme == .https
        guard takesPath || url.target.isEmpty else {
            throw Defect(description: "\(shown) has a path: write \(scheme)://HOST:PORT")
        }
        self.scheme = scheme
        host = url.host
        authority = url.hostAndPort(defaultPort: scheme.port)
        named = url.authority
        target = (url.target.hasPrefix("?") ? "/" : "") + url.target
        description = text
    }
}

extension Sink.Kind {
    /// The URL schemes allowed for this kind of sink.
    package var schemes: [ServiceAddress.Scheme] {
        self == .syslog ? [.tls, .tcp] : [.https, .http]
    }

    /// Why a sink of this kind cannot have `address`; nil if it can. It never quotes a secret URL.
    package func addressError(_ address: String) -> String? {
        let advice: String =
            "store the URL with `daybook target create` under the sink's name, and give no address"
        if hasSecretURL { return address.isEmpty ? nil : "it is a secret: \(advice)" }
        if address.lowercased().contains("//hooks.slack.com/services/") {
            return "Slack needs the kind slack, and its URL is a secret: \(advice)"
        }
        do throws(ServiceAddress.Defect) {
            _ = try ServiceAddress(address, schemes)
            return nil
        } catch {
            return error.description
        }
    }
}
