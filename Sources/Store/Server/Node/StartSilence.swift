import PeerWire
import Records

// Invariants:
// - a silence that is over never begins again
// - a node stays silent while a peer promises to connect to its address

/// Decides when a node that has started may speak as its member.
///
/// Members connect to the address in the log, so a copy of the disk on another machine is never
/// reached, and never speaks for the original. Until then a node only knocks, which reaches the others.
///
/// A rolled-back disk at that address is still found out. This needs no lookup of the host's own name,
/// and works behind NAT. A gateway's connection proves nothing, because a cloned host has its own. A
/// node that no running peer has an address for speaks after 2.5 s.
struct StartSilence {
    /// The time in which every running peer answers a knock.
    private static let roundNanoseconds: UInt64 = 2_500_000_000
    /// A longer silence is logged.
    private static let usualNanoseconds: UInt64 = 5_000_000_000

    let since: Instant
    private(set) var isOver: Bool = false
    private var promisedAt: Instant
    /// Whether peers run, and none of them is going to connect.
    private var isUnexpected: Bool = false
    private var isLogged: Bool = false

    init(now: Instant) { (since, promisedAt) = (now, now) }

    /// Takes a peer's refusal of a knock.
    mutating func note(_ refusal: HandshakeRefusal, now: Instant) {
        let waited = now.nanoseconds(since: promisedAt)
        if refusal.code == .callsBack {
            (promisedAt, isUnexpected) = (now, false)
        } else if refusal.code == .noAddress, waited > Self.roundNanoseconds {
            isUnexpected = true
        }
    }

    /// `isReached` also holds for a node without peers. `isCopy`: a peer is known to hear the original.
    mutating func advance(isReached: Bool, isCopy: Bool) {
        if isReached || isUnexpected && !isCopy { isOver = true }
    }

    /// True once, when the silence has lasted unusually long.
    mutating func takeWarning(now: Instant) -> Bool {
        !isOver && now.nanoseconds(since: since) > Self.usualNanoseconds
            && !exchange(&isLogged, with: true)
    }
}
