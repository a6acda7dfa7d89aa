import Bytes

// A cluster and the one that was restored from it run at the same time. Neither stops by itself,
// because only the administrator knows whether the restore was meant.

extension ClusterExamination {
    mutating func lookAtRestores() {
        if let finding = oldClusterRuns { findings.insert(finding, at: 0) }
        guard let restored = nodes.first(where: \.wasRestored) else { return }
        findings.removeAll { $0.kind?.drawsClients == true }
        findings.insert(clusterReplaced(on: restored), at: 0)
    }

    private func clusterReplaced(on restored: NodeView) -> Finding {
        let running = nodes.filter(\.isReachable)
        let place = running.isEmpty ? "" : " on " + running.map(host).joined(separator: ", ")
        let step = reunion(of: running.map { $0.address.isEmpty ? "" : host($0) })
        return Finding(
            .clusterReplaced,
            problem:
                "This cluster was restored as a new one on \(host(restored)), but still runs\(place).",
            meaning: (takesEvents
                ? "It accepts events, and the new cluster does not get them. "
                : "It accepts no events at present, but may have some that the new cluster lacks. ")
                + step.text + " If the restore was a mistake, keep this cluster instead: see "
                + "\"An old cluster still runs\" in \(runbooks).",
            host: host(restored), command: step.command)
    }

    private var oldClusterRuns: Finding? {
        guard let witness = nodes.first(where: { !$0.oldHosts.isEmpty }) else { return nil }
        let all = nodes.flatMap(\.oldHosts)
        let addresses = Set(all.map(\.address)).sorted()
        let names = addresses.filter { !$0.isEmpty }.map { address in
            let ids = Set(all.filter { $0.address == address && $0.id != 0 }.map(\.id)).sorted()
            return address + (ids.isEmpty ? "" : " (its \(LinkText.nodes(ids)))")
        }
        let step = reunion(of: addresses)
        // "The server" would not say which of the two.
        let own = witness.address.lastIndex(of: ":").map { String(witness.address[..<$0]) }
        return Finding(
            .oldClusterRuns,
            problem:
                "The old cluster, from which this one was restored, has connected in the last 90 seconds"
                + (names.isEmpty ? "." : ", from \(names.joined(separator: ", "))."),
            meaning:
                "It may accept events that this cluster does not get, so jobs can look overdue in both. "
                + step.text + " If the restore was a mistake, keep the old cluster instead: see "
                + "\"An old cluster still runs\" in \(runbooks).",
            host: own ?? host(witness), command: step.command)
    }

    private var runbooks: String {
        installation.isContainer ? "the guide runbooks.md" : "\(Installation.guides)/runbooks.md"
    }

    /// The steps that leave the new cluster with all events, for one of its hosts. There is a command only
    /// for packaged hosts of `daybook serve` with known addresses.
    private func reunion(of oldHosts: [String]) -> (text: String, command: String) {
        let end = "Then wipe the old hosts, and delete the copies."
        // A loopback address would make the command stop the new cluster.
        let isUnusable = { (host: String) in
            ["", "::1", "[::1]", "localhost"].contains(host) || host.hasPrefix("127.")
        }
        guard isServe, installation.isPackaged, !installation.isContainer, !oldHosts.isEmpty,
            !oldHosts.contains(where: isUnusable)
        else {
            return (
                "Stop all nodes and gateways of the old cluster, and keep them from starting again. Copy the "
                    + "nodes' directories to a host of the new one, and give them to `daybook recover` "
                    + "there. \(end)", ""
            )
        }
        let hosts = oldHosts.map { ShellWord.quoted($0.filter { $0 != "[" && $0 != "]" }) }
        let each = "for host in \(hosts.joined(separator: " ")); do"
        let data = ShellWord.quoted(installation.dataDirectory)
        let steps = [
            "set -e", "umask 077",
            "\(each) ssh root@$host \(installation.systemctl("disable --now", .node).command); done",
            "\(each) mkdir -p old-cluster/$host",
            "ssh root@$host tar -c -C \(data)/node . | tar -x -C old-cluster/$host; done",
            "daybook recover old-cluster/* --data \(data) --token-file \(data)/admin-token",
        ]
        return (
            "The command stops and disables \(installation.nodeUnit) on the old hosts, copies their "
                + "logs, and brings their events to the new "
                + "cluster with `daybook recover`. Add any other old host that may have run. \(end)",
            "(\(steps.joined(separator: "; ")))"
        )
    }
}
