package import PeerWire
package import Records

// Invariants:
// - a reader gets `start` first, and nothing after the action that finishes or replaces it
// - the server checks the `grant` again before each reply that it hands to the reader

/// A request that reads the log in steps. The server knows readers only by this interface.
package protocol LogReader: Sendable {
    /// nil if it shows no events, or checks its access itself.
    var grant: EventAccess? { get }
    /// The form of its refusals.
    var surface: Route.Surface { get }
    /// What it will ask first, so that a request is refused if a node would not accept that.
    var firstQuestion: Query.Subject? { get }
    var firstFetch: FetchItem? { get }
    /// What the log records of it, if it records reads; nil for nothing.
    var auditedRead: AuditedRead? { get }
    /// The memory that it takes.
    var heldBytes: Int { get }
    /// nil unless it writes its response as it reads.
    var stream: StreamState? { get }
    /// Its open request, if a `TailReader` can answer it.
    var follower: Follower? { get }
    /// Whether the slices after its open request may be read early, and end anywhere.
    var readsAhead: Bool { get }

    mutating func step(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState,
        into actions: inout [ExchangeAction])
    /// Runs on a worker thread after the action `compute`.
    mutating func compute()
}

extension LogReader {
    package var grant: EventAccess? { nil }
    package var surface: Route.Surface { .native }
    package var firstFetch: FetchItem? { nil }
    package var auditedRead: AuditedRead? { nil }
    package var heldBytes: Int { 0 }
    package var stream: StreamState? { nil }
    package var follower: Follower? { nil }
    package var readsAhead: Bool { false }
    package mutating func compute() {}
}

package enum ReadInput: Sendable {
    /// The first input. For `HEAD` a stream reads nothing.
    case start(isHead: Bool)
    case slice(Slice)
    /// The same while the connection has no output waiting. A stream may request the next slice
    /// first, so that the node reads it while these rows are converted and sent.
    case sliceWhileDrained(Slice)
    /// The reply of a node that knows no slices.
    case page(RowsHead, [UInt8])
    /// nil if no node answered. `isSigning`: some node has the log's key.
    case fetched(Fetched?, FetchItem, isSigning: Bool)
    /// `compute` has run.
    case computed
    /// The leader has decided about the record of `append`.
    case receipt(Receipt)
    /// No node answered in time.
    case sliceFailed
    /// The read must not be sent again.
    case sliceRefused(Refusal)
    /// The node runs an older release, which does not understand the read.
    case sliceUnsupported

    // Only streams get the following.

    /// Its request has left for the node. Comes in the turn of `sliceWhileDrained`.
    case querySent
    /// The connection has room for another slice.
    case outputDrained
    /// Comes several times a second; while a `TailReader` has its request, by `nextTick`.
    case tick
    /// A `TailReader` has found no row for it before this sequence. Its request is still open.
    case skipped(to: Sequence, logEnd: Sequence)
}

/// What the server knows at the time of an input.
package struct ReaderContext: Sendable {
    let time: Moment
    /// The process has just stood still, so a silent leader is not known to be lost.
    let wasPaused: Bool
    /// The end of the log by the leader's last status; nil without a leader.
    let leaderEnd: Sequence?
    package var requestID: String = ""
    /// The slices that the leader can read at once. Set when the input is a slice.
    package var readerCount: Int = 1

    package init(time: Moment, wasPaused: Bool, leaderEnd: Sequence?) {
        self.time = time
        self.wasPaused = wasPaused
        self.leaderEnd = leaderEnd
    }
}

/// What a stream waits for.
package struct StreamState: Sendable {
    /// It may wait for events for ever. A page of a subscription waits for a limited time.
    package let isEndless: Bool
    /// It waits for new events at the end of the log, with or without a limit.
    package let follows: Bool
    package let awaitsQuerySent: Bool
    /// It waits for a node, and has sent nothing yet.
    package let awaitsFirstSlice: Bool
    /// When a tick next has something to write; nil if never.
    package let nextTick: Instant?
}
