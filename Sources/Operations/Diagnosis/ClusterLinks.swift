// Nodes that run, and are cut off from the leader, from each other or from the gateway.

extension ClusterExamination {
    /// Whether the cluster survives another loss, as a sentence after a space; empty if unknown.
    var toleranceSentence: String {
        guard view.survivesNodeLoss != nil, let phrase = LinkText.tolerance(view) else { return "" }
        return " " + LinkText.sentence(phrase)
    }

    /// The finding for a node that the gateway misses while other nodes hear it; nil if none does.
    func unreached(_ node: NodeView) -> Finding? {
        let listeners = view.listeners(of: node.id)
        let isLeader = node.id == view.unreachedLeader
        guard isLeader || !listeners.isEmpty || node.answersLeader == true
        else { return nil }
        let advice =
            "If this lasts more than a few seconds, the node runs and needs no restart. Check the "
            + "network, firewall and certificates between the gateway and the node."
            + LinkText.lastAttempt(node)
        return Finding(
            isLeader ? .leaderUnreached : .nodeSilent, node: id(node),
            problem: "\(title(node)) \(isLeader ? "leads" : "was just heard by other nodes"), but "
                + "this gateway does not reach it.",
            meaning: (isLeader
                ? "Clients cannot post through this gateway; gateways that reach the leader still "
                    + "accept events. "
                : "If it becomes the leader, clients cannot post through this gateway. ") + advice,
            host: "the host of the gateway", step: installation.journal(.gateway))
    }

    /// The finding for a node at whose address a program answers, so that a restart would not help.
    func refused(_ node: NodeView, meaning: String) -> Finding {
        let reason = node.linkError ?? ""
        // The gateway reports the link's error as text only, so its words are matched here.
        // A peer for which this certificate is not valid yet reports only a "bad certificate".
        let mayBeClock = ["not yet valid", "expired", "bad certificate"].contains {
            reason.contains($0)
        }
        let advice =
            mayBeClock
            ? "Compare the clocks of its host and the gateway's, then the dates of their certificates."
            : "Check that the address is right, and that its host has this node's files and certificates."
        return Finding(
            .nodeSilent, node: id(node),
            problem: "The gateway cannot link to \(name(node)): \(reason).",
            meaning: meaning + " " + advice, host: host(node),
            step: mayBeClock ? .init(command: "timedatectl") : installation.journal(.node))
    }

    func cutOff(_ node: NodeView) -> Finding {
        let missed = node.doesNotHear
        let missing = view.nodes.filter { $0.doesNotHear.contains(node.id) }.map(\.id)
        var details = missed.isEmpty ? "" : " It does not hear \(view.names(missed))."
        if !missing.isEmpty { details += " It is not heard by \(view.names(missing))." }
        return Finding(
            .nodeCutOff, node: id(node),
            problem: "\(title(node)) answers the gateway, but not the leader." + details,
            meaning: "The leader gets no confirmation that it stores new events."
                + toleranceSentence + " Check the network between the nodes.",
            host: host(node), step: installation.journal(.node))
    }

    func stalled(_ node: NodeView) -> Finding {
        Finding(
            .nodeStalled, node: id(node),
            problem: "\(title(node)) \(LinkText.stall(node, in: view)).",
            meaning: "New events are not on its disk." + toleranceSentence
                + (node.lacksRoom
                    ? " It waits for disk space."
                    : " Check its disk, and whether its network passes large packets."),
            host: host(node),
            step: node.lacksRoom ? .init(command: Self.freeSpace) : installation.journal(.node))
    }

    /// Cuts that no finding about one node explains.
    mutating func lookAtLinks() {
        for (first, second) in view.pairs(linked: false) {
            guard first.answersLeader != false, second.answersLeader != false,
                !first.refusedDisks.contains(second.id), !second.refusedDisks.contains(first.id)
            else { continue }
            let phrases = LinkText.cuts(among: [first, second], in: view)
            let phrase =
                phrases.count == 1
                ? phrases[0] : "\(view.names([first.id, second.id])) do not hear each other"
            let effect =
                first.isVoter == false || second.isVoter == false
                ? "A learner gets no events while it cannot reach the leader."
                : "These two cannot vote for each other in an election."
            findings.append(
                Finding(
                    .linkDown, node: "\(first.id)", subject: "\(second.id)",
                    problem: view.hostName(of: first.id) == nil
                        ? LinkText.sentence(phrase) : phrase + ".",
                    meaning: effect + toleranceSentence + " Check the network between them.",
                    host: host(first), step: installation.journal(.node)))
        }
    }
}
