package import PeerWire
package import Records

// Invariants:
// - a reader gets `start` first, and nothing after the action that finishes or replaces it
// - the server checks the `grant` again before each reply that it hands to the reader

/// A state machine for a request that reads the log in several steps. The server passes it inputs
/// and performs the actions that it produces.
package protocol GatewayReader: Sendable {
    /// The access that the server rechecks; nil if the reader shows no events, or checks access
    /// itself.
    var grant: EventAccess? { get }
    /// The API surface, which determines the format of error responses.
    var surface: Route.Surface { get }
    /// The reader's first query, so that the request can be refused early if a node would reject
    /// it.
    var firstQuestion: Query.Subject? { get }
    var firstFetch: FetchItem? { get }
    /// The audit record to write if reads are audited; nil for none.
    var auditedRead: AuditedRead? { get }
    /// The reader's memory use.
    var heldBytes: Int { get }
    /// The state of the streamed response; nil if the reader does not stream.
    var stream: StreamState? { get }
    /// The reader's pending request for new events, if the shared `TailReader` can serve it.
    var follower: Follower? { get }
    /// Whether later slices of the log may be prefetched, with boundaries chosen by the prefetcher.
    var readsAhead: Bool { get }

    mutating func step(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState,
        into actions: inout [ExchangeAction])
    /// Runs on a worker thread after the action `compute`.
    mutating func compute()
}

extension GatewayReader {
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
    /// The first input. `isHead` is true for a `HEAD` request, for which a stream reads no events.
    case start(isHead: Bool)
    case slice(Slice)
    /// A slice that arrives while the connection has no output waiting. A stream may request the
    /// next slice first, so that the node reads it while these rows are converted and sent.
    case sliceWhileDrained(Slice)
    /// The response to a fetch; nil if no node answered. `isSigning`: some node has the log's key.
    case fetched(Fetched?, FetchItem, isSigning: Bool)
    /// `compute` has run.
    case computed
    /// The leader's receipt for the record sent with `append`.
    case receipt(Receipt)
    /// No node answered in time.
    case sliceFailed
    /// The read was refused, and must not be retried.
    case sliceRefused(Refusal)
    /// The node runs an older release, which does not understand the read.
    case sliceUnsupported

    // The remaining inputs go only to readers that stream their response.

    /// The stream's next query was sent. Follows `sliceWhileDrained` in the same event loop
    /// iteration.
    case querySent
    /// The connection's output buffer has space for more rows.
    case outputDrained
    /// A periodic timer fired, normally several times a second. A stream served by a `TailReader`
    /// can rely on this input only when `StreamState.nextTick` is due.
    case tick
    /// A `TailReader` found no matching row before this sequence. The request is still pending.
    case skipped(to: Sequence, logEnd: Sequence)
}

/// The server's state at the time of a `ReadInput`.
package struct ReaderContext: Sendable {
    let time: Moment
    /// Whether the process was just paused, in which case a silent leader may still be alive.
    let wasPaused: Bool
    /// The log's next sequence number, as last reported by the leader; nil without a leader.
    let leaderEnd: Sequence?
    package var requestID: String = ""
    /// Whether the response is gzip, for which a large slice would hold up the loop.
    package var isGzip: Bool = false

    package init(time: Moment, wasPaused: Bool, leaderEnd: Sequence?) {
        self.time = time
        self.wasPaused = wasPaused
        self.leaderEnd = leaderEnd
    }
}

/// The conditions that a streamed response is waiting for.
package struct StreamState: Sendable {
    /// Whether the stream may wait for new events indefinitely. False for a subscription read,
    /// which has a timeout.
    package let isEndless: Bool
    /// Whether the stream waits for new events at the end of the log, with or without a limit.
    package let follows: Bool
    package let awaitsQuerySent: Bool
    /// Whether the stream waits for a node, and has sent nothing yet.
    package let awaitsFirstSlice: Bool
    /// The next time at which the stream needs a timer input to write output; nil if never.
    package let nextTick: Instant?
}
