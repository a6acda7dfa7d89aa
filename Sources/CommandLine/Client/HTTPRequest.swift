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
    /// Whether it selects events by `q` or `outcome`, which older gateways ignore.
    var hasQuery: Bool
    /// Flags that older gateways ignore. Newer ones confirm `--NAME` with a header `Daybook-NAME`.
    var confirmedFlags: [String]

    /// Each page of a result repeats them.
    private static let printedHints: Mutex<Set<String>> = Mutex([])
    /// Names what the request is for, if older gateways lack its route.
    package var newFeature: String?

    package init(
        method: String = "GET", target: String, contentType: String? = nil, body: [UInt8] = [],
        headers: [(name: String, value: String)] = [], hasQuery: Bool = false,
        confirmedFlags: [String] = []
    ) {
        (self.method, self.target, self.headers) = (method, target, headers)
        (self.contentType, self.body) = (contentType, body)
        (self.hasQuery, self.confirmedFlags) = (hasQuery, confirmedFlags)
    }

    /// Fails if a successful response does not confirm the query, and prints its hint.
    package func validateQuery(in head: HTTPResponseHead) throws(CommandFailure) {
        if let hint = head.value("daybook-query-hint"),
            Self.printedHints.withLock({ $0.insert(hint).inserted }),
            let text = PercentEncoding.decode(Array(hint.utf8))
        {
            Warnings.print("hint: " + String(decoding: text, as: UTF8.self))
        }
        if let flag = confirmedFlags.first(where: { head.value("daybook-\($0)") == nil }) {
            throw CommandFailure(
                .refused,
                "the gateway runs an older release, which does not support --\(flag): upgrade it")
        }
        guard hasQuery, head.value("daybook-query-time") == nil else { return }
        throw CommandFailure(
            .refused,
            "the gateway runs an older release, which supports neither --query nor the filter "
                + "outcome: upgrade it")
    }

    package func encoded(for endpoint: Endpoint, token: String?) -> [UInt8] {
        var text = "\(method) \(endpoint.path)\(target) HTTP/1.1\r\nHost: \(endpoint.authority)\r\n"
        text += "User-Agent: daybook/\(Version.text)\r\n"
        if let token { text += "Authorization: Bearer \(token)\r\n" }
        if let contentType { text += "Content-Type: \(contentType)\r\n" }
        if method != "GET" { text += "Content-Length: \(body.count)\r\n" }
        for header in headers { text += "\(header.name): \(header.value)\r\n" }
        return Array((text + "\r\n").utf8) + body
    }
}
