import CommandLine
import Linux

/// Checks of names and ports before a host invites or joins.
enum HostNetwork {
    private static let connectSeconds: UInt64 = 5

    static func port(of address: String) -> UInt16? {
        address.split(separator: ":").last.flatMap { UInt16($0) }
    }

    /// Whether the name resolves to an address of this host.
    static func isLocal(_ host: String) -> Bool {
        let addresses = (try? SocketAddress.all(SetupHosts.endpoint(host, port: 0))) ?? []
        return addresses.contains(where: ThisHost.has)
    }

    static func hasDomain(_ name: String) -> Bool {
        name.contains(".") && !SetupHosts.isAddress(name)
    }

    /// This host's name. A short one gets the domain of one of `others` if that leads here, and
    /// otherwise the resolver's.
    static func ownName(beside others: [String]) -> String {
        let name = ThisHost.name.lowercased()
        guard !name.contains(".") else { return name }
        let guesses = others.filter(hasDomain).map { name + $0.drop { $0 != "." } }
        if let guess = guesses.first(where: isLocal) { return guess }
        let full = ThisHost.canonicalName.lowercased()
        return full.hasPrefix(name + ".") && !full.hasSuffix(".localdomain") ? full : name
    }

    static func requireFree(_ port: UInt16) throws {
        do { try ListeningSocket(SocketAddress("*:\(port)")).close() } catch {
            throw CommandFailure(
                .local, "Daybook needs port \(port): \(error). `ss -ltnp` shows who has it")
        }
    }

    /// Why no TCP connection to `HOST:PORT` comes about; nil if one does.
    static func connectionError(to address: String) -> String? {
        let candidates: [SocketAddress]
        do { candidates = try SocketAddress.all(address) } catch { return error.reason }
        var reason = "no answer in \(connectSeconds) s"
        for candidate in candidates {
            do throws(SystemError) {
                let socket = try StreamSocket.connect(to: candidate)
                let poller = try Poller()
                var ready: [Readiness] = []
                try poller.register(socket.descriptor, token: 0, interest: .write)
                try poller.wait(timeoutNanoseconds: connectSeconds * 1_000_000_000, into: &ready)
                if ready.isEmpty { continue }
                try socket.connectResult()
                return nil
            } catch { reason = error.text }
        }
        return reason
    }
}
