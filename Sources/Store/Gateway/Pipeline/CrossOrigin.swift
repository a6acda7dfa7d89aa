import Bytes
package import HTTPWire

/// What pages of other origins may do: send requests and read their answers, where an operator named the
/// origin (Fetch standard, section 3.2, CORS protocol). There are no cookies, so a page has no more power
/// than the token that it knows.
package enum CrossOrigin {
    /// Seconds for which a browser need not ask again.
    private static let preflightSeconds = 600
    /// Every preflight allows these, so that a browser need not ask again for them.
    private static let ownHeaders: [String] = [
        "Authorization", "Content-Encoding", "Content-Type", "Idempotency-Key", "X-Request-Id",
        "traceparent", "Prefer", "Daybook-Application", "Daybook-Log", "Last-Event-ID",
    ]
    /// A longer origin is not quoted in advice.
    private static let originBytes: Int = 270

    /// The request's `Origin`, where it is one of `origins`.
    package static func allowed(
        _ head: HTTPHead, _ bytes: Span<UInt8>, by origins: [String]
    ) -> String? {
        guard !origins.isEmpty, let range = head.value("origin", in: bytes) else { return nil }
        return origins.first { bytes.equals($0.utf8Span.span, in: range) }
    }

    /// Advice for a request whose origin is not allowed; nil if it names none, or the gateway's own.
    package static func advice(_ head: HTTPHead, _ bytes: Span<UInt8>) -> String? {
        guard let range = head.value("origin", in: bytes) else { return nil }
        let origin = String(decoding: bytes.copy(range), as: UTF8.self)
        // Browsers also name the origin in the console's posts, but never ask before those.
        if head.method != .options {
            if head.list("sec-fetch-site", in: bytes) == ["same-origin"] { return nil }
            let hosts = head.list("host", in: bytes)
            if hosts.contains(where: { origin.hasSuffix("://" + $0) }) { return nil }
        }
        // Anybody can send the header, and the advice may be pasted into a shell.
        let isQuotable =
            range.count <= originBytes && origin.hasPrefix("http")
            && origin.allSatisfy {
                $0.isASCII && ($0.isLowercase || $0.isNumber || ":/.-[]".contains($0))
            }
        return "A web page on another origin was refused. If the page is yours, start Daybook with "
            + "--allowed-origin \(isQuotable ? origin : "ORIGIN")"
    }

    /// The response to a browser that asks what a page may send; nil for any other request.
    ///
    /// It allows the method and the headers that the page asks for, on any path. The request itself
    /// then gets the same response as that of any other client.
    package static func preflight(_ head: HTTPHead, _ bytes: Span<UInt8>) -> Response? {
        guard head.method == .options,
            let method = head.value("access-control-request-method", in: bytes)
        else { return nil }
        let headers = ownHeaders + head.list("access-control-request-headers", in: bytes)
        return Response(
            status: 204, contentType: nil, body: [],
            headers: [
                (
                    "Access-Control-Allow-Methods",
                    String(decoding: bytes.copy(method), as: UTF8.self)
                ),
                ("Access-Control-Allow-Headers", headers.joined(separator: ", ")),
                ("Access-Control-Max-Age", "\(preflightSeconds)"),
            ])
    }
}
