package import Enrolment
package import HTTPWire
package import Records

/// `POST /v1/cluster/enrol`, by which the hosts of `--cluster-hosts` ask each other. It is not in the
/// `Router`, because it exists only with that setting, and also on a host without a store.
package struct EnrolmentRoute: Sendable {
    package static let path: String = "/v1/cluster/enrol"
    /// A longer request is refused unread.
    package static let bodyBytes: Int = 4_096
    /// The limit for each address. A host asks once a second, and several may share an address.
    private static let requestsPerSecond: Int = 2 * Limits.members

    package var host: EnrolmentHost
    private var buckets: TokenBuckets

    package init(_ host: EnrolmentHost, seed: UInt64) {
        self.host = host
        buckets = TokenBuckets(
            ratePerSecond: Self.requestsPerSecond, burst: 2 * Self.requestsPerSecond, slots: 1_024,
            seed: seed)
    }

    /// `body` is nil if it is too long. `salt` must be random.
    package mutating func respond(
        to body: [UInt8]?, from address: ClientAddress, at now: Instant, salt: [UInt8]
    ) -> Response {
        guard buckets.take(LimitKey(address), at: now) == nil else {
            return Response(429, "too many requests", headers: [("Retry-After", "1")])
        }
        guard let body else { return Response(413, "the request is too long") }
        guard let response = host.response(to: body, salt: salt) else {
            return Response(403, "the request was not made with the cluster's secret")
        }
        return Response(status: 200, contentType: "application/octet-stream", body: response)
    }

    /// Reads the other host's response to `EnrolmentHost.request`.
    package static func reply(
        status: Int, _ body: [UInt8], from other: String, to host: EnrolmentHost, nonce: Identifier
    ) -> EnrolmentReply {
        switch status {
        case 200: host.reply(in: body, from: other, nonce: nonce)
        case 403: .mismatched("has another cluster secret")
        case 404: .mismatched("runs without the list of hosts or the secret")
        default: .silent("responds with status \(status)")
        }
    }
}
