import Linux
import Synchronization

/// The gateways of a client, and the order in which their addresses are tried: first the one that worked
/// last, and at the end those that have failed a request.
struct GatewayChoice: Sendable {
    /// Later clients of this process begin with it.
    private static let lastWinner: Mutex<GatewayAddress?> = .init(nil)

    let endpoints: [Endpoint]
    /// The authorities for HTTPS; nil if no endpoint needs them.
    private let security: TLSContext?
    private let names: AddressBook = .init()
    private var current: GatewayAddress?
    /// The oldest failure comes first.
    private var failed: [GatewayAddress] = []
    /// Hosts to choose from. A name counts as one until it has been looked up.
    private(set) var count: Int

    init(_ endpoints: [Endpoint], security: TLSContext?) {
        self.endpoints = endpoints
        self.security = security
        count = endpoints.count
        current = Self.lastWinner.withLock { $0 }
    }

    /// Puts the address of the last connection behind all others.
    mutating func passOver() {
        guard let address = current.take() else { return }
        failed = (failed + [address]).suffix(count)
    }

    /// A new connection, which `poller` watches under the token 0.
    mutating func connect(with poller: Poller) throws(HTTPFailure) -> GatewayConnection {
        var unresolved = endpoints.compactMap(\.current)
        guard unresolved.count == endpoints.count else {
            throw .unreachable("the server on this host has stopped; --to names another")
        }
        // A slow look-up gets its full time only when the other names have led nowhere.
        let shortWait = endpoints.count > 1 ? [ConnectionRace.headStartNanoseconds] : []
        var reasons: [HTTPFailure] = []
        var lookUpErrors: [String] = []
        for wait in shortWait + [HTTPClient.connectNanoseconds] {
            lookUpErrors = []
            let found = resolve(&unresolved, nanoseconds: wait, errors: &lookUpErrors)
            count = max(endpoints.count, Self.hostCount(found) + unresolved.count)
            do throws(SystemError) {
                if let winner = try race(found, poller, reasons: &reasons) { return winner }
            } catch {
                reasons.append(.unreachable("\(error)"))
            }
        }
        var seen: Set<String> = []
        let texts = (reasons.map(\.description) + lookUpErrors).filter { seen.insert($0).inserted }
        throw .unreachable(texts.joined(separator: "; "), causes: reasons.flatMap(\.causes))
    }

    /// A name with an IPv4 and an IPv6 address, such as localhost, is one host.
    private static func hostCount(_ found: [GatewayAddress]) -> Int {
        Dictionary(grouping: found, by: \.endpoint.authority).values.reduce(0) { total, addresses in
            let ipv6 = addresses.count { $0.address.isIPv6 }
            return total + max(ipv6, addresses.count - ipv6)
        }
    }

    /// Leaves in `endpoints` those whose addresses are not known.
    private func resolve(
        _ endpoints: inout [Endpoint], nanoseconds: UInt64, errors: inout [String]
    ) -> [GatewayAddress] {
        var found: [GatewayAddress] = []
        for endpoint in endpoints {
            do throws(AddressError) {
                found += try names.waitForAddresses(
                    of: endpoint.authority, nanoseconds: nanoseconds
                )
                .map { GatewayAddress(endpoint: endpoint, address: $0) }
                endpoints.removeAll { $0 == endpoint }
            } catch {
                errors.append("\(error)")
            }
        }
        return found
    }

    private mutating func race(
        _ found: [GatewayAddress], _ poller: Poller, reasons: inout [HTTPFailure]
    ) throws(SystemError) -> GatewayConnection? {
        var order = found.filter { $0 == current }
        order += found.filter { $0 != current && !failed.contains($0) }
        order += failed.filter { found.contains($0) }
        let race = ConnectionRace(
            gateways: order, failed: failed, probes: count > 1, security: security, poller: poller)
        guard let winner = try race.run(reasons: &reasons) else { return nil }
        try poller.register(winner.socket.descriptor, token: 0, interest: .write)
        let address = winner.gateway
        current = address
        failed.removeAll { $0 == address }
        if count > 1 { Self.lastWinner.withLock { $0 = address } }
        return winner
    }
}
