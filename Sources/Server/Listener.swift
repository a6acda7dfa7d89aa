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

    init(_ address: String, by names: AddressBook, _ security: PeerSecurity? = nil) throws {
        socket = try Self.bind(address, by: names, security)
    }

    /// Binds `address`, `host:port`; of a name its first address. One in use says what to do, and one that
    /// `security` is against is refused.
    static func bind(
        _ address: String, by names: AddressBook, _ security: PeerSecurity? = nil
    ) throws -> ListeningSocket {
        do {
            let found = try names.waitForAddresses(
                of: address, nanoseconds: Self.lookUpNanoseconds)[0]
            try security?.check(found)
            return try ListeningSocket(found)
        } catch let error as SystemError where error.isInUse {
            throw NodeFailure(
                "\(address) is in use by another process; end it, or choose another port")
        }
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
