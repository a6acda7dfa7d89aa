import Bytes

// Disks that have lost acknowledged entries. Nodes refuse them, which looks like a cut link.

extension ClusterExamination {
    /// Whether the node has committed entries that the leader or a majority lacks.
    func hasDiverged(_ node: NodeView) -> Bool {
        node.contradictsLeader || node.refusedDisks.contains { $0 == view.leader }
            || node.refusedDisks.count(where: { view.node($0)?.isVoter != false }) >= majority
    }

    /// The nodes that refuse this one's disk.
    func refusers(of id: UInt64) -> [NodeView] {
        view.nodes.filter { $0.refusedDisks.contains(id) && !$0.hears.contains(id) }
    }

    func diverged(_ node: NodeView) -> Finding {
        let cause =
            node.refusedDisks.isEmpty
            ? "the leader's log contradicts, as after a rollback of the other disks."
            : "\(LinkText.nodes(node.refusedDisks)) acknowledged and then lost: disks were rolled back."
        let rejoining =
            isServe
            ? installation.joinsByList
                ? "and start the host on an empty volume"
                : "and let the host join again with \(installation.replacementCommand(node.address))"
            : "remove the node from the cluster, and add it again with a new directory from "
                + "daybook init node --join"
        return Finding(
            .logDiverged, node: id(node),
            problem: "\(title(node)) has committed entries that \(cause)",
            meaning: "A rollback also undoes erasures. "
                + "This node's directory may be the only copy of some acknowledged events, so do not "
                + "wipe it. Stop the node, restart the other nodes and the gateways, and copy the "
                + "stopped node's directory to old-node on another member's host. \(Self.recoverySteps) "
                + "Once the command lists nothing that you need, delete the copy, \(rejoining).",
            host: "that other host",
            command: Self.recoveryCommand("old-node")
                + " --data \(ShellWord.quoted(installation.dataDirectory))")
    }
}
