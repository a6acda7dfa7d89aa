import PeerWire
import Records

// Goes with the nodes that speak a `PeerVersion` below 6.

extension RowsHead {
    /// Ends a read that such a node would never end. For a unique_id since a time of recording, newest
    /// first, it names the first sequence that can match as the next one, again and again.
    mutating func endIfStalled(_ query: Query, on node: ClusterClient.Node) {
        let version = node.versions.flatMap { PeerVersion(common: $0) } ?? .newest
        guard version < .v6, outcome == .found, case .slice(let slice) = query.subject,
            slice.isFalling, slice.filter.uniqueID != nil, slice.filter.recordedSince != nil,
            next >= min(slice.until ?? end, end)
        else { return }
        next = slice.from
    }
}
