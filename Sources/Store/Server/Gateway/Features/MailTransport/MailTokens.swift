package import Delivery
import HTTPWire
import Linux

/// Fetches the access token for XOAUTH2 when mail needs one, and keeps it for all mail threads.
/// Threads that find none each fetch their own, so that none waits for another's timeout.
package final class MailTokens: Sendable {
    private struct Cached: Sendable {
        let token: String
        let expiry: UInt64
    }

    private static let timeoutNanoseconds: UInt64 = 10_000_000_000

    private let endpoint: ServiceAddress
    private let client: OAuthClient
    private let outbound: OutboundSettings
    private let cached: Locked<Cached?> = Locked(nil)

    package init(endpoint: ServiceAddress, client: OAuthClient, outbound: OutboundSettings) {
        self.endpoint = endpoint
        self.client = client
        self.outbound = outbound
    }

    /// Blocks while it fetches one.
    func token() throws(MailFailure) -> String {
        let now: UInt64 = Clock.monotonicNanoseconds()
        if let known = cached.withLock({ $0 }), now < known.expiry { return known.token }
        let token: OAuthClient.Token = try fetch()
        let fresh = Cached(
            token: token.value, expiry: now + token.reuseSeconds * 1_000_000_000)
        cached.withLock { $0 = fresh }
        return token.value
    }

    /// Forgets a token that the server did not accept: it may have been revoked.
    func discard(_ token: String) {
        cached.withLock { (known: inout Cached?) in
            if known?.token == token { known = nil }
        }
    }

    private func fetch() throws(MailFailure) -> OAuthClient.Token {
        let request = CurlPost(
            target: endpoint.target,
            headers: [
                "User-Agent: daybook", "Content-Type: application/x-www-form-urlencoded",
                "Accept: application/json",
            ], body: client.requestBody, responseLimit: OAuthClient.responseBytes)
        let timeouts = CurlTimeouts(
            sendNanoseconds: Self.timeoutNanoseconds, responseNanoseconds: Self.timeoutNanoseconds)
        let response: OutboundClient.Response
        do throws(CurlError) {
            response = try OutboundClient(outbound).post(request, to: endpoint, timeouts: timeouts)
        } catch {
            throw OAuthClient.failure(error.description)
        }
        return try OAuthClient.token(status: response.head.status, body: response.body)
    }
}
