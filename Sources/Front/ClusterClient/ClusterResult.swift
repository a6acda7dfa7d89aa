package import PeerWire
package import Records

/// Names one exchange with the cluster, so that its result finds who waits for it.
package struct ExchangeID: Hashable, Sendable {
    package enum Owner: Hashable, Sendable {
        /// The connection in this slot.
        case request(slot: UInt32)
        case tail, sink, monitors, notice, witness, refusals
    }

    /// Tells the exchanges of one owner apart.
    package let value: UInt64
    package let owner: Owner

    package init(_ value: UInt64, of owner: Owner = .request(slot: 0)) {
        self.value = value
        self.owner = owner
    }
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

    package var exchange: ExchangeID {
        switch self {
        case .receipt(let id, _, _), .notAppended(let id, _, _), .rows(let id, _, _),
            .slice(let id, _),
            .noRows(let id), .readCrashed(let id, _), .unspoken(let id), .command(let id, _),
            .cluster(let id, _, _), .fetched(let id, _, _):
            id
        }
    }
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
