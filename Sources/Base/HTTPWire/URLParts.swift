/// A URL of the form `scheme://host:port/path?query`, split into its parts (RFC 3986 section 3).
///
/// Nothing is decoded or validated. Each caller decides which schemes, characters and ports it takes.
package struct URLParts: Equatable, Sendable {
    /// The scheme as written, without `://`.
    package let scheme: String
    /// Host and port as written.
    package let authority: String
    /// A name or an address, without the brackets of IPv6.
    package let host: String
    /// The port as written; nil if the authority is only a host.
    package let port: String?
    /// Path and query as written; empty if there are none.
    package let target: String

    /// nil unless the first colon of `text` begins `://`.
    package init?(_ text: String) {
        guard let schemeEnd = text.firstIndex(of: ":"), text[schemeEnd...].hasPrefix("://") else {
            return nil
        }
        let rest: Substring = text[schemeEnd...].dropFirst(3)
        let authority: Substring = rest.prefix { $0 != "/" && $0 != "?" }
        let isOnlyHost: Bool =
            authority.hasPrefix("[") ? authority.hasSuffix("]") : !authority.contains(":")
        let hostEnd: String.Index =
            isOnlyHost ? authority.endIndex : authority.lastIndex(of: ":") ?? authority.endIndex
        scheme = String(text[..<schemeEnd])
        self.authority = String(authority)
        host = String(authority[..<hostEnd].drop { $0 == "[" }.prefix { $0 != "]" })
        port = isOnlyHost ? nil : String(authority[hostEnd...].dropFirst())
        target = String(rest[authority.endIndex...])
    }

    /// `host:port`, with an IPv6 address in brackets.
    package func hostAndPort(defaultPort: Int) -> String {
        port == nil ? "\(authority):\(defaultPort)" : authority
    }
}
