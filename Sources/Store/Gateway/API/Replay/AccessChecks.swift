import ClusterClient
import Ledger
import Records

/// Decides when the waiting readers of a `TailReader` are authorized again: after a change of the
/// directory that can affect them, when a session may have expired, and when the leader is silent.
struct AccessChecks {
    /// The least time between two rounds, unless a batch waits for one.
    static let intervalNanoseconds: UInt64 = 250_000_000

    /// The readers that this round has yet to check, last first.
    private var remaining: [ExchangeID] = []
    /// `GatewayState.accessGeneration` when the last round began, and the one that a batch needs.
    private var checkedGeneration: UInt64 = 0
    private var requiredGeneration: UInt64 = 0
    /// No reader's session expires earlier.
    private var earliestExpiry: Timestamp?
    private var nextRound: Instant = .zero

    var isRunning: Bool { !remaining.isEmpty }

    /// Events have arrived, which a reader with a new reach must not be moved past.
    mutating func require(_ state: GatewayState) { requiredGeneration = state.accessGeneration }

    func isDue(isStale: Bool, _ context: ReaderContext, _ state: GatewayState) -> Bool {
        guard !isRunning else { return false }
        if checkedGeneration < requiredGeneration { return true }
        guard context.time.now >= nextRound else { return false }
        return checkedGeneration < state.accessGeneration
            || earliestExpiry.map { $0 <= context.time.wall } ?? false
            || !isStale && !context.wasPaused && state.isSilent(at: context.time.now)
    }

    mutating func begin(_ readers: [ExchangeID], _ context: ReaderContext, _ state: GatewayState) {
        remaining = readers.reversed()
        (checkedGeneration, earliestExpiry) = (state.accessGeneration, nil)
        nextRound = context.time.now.advanced(byNanoseconds: Self.intervalNanoseconds)
    }

    mutating func next() -> ExchangeID? { remaining.popLast() }

    /// Whether the reader still has the reach of its request. Notes when its session expires.
    mutating func admits(
        _ follower: Follower, _ context: ReaderContext, _ state: GatewayState
    ) -> Bool {
        let access: EventAccess = follower.access
        let reach: EventReach? = try? access.renewedReach(
            isStale: follower.isStale || context.wasPaused, at: context.time, state)
        guard reach == access.reach, !state.isOutdated(follower.lease) else { return false }
        if access.credential.session != nil,
            let session = state.directory?.session(access.credential.id),
            let expiry = state.directory?.expiry(of: session)
        {
            earliestExpiry = min(earliestExpiry ?? expiry, expiry)
        }
        if let expiry = state.directory?.token(access.credential.id)?.expiresAt {
            earliestExpiry = min(earliestExpiry ?? expiry, expiry)
        }
        return true
    }
}

extension GatewayState {
    /// Whether the subscription of a page was reset or deleted since the page began.
    func isOutdated(_ lease: LeaseRecord?) -> Bool {
        lease.map { directory?.lease(of: $0.subject)?.generation != $0.generation } ?? false
    }
}

extension DirectoryCommand.Change {
    /// False for frequent changes that neither end a reader's access nor change its reach.
    var mayAffectReaders: Bool {
        switch self {
        case .createToken, .addHold, .removeHold, .erase, .look, .directory(.createUser),
            .directory(.useSessions), .directory(.mail), .directory(.createSubscription),
            .directory(.useSubscriptions), .directory(.leases), .directory(.changeSink),
            .directory(.monitor), .directory(.target), .directory(.setClock),
            .directory(.setClockErrors), .directory(.backup(.copy)):
            false
        default: true
        }
    }
}
