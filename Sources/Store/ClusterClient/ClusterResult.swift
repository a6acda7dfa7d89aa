package import PeerWire
package import Records

/// Identifies a request to the cluster, so that the result can be routed to the requester.
package struct ExchangeID: Hashable, Sendable {
    package enum Owner: Hashable, Sendable {
        /// An HTTP request. `slot` identifies its client connection.
        case request(slot: UInt32)
        case tail, sink, monitors, notice, witness, refusals, subscriptions
    }

    /// Distinguishes requests that have the same `owner`.
    package let value: UInt64
    package let owner: Owner

    package init(_ value: UInt64, of owner: Owner = .request(slot: 0)) {
        self.value = value
        self.owner = owner
    }
}

/// The result of a request to the cluster.
package enum ClusterResult: Sendable {
    case receipt(ExchangeID, item: Int, Receipt)
    case notAppended(ExchangeID, item: Int, NotAppended)
    case rows(ExchangeID, RowsHead, rows: [UInt8])
    case slice(ExchangeID, Slice)
    case noRows(ExchangeID)
    /// The read crashed the given node, so it is not retried on another node.
    case readCrashed(ExchangeID, NodeID)
    /// The chosen node runs an older release, whose protocol cannot express the query.
    case unspoken(ExchangeID)
    case command(ExchangeID, CommandReply.Outcome)
    /// The outcome of a cluster command. `wasSo` is true if no earlier attempt to send this command
    /// can have taken effect.
    case cluster(ExchangeID, ClusterReply.Outcome, wasSo: Bool)
    /// The response to a fetch; nil if the node did not respond.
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

/// The reason why an event got no receipt.
package enum NotAppended: Equatable, Sendable {
    /// Nothing was appended.
    case none
    /// The event may or may not have been appended.
    case unknown
    /// Nothing was appended: the cluster is low on disk space.
    case full
    /// Nothing was appended: too many events are in flight.
    case overloaded
}
