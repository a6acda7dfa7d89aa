import Bytes
import HTTPWire
package import Records

/// The credentials for a sink's receiver. They are in a file on the gateway, which keeps them out
/// of the log.
///
/// Its first line is the host that it is for, so that nobody who changes a sink's address gets it.
/// Slack, Teams and JSON webhooks have the whole URL there. Later lines hold Splunk's token, or
/// signing keys and headers. No error quotes the file.
package struct SinkSecret: Equatable, Sendable {
    /// Bytes of such a file.
    package static let fileBytes = 16 * 1_024
    private static let keyBytes = 24...64
    /// Headers that frame a request or sign it. A file that sets one is refused.
    private static let reservedHeaders: [String] = [
        "connection", "content-length", "expect", "host", "transfer-encoding", "upgrade",
        "webhook-id", "webhook-signature", "webhook-timestamp",
    ]

    package let host: String
    /// The full URL, for kinds of sink whose URL is a secret.
    package let url: ServiceAddress?
    /// A webhook's signing keys. Each adds one signature.
    let keys: [[UInt8]]
    /// Splunk's token, or PagerDuty's routing key.
    let token: String
    /// `Name: value`.
    let headers: [String]

    package struct Defect: Error, Equatable, Sendable, CustomStringConvertible {
        package let description: String
    }

    package init(_ text: String, of kind: Sink.Kind) throws(Defect) {
        let pasted: [String] = text.split(whereSeparator: \.isNewline)
            .map { String($0.drop { $0 == " " }.reversed().drop { $0 == " " }.reversed()) }
            .filter { !$0.isEmpty }
        let lines = try PastedSecret.lines(pasted, of: kind)
        let first: String = lines.first ?? ""
        if kind.hasSecretURL {
            guard let url = try? ServiceAddress(first) else {
                throw Defect(
                    description:
                        "the first line of its secret is not a URL such as https://HOST/PATH")
            }
            self.url = url
            host = url.host.lowercased()
        } else {
            guard SinkReach.isHost(first) || ClientAddress(first.utf8) != nil else {
                throw Defect(description: "its first line is not the host that it is for")
            }
            url = nil
            host = first.lowercased()
        }
        let rest: [String] = Array(lines.dropFirst())
        guard rest.allSatisfy({ $0.utf8.allSatisfy { (0x20...0x7E).contains($0) } }) else {
            throw Defect(description: "it holds characters that no secret has")
        }
        if kind == .splunk, rest.count != 1 {
            throw Defect(description: "its second line is not the token, or more follows")
        }
        let hasToken = kind == .splunk || kind == .pagerduty
        token = hasToken ? rest.first ?? "" : ""
        let isSigned: Bool = kind == .webhook || kind == .json
        keys = try Self.keys(in: isSigned ? rest.filter { !$0.contains(":") } : [])
        if kind == .webhook, keys.isEmpty { throw Defect(description: "it has no secret: whsec_…") }
        headers =
            hasToken || kind == .syslog ? [] : rest.filter { !isSigned || $0.contains(":") }
        for header in headers { try Self.validate(header, of: kind) }
    }

    private static func keys(in lines: [String]) throws(Defect) -> [[UInt8]] {
        var keys: [[UInt8]] = []
        for line in lines {
            guard line.hasPrefix("whsec_"), let key = Base64.decode(String(line.dropFirst(6))),
                keyBytes.contains(key.count)
            else {
                throw Defect(
                    description:
                        "a secret is whsec_ and 24 to 64 bytes in base64, a header is Name: value")
            }
            keys.append(key)
        }
        return keys
    }

    private static func validate(_ header: String, of kind: Sink.Kind) throws(Defect) {
        let name: String = name(of: header)
        let malformed = Defect(description: "headers are lines such as Name: value")
        guard !name.isEmpty, name.utf8.count < header.utf8.count else { throw malformed }
        // Files that earlier releases took stay valid.
        guard kind != .otlp else { return }
        let isToken: Bool = name.utf8.allSatisfy { byte in
            (0x61...0x7A).contains(byte) || (0x30...0x39).contains(byte)
                || "!#$%&'*+-.^_`|~".utf8.contains(byte)
        }
        // A second URL would pass for a header, and go to the first one's host.
        let value: String = value(of: header)
        guard isToken, !value.isEmpty, !value.hasPrefix("//") else { throw malformed }
        guard !reservedHeaders.contains(name) else {
            throw Defect(description: "the header \(name) cannot be set")
        }
    }

    /// In lower case.
    private static func name(of header: String) -> String {
        header.prefix { $0 != ":" }.lowercased()
    }

    private static func value(of header: String) -> String {
        String(header.drop { $0 != ":" }.dropFirst().drop { $0 == " " })
    }

    /// Where the requests of `sink` go.
    package func destination(of sink: Sink) throws(Defect) -> ServiceAddress {
        if let url { return url }
        let address: ServiceAddress
        do throws(ServiceAddress.Defect) {
            address = try ServiceAddress(sink.address, sink.kind.schemes)
        } catch {
            throw Defect(description: error.description)
        }
        guard host == address.host.lowercased() else {
            throw Defect(
                description: "the file of its secret is for \(host), not \(address.host)")
        }
        return address
    }

    /// `standard` and the file's headers, which replace those of the same name.
    func headers(addedTo standard: [String]) -> [String] {
        guard !headers.isEmpty else { return standard }
        let names: [String] = headers.map(Self.name)
        return standard.filter { !names.contains(Self.name(of: $0)) } + headers
    }

    /// An error's text without the URL, its host and the values of headers.
    package func redacted(_ text: String) -> String {
        // Shorter values are no credentials, and would match parts of words.
        let values: [String] = (headers.map(Self.value) + [token]).filter { $0.utf8.count >= 8 }
        var secrets: [(text: String, name: String)] = values.map { ($0, "(a secret)") }
        if let url {
            secrets.append((url.description, "(the URL)"))
            if url.target.utf8.count > 1 { secrets.append((url.target, "(the path)")) }
            // Some services put the credential into the host's name.
            if ClientAddress(host.utf8) == nil {
                secrets += [(url.host, "(the host)"), (host, "(the host)")]
            }
        }
        return secrets.reduce(text) { $0.replacing($1.text, with: $1.name) }
    }
}
