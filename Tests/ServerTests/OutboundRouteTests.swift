import Delivery
import Linux
import Testing

@testable import Server

/// Routes are only computed, with a made-up name server: nothing connects.
struct OutboundRouteTests {
    private static let known: [String: [String]] = [
        "public.test:443": ["192.0.3.1:443"], "private.test:443": ["127.0.0.1:443"],
        "mixed.test:443": ["127.0.0.1:443", "192.0.3.1:443"], "proxy.test:3128": ["127.0.0.1:3128"],
        "allowed.test:80": ["127.0.0.1:80"],
    ]

    private func route(_ url: String, proxyExceptions: [String]? = nil) throws -> CurlRoute {
        var settings = OutboundSettings()
        settings.reach = SinkReach(allowed: ["allowed.test"])
        settings.names = AddressBook { name throws(AddressError) in
            guard let found = Self.known[name] else {
                throw AddressError(text: name, reason: "unknown")
            }
            return try found.map { text throws(AddressError) in try SocketAddress(text) }
        }
        if let proxyExceptions {
            settings.proxy = OutboundProxy(
                address: try ServiceAddress("http://proxy.test:3128"), credentials: nil,
                exceptions: proxyExceptions)
        }
        let address = try ServiceAddress(url)
        // Look-ups are known at once from now on, however busy the machine is.
        _ = try? settings.names.waitForAddresses(of: address.authority, nanoseconds: 60_000_000_000)
        return try settings.route(
            to: address, requiresTLS: address.isSecure, timeoutNanoseconds: 60_000_000_000)
    }

    @Test func `a direct route has only the allowed addresses of a name`() throws {
        #expect(try route("https://mixed.test").addresses.map(\.description) == ["192.0.3.1:443"])
        #expect(throws: CurlError.self) { try route("https://private.test") }
        #expect(throws: CurlError.self) { try route("https://unknown.test") }
    }

    @Test(arguments: ["private.test", "mixed.test", "127.0.0.1", "2130706433", "[::1]"])
    func `behind a proxy one refused address refuses the host`(host: String) {
        let error: CurlError? = #expect(throws: CurlError.self) {
            try route("https://\(host)", proxyExceptions: [])
        }
        #expect(error?.description.contains("is no public address") == true)
    }

    @Test(arguments: ["public.test", "unknown.test"])
    func `the proxy gets public and unknown names, and may itself be private`(host: String) throws {
        let route: CurlRoute = try route("https://\(host)", proxyExceptions: ["other.test"])
        #expect(route.isProxied && route.host == host && route.port == 443)
        #expect(route.addresses.map(\.description) == ["127.0.0.1:3128"])
    }

    @Test func `a name server that never answers does not outlast the timeout`() throws {
        let silence: Mailbox<Void> = try Mailbox(isBlocking: true)
        defer { silence.put(()) }
        var settings = OutboundSettings()
        settings.names = AddressBook { _ in
            var signals: [Void] = []
            silence.waitAndTake(into: &signals)
            return []
        }
        let address = try ServiceAddress("https://silent.test")
        let error: CurlError? = #expect(throws: CurlError.self) {
            try settings.route(to: address, requiresTLS: true, timeoutNanoseconds: 1_000_000)
        }
        #expect(error?.description.contains("no name server has answered in time") == true)
        #expect(error?.kind == .timedOut)
    }

    @Test func `exceptions and requests without TLS bypass the proxy`() throws {
        #expect(try !route("http://allowed.test", proxyExceptions: []).isProxied)
        #expect(try !route("https://public.test", proxyExceptions: ["PUBLIC.test"]).isProxied)
        #expect(try !route("https://public.test", proxyExceptions: [".test"]).isProxied)
        #expect(try route("https://public.test", proxyExceptions: ["lic.test"]).isProxied)
        #expect(try route("https://public.test", proxyExceptions: ["192.0.3.0/24"]).isProxied)
    }
}
