import PeerWire
import Records

/// A response that is computed from slices of the log. `SearchRun` carries it, has the reader authorized
/// again before each slice, and lets a worker thread take the slices and make the response.
protocol SliceReport: Sendable {
    var isOver: Bool { get }
    /// Whether it takes gaps (`Slice.isGap`), and says so in its response.
    var skipsDamage: Bool { get }
    /// The memory that it takes.
    var heldBytes: Int { get }
    /// Details that replace the request's parameters in the read's audit record.
    var auditDetails: [UInt8]? { get }

    /// The next slice to request. `filter` is the request's, with the reader's reach.
    func question(_ filter: EventFilter) -> SliceRequest
    /// Whether compacted or erased events in the range of this question go into `may_lack`.
    func reportsMissing(in question: SliceRequest) -> Bool
    /// `end`: where the log ended when the first slice was read.
    mutating func take(_ slice: Slice, end: Sequence)
    /// Its time is over: it responds with what it has, and says so.
    mutating func stop()
    func response(to search: SearchRun, requestID: String) throws(Refusal) -> Response
}

extension SliceReport {
    var heldBytes: Int { 0 }
    var skipsDamage: Bool { false }
    var auditDetails: [UInt8]? { nil }
    func reportsMissing(in question: SliceRequest) -> Bool { false }
    mutating func stop() {}
}
