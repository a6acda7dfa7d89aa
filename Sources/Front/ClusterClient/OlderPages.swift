import PeerWire
import Records

// Slices in the words of nodes that know pages alone (`PeerVersion` below 5). Goes with them.

extension Query {
    /// The same for `node`; nil when that does not know what is asked.
    func spoken(to node: ClusterClient.Node) -> Query? {
        let version = node.versions.flatMap { PeerVersion(common: $0) } ?? .newest
        guard case .slice(var slice) = subject else { return self }
        if version < .v8 { (slice.check, slice.grouping.hasPercentiles) = (nil, true) }
        guard version < slice.spoken else {
            return Query(id: id, consistency: consistency, subject: .slice(slice))
        }
        return slice.page.map { Query(id: id, consistency: consistency, subject: .page($0)) }
    }
}

extension SliceRequest {
    /// A replay's next rows; nil for what only nodes of this release answer.
    fileprivate var page: PageRequest? {
        guard form == .rows, !isFalling, named.isEmpty, matchLimit == .max, filter.spoken < .v5,
            filter.newestBefore == nil, fields == .all
        else { return nil }
        return PageRequest(
            from: from, until: until, filter: filter, byteLimit: byteLimit, waits: waits)
    }
}

extension Slice {
    /// The answer to a page, of which nothing but the rows is known.
    init(_ head: RowsHead, page rows: [UInt8]) {
        self.init(head: head)
        self.rows = rows
    }
}
