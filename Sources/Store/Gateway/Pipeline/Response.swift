import JSON

/// A whole response, ready to be sent.
package struct Response: Sendable {
    package let status: Int
    package let contentType: StaticString?
    package let body: [UInt8]
    package var headers: [(StaticString, String)] = []
    /// Whether it may be sent as gzip. Not with a secret in it: the compressed length would show which
    /// texts of others resemble the secret (BREACH).
    package let isCompressible: Bool
    /// `Refusal.lossReason`, if this is a refusal.
    package var lossReason: String?

    package init(
        status: Int, contentType: StaticString?, body: [UInt8],
        headers: [(StaticString, String)] = [], isCompressible: Bool = false
    ) {
        self.isCompressible = isCompressible
        self.status = status
        self.contentType = contentType
        self.body = body
        self.headers = headers
    }

    /// A line of text, and one for each reason.
    package init(
        _ status: Int, _ line: String, _ reasons: [String] = [],
        headers: [(StaticString, String)] = []
    ) {
        let text = ([line] + reasons.map { "- " + $0 }).joined(separator: "\n") + "\n"
        self.init(
            status: status, contentType: "text/plain; charset=utf-8", body: Array(text.utf8),
            headers: headers)
    }

    package static let noStore: [(StaticString, String)] = [("Cache-Control", "no-store")]

    /// Caches may keep only what says so: they would keep events after their erasure.
    package var headersWithCaching: [(StaticString, String)] {
        if headers.isEmpty { return Self.noStore }
        return headers.contains { $0.0.description == "Cache-Control" }
            ? headers : headers + Self.noStore
    }

    /// A native success without secrets.
    static func json(_ body: [UInt8]) -> Response {
        Response(
            status: 200, contentType: "application/json; charset=utf-8", body: body,
            isCompressible: true)
    }

    static func json(_ object: JSONObject) -> Response { json(object.jsonBytes) }

    /// A native error that is not one of the contract's statuses.
    static func problem(
        _ status: Int, _ slug: String, _ detail: String, _ requestID: String
    ) -> Response {
        let problem = Problem.json(status: status, slug: slug, detail: detail, requestID: requestID)
        return Response(status: status, contentType: Problem.contentType, body: problem.jsonBytes)
    }

    static func notFound(_ requestID: String) -> Response {
        .problem(404, "not-found", "There is nothing at this path.", requestID)
    }
}

extension Refusal {
    /// The response that says why nothing was done. `retryAfterSeconds` applies if it has none itself.
    func response(on surface: Route.Surface, requestID: String, retryAfterSeconds: UInt64)
        -> Response
    {
        var headers: [(StaticString, String)] = []
        if status == .notReady || status == .rateLimitExceeded {
            headers.append(("Retry-After", "\(self.retryAfterSeconds ?? retryAfterSeconds)"))
        }
        // RFC 9110 sections 15.5.2 and 12.5.3.
        if status.code == 401 { headers.append(("WWW-Authenticate", "Bearer realm=\"daybook\"")) }
        if isAboutCoding { headers.append(("Accept-Encoding", "gzip")) }
        switch surface {
        case .compatible:
            var body: [UInt8] = []
            Envelope.appendRefusal(self, requestID: requestID, to: &body)
            return Response(
                status: status.code, contentType: Envelope.contentType, body: body, headers: headers
            )
        case .native:
            let problem = Problem.json(
                status: status.code, slug: "\(status.slug)", detail: message, faults: faults,
                reason: reason, requestID: requestID)
            return Response(
                status: status.code, contentType: Problem.contentType, body: problem.jsonBytes,
                headers: headers)
        }
    }
}
