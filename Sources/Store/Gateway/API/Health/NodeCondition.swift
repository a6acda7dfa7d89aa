package import PeerWire
package import Records

/// How a node is, for its own `/health` and `/metrics`.
package struct NodeCondition: Sendable {
    /// A loop reports once a second, and an election takes about as long.
    private static let silenceMilliseconds: UInt64 = 5_000

    /// The last one stays while the node reopens or repairs its files, so that no counter goes.
    private var status: NodeStatus?
    private var notedAt = Instant.zero
    /// Why the node's loop does not run.
    package var absence: String? = "the node starts"

    package init() {}

    package mutating func note(_ status: NodeStatus, now: Instant) {
        (self.status, notedAt, absence) = (status, now, nil)
    }

    /// Why the node cannot help to record events now; empty when it can.
    package func troubles(now: Instant) -> [String] {
        if let absence { return [absence] }
        guard let status, now.nanoseconds(since: notedAt) / 1_000_000 <= Self.silenceMilliseconds
        else { return ["the node's loop stands still"] }
        var troubles: [String] = []
        if status.heardMilliseconds > Self.silenceMilliseconds {
            troubles.append("no leader is heard")
        }
        if status.storage.disk.isLow { troubles.append("the disk is full") }
        if status.storage.takeover != nil { troubles.append("the node fetches segments") }
        return troubles
    }

    /// The whole exposition.
    package func metrics(
        version: String, residentBytes: Int, processorNanoseconds: UInt64, now: Instant
    ) -> [UInt8] {
        var text = Exposition()
        text.one(
            "daybook_node_healthy", "gauge",
            "1 while /health answers 200. Only the node itself reports it.",
            troubles(now: now).isEmpty ? 1 : 0)
        text.one(
            "daybook_node_leads", "gauge",
            "1 while it leads and serves. Only the node itself reports it.",
            absence == nil && status?.serves == true ? 1 : 0)
        NodeMetrics.append(status.map { [$0] } ?? [], to: &text)
        if let status { TopologyEncoder.appendLinks(of: status, to: &text) }
        text.process(version, residentBytes: residentBytes, nanoseconds: processorNanoseconds)
        return Array(text.text.utf8)
    }
}
