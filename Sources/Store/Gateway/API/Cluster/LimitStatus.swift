import ClusterClient
import Diagnosis
import Ledger
import PeerWire
import Records

/// How much of each counted limit is used: the member `limits` of `GET /v1/cluster`.
enum LimitStatus {
    /// `used` is nil if the gateway does not know it.
    private typealias Usage = (limit: CountedLimit, used: Int?)

    static func views(_ directory: Directory, _ nodes: [ClusterClient.Node], at time: Timestamp)
        -> [LimitView]
    {
        usages(directory, nodes, at: time).map { usage in
            var view = LimitView()
            view.name = usage.limit.noun.split(separator: " ").joined(separator: "_")
            view.used = usage.used.map { UInt64($0) }
            (view.limit, view.remedy) = (UInt64(usage.limit.limit), usage.limit.remedy)
            return view
        }
    }

    private static func usages(
        _ directory: Directory, _ nodes: [ClusterClient.Node], at time: Timestamp
    ) -> [Usage] {
        let leader: NodeStatus? = ClusterTopology(nodes).leader
        let usages: [Usage] = [
            (.activeTokens, directory.activeTokenCount),
            (.revokedTokens, directory.revokedTokenCount),
            (.users, directory.users.count), (.sessions, directory.sessionCount(at: time)),
            (.applications, directory.applications.count), (.roles, directory.roles.count),
            (.subscriptions, directory.subscriptions.count), (.sinks, directory.sinkIDs.count),
            (.monitors, directory.monitors.monitors.count),
            (.openIncidents, directory.monitors.incidents.openCount),
            (.holds, leader.map { Int($0.storage.compaction.holds) }),
            (.caseHolds, leader.map { Int($0.storage.compaction.caseHolds) }),
            (.watchedRuns, leader?.watches?.runs),
        ]
        guard let usage = leader?.watches else { return usages }
        let watches: Usage = (.watches(limit: usage.watchLimit), usage.watches)
        return usages + [watches]
    }
}
