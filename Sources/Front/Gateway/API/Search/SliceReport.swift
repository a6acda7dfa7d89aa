import PeerWire
import Records

/// A response that is computed from slices of the log. `SearchRun` carries it, and has the reader
/// authorized again before each slice. Except for `question`, it runs on a worker thread.
protocol SliceReport: Sendable {
    var isOver: Bool { get }
    /// The memory that it takes.
    var heldBytes: Int { get }
    /// What the record of the read has in place of the request's parameters.
    var auditDetails: [UInt8]? { get }

    /// What to ask next. `filter` is the request's, with the reader's reach.
    func question(_ filter: EventFilter) -> SliceRequest
    /// `end`: where the log ended when the first slice was read.
    mutating func take(_ slice: Slice, end: Sequence)
    /// Its time is over: it responds with what it has, and says so.
    mutating func stop()
    func response(
        horizon: ExpiryHorizon?, requestID: String
    ) throws(Refusal) -> Response
}

extension SliceReport {
    var auditDetails: [UInt8]? { nil }
}
