package import PeerWire
package import Records

/// An action that the server performs for a request that takes several steps, such as a
/// `GatewayReader`.
///
/// `respond`, `refuse`, `end` and `abort` finish the request. A later reply of the cluster is
/// dropped.
package enum ExchangeAction: Sendable {
    /// Request a slice of the log. `anywhere`: a follower may answer.
    case query(Query.Consistency, SliceRequest, anywhere: Bool)
    /// Send a query directly to the cluster, without sharing it through a `TailReader`.
    case ask(Query.Consistency, Query.Subject)
    /// The same for a slice that is of no use after this time.
    case askUntil(Instant, Query.Consistency, SliceRequest)
    case fetch(FetchItem)
    /// Send an encoded event to the leader. The reader gets the result as `ReadInput.receipt`.
    case append([UInt8], expected: Revision)
    /// Run `GatewayReader.compute` on a worker thread, then pass `ReadInput.computed` to the reader.
    case compute
    /// Cancel the request's pending reads, and ignore their replies.
    case cancelReads
    case respond(Response)
    /// Respond with an error in the format of the native (`/v1`) API.
    case refuse(Refusal)
    /// Begin a streamed 200.
    case begin(StreamHead)
    case write([UInt8])
    case end
    /// End the stream so that the client sees that it is incomplete.
    case abort
    /// Fetch the item, and relay the cluster's reply to the client.
    case forward(FetchItem)
    /// Continue the request with another plan.
    indirect case carryOut(RequestPlan)
    /// Plan the request again from its start.
    case planAgain
    /// Keep this for the next time that the request is planned.
    case remember(RequestMemo)
    /// Keep these marks for later requests.
    case noteUnread([SubscriptionID: UnreadMark])
    /// If the client asked to wait for a proof, run `then` once a signed checkpoint covers the
    /// event. If not, send the response `otherwise`.
    indirect case awaitSignature(of: Sequence, then: RequestPlan, otherwise: Response)
    /// Stop waiting for cosignatures of this request's proof.
    case releaseHeldProof
    /// Hand a proof to the request that fetched it, with the cosignatures collected so far.
    case deliverProof([UInt8], of: FetchItem)
    /// Record that the log extends at least to this sequence.
    case noteLogEnd(Sequence)
    case countReplayed(bytes: Int)
    /// Write a line into the server's log.
    case log(isError: Bool, String, fields: [(String, String)] = [])
}

/// The head of a streamed response.
package struct StreamHead: Sendable {
    package let contentType: StaticString
    package let headers: [(StaticString, String)]
    /// The index in `headers` at which to insert compression headers; nil to disable compression.
    package let codingIndex: Int?
    /// Whether the stream stays open for events that are not recorded yet.
    package var waitsForEvents: Bool = false
}

extension StreamHead {
    init(uncompressed contentType: StaticString) {
        self.init(contentType: contentType, headers: Response.noStore, codingIndex: nil)
    }
}

extension Query.Consistency {
    /// The consistency level for the parameters `stale` and `after`; linearizable without either.
    package static func of(stale: Bool, after: Sequence?) -> Self {
        if stale { return .stale }
        return after.map { .after($0.advanced(by: 1)) } ?? .linearizable
    }
}
