import Delivery
import HTTPWire
import Linux

/// Sends requests and mail to services outside the cluster, by libcurl. It blocks, so each thread
/// has its own. An HTTP connection is kept for the next request to the same server.
final class OutboundClient {
    struct Response {
        let head: HTTPResponseHead
        let body: [UInt8]
        let bodyEnd: CurlResponse.BodyEnd
    }

    private struct KnownRoute {
        let address: ServiceAddress
        var route: CurlRoute
        let expiry: UInt64
    }

    /// How long checked addresses are used without a new look-up, while requests succeed.
    private static let routeNanoseconds: UInt64 = 30_000_000_000

    private let settings: OutboundSettings
    private let session: CurlSession = .init()
    private var known: KnownRoute?

    init(_ settings: OutboundSettings) { self.settings = settings }

    /// Posts to the server of `address`; the path is `request.target`. The look-up counts as part of
    /// the sending. `shouldSend` is asked right before each sending: if it says no, the error's kind
    /// is `withdrawn`.
    func post(
        _ request: CurlPost, to address: ServiceAddress, timeouts: CurlTimeouts,
        shouldSend: () -> Bool = { true }
    ) throws(CurlError) -> Response {
        var request: CurlPost = request
        request.headers.insert("Host: \(address.named)", at: 0)
        var timeouts: CurlTimeouts = timeouts
        do throws(CurlError) {
            let route: CurlRoute = try route(to: address, requiresTLS: address.isSecure, &timeouts)
            let response = try withEitherAuthority(route, timeouts) {
                route, timeouts throws(CurlError) in
                try session.post(request, on: route, timeouts: timeouts, shouldSend: shouldSend)
            }
            var head = HTTPResponseHead(status: response.status)
            head.headers = response.headers
            return Response(head: head, body: response.body, bodyEnd: response.bodyEnd)
        } catch {
            known = nil
            throw settings.advised(error)
        }
    }

    /// Sends one mail on a connection of its own. `dialogue` gets each line of the server, and
    /// may end the transfer.
    func send(
        _ mail: CurlMail, to address: ServiceAddress, timeouts: CurlTimeouts,
        dialogue: inout SMTPDialogue
    ) throws(CurlError) {
        var timeouts: CurlTimeouts = timeouts
        known = nil
        let requiresTLS: Bool = address.isSecure || mail.startTLS == .required
        let route: CurlRoute = try route(to: address, requiresTLS: requiresTLS, &timeouts)
        let fresh = dialogue
        do throws(CurlError) {
            try withEitherAuthority(route, timeouts) { route, timeouts throws(CurlError) in
                var attempt = fresh
                defer { dialogue = attempt }
                try session.send(mail, on: route, timeouts: timeouts) { attempt.receive($0) }
            }
        } catch {
            throw settings.advised(error)
        }
    }

    /// libcurl takes one file of authorities, and before 7.84 does not say which is the system's. So
    /// a server that the route's authorities do not know is tried again with the others. A failed
    /// handshake has sent no request.
    private func withEitherAuthority<Value>(
        _ route: CurlRoute, _ timeouts: CurlTimeouts,
        _ transfer: (CurlRoute, CurlTimeouts) throws(CurlError) -> Value
    ) throws(CurlError) -> Value {
        let start = Clock.monotonicNanoseconds()
        do throws(CurlError) {
            return try transfer(route, timeouts)
        } catch let first {
            guard first.kind == .untrustedCertificate, settings.keepsSystemAuthorities,
                let file = settings.authorityFile
            else { throw first }
            var (other, rest) = (route, timeouts)
            other.authorityFile = route.authorityFile == nil ? file : nil
            rest.sendNanoseconds -= min(rest.sendNanoseconds, Clock.monotonicNanoseconds() - start)
            known?.route = other
            do throws(CurlError) {
                return try transfer(other, rest)
            } catch {
                // The message that names the file is the one that helps.
                throw error.kind == .untrustedCertificate && other.authorityFile == nil
                    ? first : error
            }
        }
    }

    /// Takes the time of a look-up from `timeouts`.
    private func route(
        to address: ServiceAddress, requiresTLS: Bool, _ timeouts: inout CurlTimeouts
    ) throws(CurlError) -> CurlRoute {
        let start: UInt64 = Clock.monotonicNanoseconds()
        if let known, known.address == address, start < known.expiry { return known.route }
        var route = try settings.route(
            to: address, requiresTLS: requiresTLS, timeoutNanoseconds: timeouts.sendNanoseconds)
        if let known, known.address == address { route.authorityFile = known.route.authorityFile }
        let now: UInt64 = Clock.monotonicNanoseconds()
        timeouts.sendNanoseconds -= min(timeouts.sendNanoseconds, now - start)
        known = KnownRoute(address: address, route: route, expiry: now + Self.routeNanoseconds)
        return route
    }
}
