import Bytes
import JSON

/// The record of `--without-erasures`: the administrator has undone the erasures that some clusters
/// had made by a certain time. A restore writes it with its own action, and `daybook recover` as a
/// part of its `RecoveryRecord`.
package struct ErasureDecline: Equatable, Sendable {
    package static let action: String = "cluster/decline_erasures"

    /// Public names, in ascending order.
    private let clusters: [String]
    private let end: Timestamp

    package init(clusters: [Identifier], end: Timestamp) {
        self.clusters = Set(clusters.map { "\($0.publicName)" }).sorted()
        self.end = end
    }

    /// nil unless the details of an administrative event decline erasures.
    package init?(details: [UInt8]) {
        guard let json = try? JSONAnswer(parsing: details), case let root = json.document.root,
            json.isTrue("without_erasures", root),
            let end = RFC3339.timestamp(json.text("recorded_until", root))
        else { return nil }
        (clusters, self.end) = (json.texts("clusters", root), end)
    }

    package var details: [UInt8] {
        JSONObject(["without_erasures": true, "clusters": clusters, "recorded_until": end])
            .jsonBytes
    }

    package func covers(erasureIn cluster: Identifier, at time: Timestamp) -> Bool {
        time <= end && clusters.contains("\(cluster.publicName)")
    }
}
