package import Records

/// Who keeps the log from the newest rules that this release knows: everybody has to know them first.
package enum UpgradeObstacles {
    /// A sentence for each of them. `members`: with what they speak, nil where nobody hears them.
    package static func describe(
        _ members: [(id: NodeID, versions: ClosedRange<UInt16>?)], olderGateways: UInt32
    ) -> [String] {
        let needed = LogRules.newest.spoken.rawValue
        var found: [String] = []
        for (id, versions) in members {
            guard let versions else {
                found.append("Node \(id) is not heard: start it, or remove it from the cluster.")
                continue
            }
            if versions.upperBound < needed {
                found.append("Node \(id) runs an older release: upgrade it.")
            }
        }
        if olderGateways > 0 {
            found.append(
                "\(olderGateways) gateway\(olderGateways == 1 ? " runs" : "s run") an older "
                    + "release: upgrade \(olderGateways == 1 ? "it" : "them").")
        }
        return found
    }
}
