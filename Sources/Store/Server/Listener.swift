import Linux
import Records

/// A socket that listens, shared by reference: a descriptor itself cannot be copied.
final class Listener {
    /// How long accepting rests when descriptors have run out.
    static let pauseNanoseconds: UInt64 = 100_000_000

    let socket: ListeningSocket
    private var pausedUntil: Instant?

    /// How long a look-up of the own name may take. A server that opens its files anew has it already.
    static let lookUpNanoseconds: UInt64 = 30_000_000_000

    /// 127.0.1.1, which Debian's /etc/hosts gives to the host's own name.
    private static let ownNameAddress: UInt64 = 0xFFFF_7F00_0101

    init(_ address: String, by names: AddressBook, hasTLS: Bool, _ security: PeerSecurity? = nil)
        throws
    {
        socket = try Self.bind(address, by: names, hasTLS: hasTLS, security)
    }

    /// Binds `address`, `host:port`; of a name its first address. One in use says what to do, and one that
    /// `security` is against is refused.
    static func bind(
        _ address: String, by names: AddressBook, hasTLS: Bool, _ security: PeerSecurity? = nil
    ) throws -> ListeningSocket {
        do {
            let found = try names.waitForAddresses(
                of: address, nanoseconds: Self.lookUpNanoseconds)[0]
            try security?.check(found)
            guard found.isLoopback, try SocketAddress.numeric(address) == nil,
                !address.lowercased().contains("localhost")
            else { return try ListeningSocket(found) }
            return try bind(loopbackName: address, found, hasTLS: hasTLS)
        } catch let error as SystemError where error.isInUse {
            throw NodeFailure(
                "\(address) is in use by another process; end it, or choose another port")
        }
    }

    /// Other hosts know this host's name by another address, so with TLS it means all addresses.
    private static func bind(
        loopbackName name: String, _ found: SocketAddress, hasTLS: Bool
    ) throws -> ListeningSocket {
        let everywhere = "*:\(name.split(separator: ":").last ?? "")"
        let log = ServerLog(source: "listener")
        let fields = [("address", name), ("why", "the name means a loopback address on this host")]
        // A proxy may have the port on the public address.
        if hasTLS, found.number.low == ownNameAddress,
            let socket = try? ListeningSocket(SocketAddress(everywhere))
        {
            log.write(.info, "takes connections on all addresses", fields)
            return socket
        }
        let socket = try ListeningSocket(found)
        log.write(
            .warning, "other hosts cannot connect",
            fields + [("fix", "listen on \(everywhere)\(hasTLS ? "" : ", with TLS")")])
        return socket
    }

    /// Stops looking for connections for a while: there are no descriptors for them.
    func pause(_ poller: Poller, token: UInt64, now: Instant) {
        guard pausedUntil == nil else { return }
        pausedUntil = now.advanced(byNanoseconds: Self.pauseNanoseconds)
        try? poller.modify(socket.descriptor, token: token, interest: [])
    }

    /// Looks for connections again when the pause is over.
    func resume(_ poller: Poller, token: UInt64, now: Instant) {
        guard let pausedUntil, pausedUntil <= now else { return }
        self.pausedUntil = nil
        try? poller.modify(socket.descriptor, token: token, interest: .read)
    }
}
