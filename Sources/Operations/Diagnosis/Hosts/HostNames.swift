// The hosts of `--cluster-hosts` are called by their names, because a node's number changes with its volume.

extension ClusterView {
    /// The name of a listed host, without its domain unless another has the same first label. nil for other
    /// nodes, and for readers who may not see addresses.
    package func hostName(of id: UInt64) -> String? {
        guard installation.hasHostList, nodes.count > 1, let address = node(id)?.address,
            let colon = address.lastIndex(of: ":")
        else { return nil }
        let label = address[..<colon].prefix { $0 != "." }
        let isShort =
            label.first?.isLetter == true && nodes.count { $0.address.hasPrefix(label + ".") } == 1
        return String(isShort ? label : address[..<colon])
    }

    /// `db2 and db3`, or `nodes 2 and 3` where the hosts have no names.
    package func names(_ ids: [UInt64], joinedBy word: String = "and") -> String {
        let names = ids.compactMap(hostName)
        guard names.count == ids.count, let last = names.last else {
            return LinkText.nodes(ids, joinedBy: word)
        }
        return names.count == 1
            ? last : "\(names.dropLast().joined(separator: ", ")) \(word) \(last)"
    }

    /// `db2` or `Node 2`, for the beginning of a sentence.
    package func title(of id: UInt64) -> String { hostName(of: id) ?? "Node \(id)" }

    /// A phrase that says why these nodes are missing. The verbs are for those whose host says nothing.
    func absence(of missing: [NodeView], one: String, several: String) -> String {
        let groups: [(volume: String?, one: String, several: String)] = [
            (NodeView.emptyVolume, "has an empty volume", "have empty volumes"),
            (NodeView.foreignVolume, "has another cluster's store", "have another cluster's store"),
            (nil, one, several),
        ]
        return groups.compactMap { group -> String? in
            let ids = missing.filter { $0.volume == group.volume }.map(\.id)
            return ids.isEmpty ? nil : "\(names(ids)) \(ids.count == 1 ? group.one : group.several)"
        }.joined(separator: ", and ")
    }
}

extension ClusterExamination {
    /// Whether a finding says why the node's host takes no part, so that a restart is no remedy.
    private func hasReason(_ node: NodeView) -> Bool {
        (view.setupFindings + view.findingsOfHosts).contains {
            $0.kind == .hostNotJoined && $0.subject == host(node)
        }
    }

    func isKeptOut(_ node: NodeView) -> Bool { node.volume != nil || hasReason(node) }

    /// Leaves one finding for each listed host that runs, but takes no part.
    mutating func lookAtHostsKeptOut() {
        for node in nodes where !node.isReachable {
            let isExplained = hasReason(node)
            guard isExplained || node.volume != nil && !node.awaitsJoin else { continue }
            let (number, effects) = (
                id(node), [FindingKind.nodeSilent, .learnerWaiting, .hostUnusable]
            )
            findings.removeAll { $0.node == number && $0.kind.map(effects.contains) == true }
            guard !isExplained else { continue }
            let reason = view.absence(of: [node], one: "", several: "")
            findings.append(
                SetupFindings.notJoined(
                    host(node), reason: "\(reason). `daybook health` there says what it waits for.")
            )
        }
    }
}
