// Invariants:
// - Nobody who asks waits for a look-up, except by `waitForAddresses`, and then no longer than said.
// - At most one look-up of a name is under way. One that never ends holds up that name alone.
// - What a name meant last goes on to count until it is found to mean something else.

/// A cache of resolved `host:port` addresses, for loops that cannot wait for a name server.
///
/// `getaddrinfo` may take minutes and cannot be interrupted, so each look-up has a thread of its own,
/// which the end of the process does not wait for.
package final class AddressBook: Sendable {
    package typealias LookUp = @Sendable (String) throws(AddressError) -> [SocketAddress]

    /// Look-ups under way; while there are so many, no other name is looked up.
    package static let lookUpLimit = 32

    private struct Name: Sendable {
        /// The result of the last successful look-up.
        var addresses: [SocketAddress] = []
        /// Why the last look-up found nothing.
        var failure: AddressError?
        var isLookedUp = false
        /// The start of the last look-up, on the monotonic clock.
        var askedAtNanoseconds: UInt64 = 0
        /// Told when the look-up under way is over.
        var waiting: [Mailbox<Void>] = []
    }

    private let lookUp: LookUp
    private let names = Locked<[String: Name]>([:])

    /// `lookUp` is called on threads of its own; it may take as long as it likes.
    package init(
        lookUp: @escaping LookUp = { text throws(AddressError) in try SocketAddress.all(text) }
    ) {
        self.lookUp = lookUp
    }

    /// The cached addresses of `text`; empty while a first look-up is under way. A name is
    /// looked up again each time, so what is returned is as old as the last call.
    package func addresses(of text: String) throws(AddressError) -> [SocketAddress] {
        if let address = try SocketAddress.numeric(text) { return [address] }
        return try known(text, telling: nil)
    }

    /// The same for who can wait: a first look-up, and no longer than `nanoseconds`.
    package func waitForAddresses(
        of text: String, nanoseconds: UInt64
    ) throws(AddressError) -> [SocketAddress] {
        if let address = try SocketAddress.numeric(text) { return [address] }
        do throws(SystemError) {
            let over = try Mailbox<Void>()
            let poller = try Poller()
            try poller.register(over.wakeup.descriptor, token: 0, interest: .read)
            let found = try? known(text, telling: over)
            if let found, !found.isEmpty { return found }
            let end = Clock.monotonicNanoseconds() + nanoseconds
            var ready: [Readiness] = []
            while ready.isEmpty, case let now = Clock.monotonicNanoseconds(), now < end {
                try poller.wait(timeoutNanoseconds: end - now, into: &ready)
            }
        } catch {
            throw AddressError(text: text, reason: "\(error)")
        }
        let (addresses, failure) = names.withLock { ($0[text]?.addresses, $0[text]?.failure) }
        if let addresses, !addresses.isEmpty { return addresses }
        throw failure
            ?? AddressError(
                text: text, reason: "no name server has answered in time", isTimeout: true)
    }

    /// Whether the last look-up of `text` has failed, or the present one takes longer than
    /// `nanoseconds`. Begins the next one.
    package func isFailing(_ text: String, after nanoseconds: UInt64) -> Bool {
        let name = names.withLock { $0[text] } ?? Name()
        _ = try? addresses(of: text)
        return name.failure != nil
            || name.isLookedUp
                && Clock.monotonicNanoseconds() > name.askedAtNanoseconds + nanoseconds
    }

    /// Begins a look-up unless one is under way, and returns what is known without it.
    private func known(
        _ text: String, telling waiting: Mailbox<Void>?
    ) throws(AddressError) -> [SocketAddress] {
        let (name, begins) = names.withLock { names in
            let begins =
                names[text]?.isLookedUp != true
                && names.values.count(where: \.isLookedUp) < Self.lookUpLimit
            if begins {
                names[text, default: Name()].isLookedUp = true
                names[text]?.askedAtNanoseconds = Clock.monotonicNanoseconds()
            }
            if let waiting { names[text, default: Name()].waiting.append(waiting) }
            return (names[text] ?? Name(), begins)
        }
        if begins { begin(text) }
        if name.addresses.isEmpty, let failure = name.failure { throw failure }
        return name.addresses
    }

    private func begin(_ text: String) {
        do throws(SystemError) {
            let thread = try Thread.start(name: "name-lookup") { [self] in
                do throws(AddressError) {
                    finish(text, try lookUp(text), nil)
                } catch {
                    finish(text, [], error)
                }
            }
            _ = consume thread
        } catch {
            finish(text, [], AddressError(text: text, reason: "\(error)"))
        }
    }

    private func finish(_ text: String, _ found: [SocketAddress], _ failure: AddressError?) {
        let waiting = names.withLock { names in
            var name = names[text] ?? Name()
            defer { names[text] = name }
            // Name servers change the order: who tries one after the other would miss some.
            if !found.isEmpty, Set(found) != Set(name.addresses) { name.addresses = found }
            name.failure = failure
            name.isLookedUp = false
            defer { name.waiting = [] }
            return name.waiting
        }
        for box in waiting { box.put(()) }
    }
}
