import Bytes
package import HTTPWire
import Synchronization

/// One request. All of the client's requests may be repeated: the service recognises what it has.
package struct HTTPRequest: Sendable {
    package var method: String
    /// Path and query, encoded.
    package var target: String
    package var contentType: String?
    package var body: [UInt8]
    package var headers: [(name: String, value: String)]

    /// Each page of a result repeats them.
    private static let printedHints: Mutex<Set<String>> = Mutex([])

    package init(
        method: String = "GET", target: String, contentType: String? = nil, body: [UInt8] = [],
        headers: [(name: String, value: String)] = []
    ) {
        (self.method, self.target, self.headers) = (method, target, headers)
        (self.contentType, self.body) = (contentType, body)
    }

    /// Whether the gateway must refuse what it does not know. Events may have unknown members, so a
    /// bulk post is strict only if it is empty.
    private var isStrict: Bool { contentType != "application/x-ndjson" || body.isEmpty }

    /// Fails if a successful response does not confirm that all parameters were used, and prints the
    /// hint about the query. A request without parameters needs no confirmation.
    package func validateResponse(_ head: HTTPResponseHead) throws(CommandFailure) {
        if let hint = head.value("daybook-query-hint"),
            Self.printedHints.withLock({ $0.insert(hint).inserted }),
            let text = PercentEncoding.decode(Array(hint.utf8))
        {
            Warnings.print("hint: " + String(decoding: text, as: UTF8.self))
        }
        try requireNoneIgnored(head)
        let hasParameters: Bool = target.contains("?") || !body.isEmpty
        guard isStrict, hasParameters, !head.confirmsStrictHandling else { return }
        throw CommandFailure(
            .refused,
            "the gateway may have carried out the request without some of its parameters: it runs "
                + "an older release, or a proxy removes the header Prefer or Preference-Applied. "
                + "Upgrade the gateway, or let the proxy pass both")
    }

    /// A lenient request is carried out without the parameters that the gateway does not know. That
    /// is harmless only for `correct`: rows that are already there then keep their times.
    private func requireNoneIgnored(_ head: HTTPResponseHead) throws(CommandFailure) {
        guard let ignored = head.value("daybook-ignored-parameters") else { return }
        let sent = target.drop { $0 != "?" }.dropFirst().split(separator: "&")
            .map { $0.prefix { $0 != "=" } }
        let names = ignored.split { $0 == "," || $0 == " " }
            .filter { $0 != "correct" && sent.contains($0) }
        guard !names.isEmpty else { return }
        throw CommandFailure(
            .refused,
            "the gateway runs an older release, and has carried out the last request without "
                + "\(names.joined(separator: " and ")), so its events may be recorded wrongly. "
                + "Upgrade the gateway, and repeat the command")
    }

    package func encoded(for endpoint: Endpoint, token: String?) -> [UInt8] {
        var text = "\(method) \(endpoint.path)\(target) HTTP/1.1\r\nHost: \(endpoint.authority)\r\n"
        text += "User-Agent: daybook/\(Version.text)\r\n"
        if let token { text += "Authorization: Bearer \(token)\r\n" }
        if let contentType { text += "Content-Type: \(contentType)\r\n" }
        if method != "GET" { text += "Content-Length: \(body.count)\r\n" }
        if isStrict { text += "Prefer: handling=strict\r\n" }
        for header in headers { text += "\(header.name): \(header.value)\r\n" }
        return Array((text + "\r\n").utf8) + body
    }
}

extension HTTPResponseHead {
    /// Whether a route has checked the names of the request's parameters (RFC 7240 section 3).
    var confirmsStrictHandling: Bool { value("preference-applied") == "handling=strict" }
}
