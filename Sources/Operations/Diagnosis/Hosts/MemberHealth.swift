extension ClusterView {
    /// Why a majority cannot count on the node, as an identifier and a phrase that follows "node 2".
    package func unfitness(of node: NodeView) -> (name: String, text: String)? {
        if node.diskWentBack { return ("disk-went-back", "has a disk that went back") }
        if !node.isReachable { return ("node-silent", "does not answer the gateway") }
        if node.answersLeader == false { return ("node-cut-off", "does not answer the leader") }
        if node.isTransferring { return ("node-lags", "still copies the archive of another") }
        if node.isStalled == true { return ("node-stalled", LinkText.stall(node, in: self)) }
        guard lag(of: node) > ClusterExamination.lagEntries else { return nil }
        let known = confirmedLag(of: node).map { "lacks \($0) entries" }
        return ("node-lags", known ?? LinkText.unconfirmedPosition)
    }

    /// The reason why `/health/member` fails for this node; nil if it votes and has caught up.
    package func memberProblem(of id: UInt64) -> String? {
        guard serves, let leader = node(leader) else { return LinkText.noService(self) }
        guard let own = node(id), own.isVoter != nil else { return "node \(id) is not a member" }
        if let unfitness = unfitness(of: own) { return "node \(id) \(unfitness.text)" }
        // The leader's report may be from before this node's restart.
        let follows = own.term == leader.term && own.hears.contains(leader.id)
        guard own.id == leader.id || follows && own.answersLeader == true else {
            return "node \(id) does not follow the leader"
        }
        guard commit - min(commit, own.applied) <= ClusterExamination.lagEntries else {
            return "node \(id) still applies its log"
        }
        if isFounding { return Self.foundingPhrase }
        return own.isVoter == true ? nil : "node \(id) has no vote yet"
    }

    package static let foundingPhrase: String =
        "a new cluster accepts no events until three hosts vote"
}
