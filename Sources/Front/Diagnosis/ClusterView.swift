package import JSON

/// One response of `GET /v1/cluster`, reduced to what tells who reaches whom and who is level.
///
/// nil always means unknown, as with a gateway or node of an older release.
package struct ClusterView {
    package struct Node {
        package let id: UInt64
        /// nil while no node names the members.
        package let isVoter: Bool?
        /// The gateway hears it.
        package let isReachable: Bool
        package var answersLeader: Bool?
        package let hears: [UInt64]
        package let doesNotHear: [UInt64]
        package let term: UInt64
        package let applied: UInt64
        package let lastIndex: UInt64
        package let lag: UInt64
        package var isStalled: Bool?
        package var noProgressMilliseconds: UInt64
        package let uptimeMilliseconds: UInt64?
        package let hasDiskRoom: Bool?
        /// For events or for background work.
        package let lacksRoom: Bool
        package let diskWentBack: Bool
        /// Nodes that this one refuses, because they have lost entries that they acknowledged.
        let refusedDisks: [UInt64]
        let contradictsLeader: Bool
        package let isTransferring: Bool
        /// The newest compaction that its files show.
        package let compactedThrough: UInt64
        package let damage: EntryRanges

        /// The gateway reaches it, and the leader gets no responses from it.
        package var isCutOff: Bool { isReachable && answersLeader == false && !diskWentBack }
    }

    package private(set) var nodes: [Node]
    /// The leader that the gateway reaches.
    package let leader: UInt64?
    package let unreachedLeader: UInt64?
    package let serves: Bool
    package let disksAreFull: Bool
    package let isChangingMembers: Bool
    /// The newest compaction that the log calls done.
    package let compactedThrough: UInt64
    /// False for a gateway of an older release.
    package let reportsLinks: Bool
    package let survivesNodeLoss: Bool?
    package let criticalNodes: [UInt64]

    package init(_ answer: JSONAnswer) {
        let root = answer.document.root
        nodes = answer.elements("nodes", root).map { Node(answer, $0) }
        leader = answer.number("leader", root)
        unreachedLeader = answer.number("unreached_leader", root)
        serves = answer.isTrue("serves", root)
        // Older gateways do not say; there the leader's disk does.
        disksAreFull =
            answer.isTrue("disks_full", root)
            || answer.elements("nodes", root).contains {
                answer.isTrue("disk_low", $0)
                    && answer.text("id", $0) == answer.text("leader", root)
            }
        isChangingMembers = answer.isTrue("members_changing", root)
        compactedThrough =
            answer.member("compaction", root).flatMap { answer.number("done_through", $0) } ?? 0
        reportsLinks = answer.member("critical_nodes", root) != nil
        survivesNodeLoss = answer.flag("survives_node_loss", root)
        criticalNodes = answer.numbers("critical_nodes", root)
    }

    /// Takes the response of `GET /v1/cluster/members`. An older gateway tells only there who answers
    /// the leader.
    package mutating func take(members list: JSONAnswer) {
        for row in list.elements("members", list.document.root) {
            for index in nodes.indices where nodes[index].id == list.number("id", row) {
                nodes[index].answersLeader = list.flag("reachable", row)
            }
        }
    }

    package func node(_ id: UInt64?) -> Node? { nodes.first { $0.id == id } }

    /// All nodes count while nobody says who has a vote.
    package var voters: [Node] {
        let known = nodes.filter { $0.isVoter == true }
        return known.isEmpty ? nodes : known
    }

    package var majority: Int { voters.count / 2 + 1 }

    /// The entries of which no reachable node has a good copy.
    package var lostEntries: EntryRanges {
        let damage = nodes.filter(\.isReachable).map(\.damage)
        return damage.reduce(damage.first ?? EntryRanges("")) { $0.intersection($1) }
    }

    /// The last entry that the leader knows to be on the node's disk. The node's own `lastIndex`
    /// and `applied` go on in memory while its disk hangs.
    package func durableIndex(of member: Node) -> UInt64 {
        let end = node(leader)?.lastIndex ?? 0
        return end - min(member.lag, end)
    }

    /// Nodes that the gateway reaches and that hear this one.
    package func listeners(of id: UInt64) -> [UInt64] {
        nodes.filter { $0.isReachable && $0.hears.contains(id) }.map(\.id)
    }

    /// Whether the link works in both directions.
    package func isLinked(_ first: Node, _ second: Node) -> Bool? {
        if first.doesNotHear.contains(second.id) || second.doesNotHear.contains(first.id) {
            return false
        }
        if first.id == leader { return second.answersLeader }
        if second.id == leader { return first.answersLeader }
        return first.hears.contains(second.id) && second.hears.contains(first.id) ? true : nil
    }

    /// Pairs of nodes that the gateway reaches, whose link is in this state.
    package func pairs(linked state: Bool?) -> [(Node, Node)] {
        let reachable = nodes.filter(\.isReachable)
        return reachable.flatMap { first in
            reachable.filter { first.id < $0.id && isLinked(first, $0) == state }.map {
                (first, $0)
            }
        }
    }

    /// False while something may pass by itself: a cut, a node that has just stopped and still
    /// counts as heard, or one that has just started.
    package var isSettled: Bool {
        let isStarting = pairs(linked: nil).contains {
            $0.0.uptimeMilliseconds != nil && $0.1.uptimeMilliseconds != nil
        }
        let hasCut = pairs(linked: false).contains { !$0.0.diskWentBack && !$0.1.diskWentBack }
        let isStillHeard = nodes.contains {
            !$0.isReachable && ($0.answersLeader == true || !listeners(of: $0.id).isEmpty)
        }
        return !(isStarting || hasCut || isStillHeard)
    }

    /// Nodes that lagged in `earlier` too and have stored nothing since, for no known reason.
    package func motionless(since earlier: ClusterView) -> [UInt64] {
        nodes.filter { node in
            guard node.isReachable, node.lag > 0, !node.isTransferring,
                node.answersLeader != false, node.isStalled != true, !node.diskWentBack,
                let before = earlier.node(node.id)
            else { return false }
            return before.lag > 0 && earlier.durableIndex(of: before) == durableIndex(of: node)
        }.map(\.id)
    }

    /// Records a stall that the caller saw itself, where the leader does not report stalls.
    package mutating func markStalled(_ ids: [UInt64], milliseconds: UInt64) {
        for index in nodes.indices where ids.contains(nodes[index].id) {
            nodes[index].isStalled = true
            nodes[index].noProgressMilliseconds = milliseconds
        }
    }
}

extension ClusterView.Node {
    fileprivate init(_ answer: JSONAnswer, _ row: Int) {
        id = answer.number("id", row) ?? 0
        isVoter = answer.member("member", row).map { _ in answer.text("member", row) == "voter" }
        isReachable = answer.isTrue("reachable", row)
        answersLeader = answer.flag("answers_leader", row)
        hears = answer.numbers("hears", row)
        doesNotHear = answer.numbers("does_not_hear", row)
        term = answer.number("term", row) ?? 0
        applied = answer.number("applied", row) ?? 0
        lastIndex = answer.number("last_index", row) ?? 0
        lag = answer.number("lag_entries", row) ?? 0
        isStalled = answer.flag("stalled", row)
        lacksRoom = answer.isTrue("disk_low", row) || answer.member("needs_room", row) != nil
        noProgressMilliseconds = answer.number("no_progress_ms", row) ?? 0
        uptimeMilliseconds = answer.number("uptime_ms", row)
        let isMeasured = (answer.number("disk_total_bytes", row) ?? 0) > 0
        hasDiskRoom = isMeasured ? !answer.isTrue("disk_low", row) : nil
        diskWentBack = answer.isTrue("disk_went_back", row)
        refusedDisks = answer.numbers("refused_disks", row)
        contradictsLeader = answer.isTrue("contradicts_leader", row)
        isTransferring = answer.member("takeover", row) != nil
        compactedThrough =
            answer.member("compaction", row).flatMap { answer.number("swapped_through", $0) } ?? 0
        damage = EntryRanges(answer.text("damaged_entries", row))
    }
}

extension JSONAnswer {
    fileprivate func number(_ name: StaticString, _ object: Int) -> UInt64? {
        UInt64(text(name, object))
    }

    fileprivate func flag(_ name: StaticString, _ object: Int) -> Bool? {
        member(name, object).flatMap { document.boolean($0) }
    }

    package func numbers(_ name: StaticString, _ object: Int) -> [UInt64] {
        elements(name, object).compactMap { UInt64(raw($0)) }
    }
}
