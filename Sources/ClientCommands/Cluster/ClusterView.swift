import JSON

/// One response of `GET /v1/cluster`, reduced to what tells who reaches whom and who is level.
///
/// nil always means unknown, as with a gateway or node of an older release.
struct ClusterView {
    struct Node {
        let id: UInt64
        /// nil while no node names the members.
        let isVoter: Bool?
        /// The gateway hears it.
        let isReachable: Bool
        var answersLeader: Bool?
        let hears: [UInt64]
        let doesNotHear: [UInt64]
        let term: UInt64
        let applied: UInt64
        let lastIndex: UInt64
        let lag: UInt64
        var isStalled: Bool?
        var noProgressMilliseconds: UInt64
        let uptimeMilliseconds: UInt64?
        let hasDiskRoom: Bool?
        /// For events or for background work.
        let lacksRoom: Bool
        let diskWentBack: Bool
        let isTransferring: Bool
        /// The newest compaction that its files show.
        let compactedThrough: UInt64
        let damage: EntryRanges

        /// The gateway reaches it, and the leader gets no responses from it.
        var isCutOff: Bool { isReachable && answersLeader == false && !diskWentBack }
    }

    private(set) var nodes: [Node]
    /// The leader that the gateway reaches.
    let leader: UInt64?
    let unreachedLeader: UInt64?
    let serves: Bool
    let disksAreFull: Bool
    let isChangingMembers: Bool
    /// The newest compaction that the log calls done.
    let compactedThrough: UInt64
    /// False for a gateway of an older release.
    let reportsLinks: Bool
    let survivesNodeLoss: Bool?
    let criticalNodes: [UInt64]

    init(_ answer: JSONAnswer) {
        let root = answer.document.root
        nodes = answer.elements("nodes", root).map { Node(answer, $0) }
        leader = answer.number("leader", root)
        unreachedLeader = answer.number("unreached_leader", root)
        serves = answer.isTrue("serves", root)
        disksAreFull = StatusCommand.disksAreFull(answer)
        isChangingMembers = answer.isTrue("members_changing", root)
        compactedThrough =
            answer.member("compaction", root).flatMap { answer.number("done_through", $0) } ?? 0
        reportsLinks = answer.member("critical_nodes", root) != nil
        survivesNodeLoss = answer.flag("survives_node_loss", root)
        criticalNodes = answer.numbers("critical_nodes", root)
    }

    /// Asks the gateway. An older one tells who answers the leader only in its list of members.
    static func fetch(_ client: HTTPClient) throws(CommandFailure) -> (JSONAnswer, ClusterView) {
        let answer = try JSONAnswer(try client.answer(to: HTTPRequest(target: "/v1/cluster")))
        var view = ClusterView(answer)
        guard !view.reportsLinks, view.serves,
            let list = try? JSONAnswer(
                client.answer(to: HTTPRequest(target: "/v1/cluster/members")))
        else { return (answer, view) }
        for row in list.elements("members", list.document.root) {
            for index in view.nodes.indices where view.nodes[index].id == list.number("id", row) {
                view.nodes[index].answersLeader = list.flag("reachable", row)
            }
        }
        return (answer, view)
    }

    func node(_ id: UInt64?) -> Node? { nodes.first { $0.id == id } }

    /// All nodes count while nobody says who has a vote.
    var voters: [Node] {
        let known = nodes.filter { $0.isVoter == true }
        return known.isEmpty ? nodes : known
    }

    var majority: Int { voters.count / 2 + 1 }

    /// The entries of which no reachable node has a good copy.
    var lostEntries: EntryRanges {
        let damage = nodes.filter(\.isReachable).map(\.damage)
        return damage.reduce(damage.first ?? EntryRanges("")) { $0.intersection($1) }
    }

    /// The last entry that the leader knows to be on the node's disk. The node's own `lastIndex`
    /// and `applied` go on in memory while its disk hangs.
    func durableIndex(of member: Node) -> UInt64 {
        let end = node(leader)?.lastIndex ?? 0
        return end - min(member.lag, end)
    }

    /// Nodes that the gateway reaches and that hear this one.
    func listeners(of id: UInt64) -> [UInt64] {
        nodes.filter { $0.isReachable && $0.hears.contains(id) }.map(\.id)
    }

    /// Whether the link works in both directions.
    func isLinked(_ first: Node, _ second: Node) -> Bool? {
        if first.doesNotHear.contains(second.id) || second.doesNotHear.contains(first.id) {
            return false
        }
        if first.id == leader { return second.answersLeader }
        if second.id == leader { return first.answersLeader }
        return first.hears.contains(second.id) && second.hears.contains(first.id) ? true : nil
    }

    /// Pairs of nodes that the gateway reaches, whose link is in this state.
    func pairs(linked state: Bool?) -> [(Node, Node)] {
        let reachable = nodes.filter(\.isReachable)
        return reachable.flatMap { first in
            reachable.filter { first.id < $0.id && isLinked(first, $0) == state }.map {
                (first, $0)
            }
        }
    }

    /// False while something may pass by itself: a cut, a node that has just stopped and still
    /// counts as heard, or one that has just started.
    var isSettled: Bool {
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
    func motionless(since earlier: ClusterView) -> [UInt64] {
        nodes.filter { node in
            guard node.isReachable, node.lag > 0, !node.isTransferring,
                node.answersLeader != false, node.isStalled != true, !node.diskWentBack,
                let before = earlier.node(node.id)
            else { return false }
            return before.lag > 0 && earlier.durableIndex(of: before) == durableIndex(of: node)
        }.map(\.id)
    }

    /// Records a stall that the caller saw itself, where the leader does not report stalls.
    mutating func markStalled(_ ids: [UInt64], milliseconds: UInt64) {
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

    fileprivate func numbers(_ name: StaticString, _ object: Int) -> [UInt64] {
        elements(name, object).compactMap { UInt64(raw($0)) }
    }
}
