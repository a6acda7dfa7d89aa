package import PeerWire
package import Records

/// Names one request of one connection; the driver knows which.
package struct ExchangeID: Hashable, Sendable {
    package let value: UInt64

    package init(_ value: UInt64) { self.value = value }
}

/// What came of a request that went to the cluster.
package enum ClusterResult: Sendable {
    case receipt(ExchangeID, item: Int, Receipt)
    case notAppended(ExchangeID, item: Int, NotAppended)
    case rows(ExchangeID, RowsHead, rows: [UInt8])
    case slice(ExchangeID, Slice)
    case noRows(ExchangeID)
    /// The read has crashed this node, and is sent to no other.
    case readCrashed(ExchangeID, NodeID)
    /// The node that is to answer runs the last release, which has no words for what is asked.
    case unspoken(ExchangeID)
    case command(ExchangeID, CommandReply.Outcome)
    /// `wasSo`: it was so before anybody did anything for it.
    case cluster(ExchangeID, ClusterReply.Outcome, wasSo: Bool)
    /// nil: the node did not answer.
    case fetched(ExchangeID, FetchItem, Fetched?)
}

/// Why there is no receipt.
package enum NotAppended: Equatable, Sendable {
    /// Nothing was appended.
    case none
    /// It may have been.
    case unknown
    /// Nothing was appended: the cluster's disks are short of room.
    case full
    /// Nothing was appended: more is under way than the cluster takes.
    case overloaded
}
