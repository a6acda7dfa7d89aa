import Bytes
import CommandLine
import Diagnosis
import Records

/// Whether a cluster keeps taking events without one node. A value without a clock or connection.
///
/// Invariant: the verdict is `yes` only if a majority of all voters, without that node, is known
/// to be level, to have disk space, to be reached by the gateway and to be linked. Nothing unknown
/// counts. While the leader stays, a link to it is enough for followers that do not report theirs.
struct StopAssessment {
    enum Verdict: String {
        case yes, no, unknown
        case noSuchNode = "no-such-node"

        var code: ExitCode {
            switch self {
            case .yes: .done
            case .no: .refused
            case .noSuchNode: .usage
            case .unknown: .notReady
            }
        }
    }

    struct Reason: Equatable {
        /// An identifier for programs; stays the same between releases.
        let name: String
        var node: UInt64?
        let text: String
        /// The fact could not be checked, as opposed to being bad.
        var isUnknown = false
    }

    /// Earlier views of the same gateway, which show that the present one is not stale.
    struct History {
        let first: ClusterView
        let previous: ClusterView
    }

    let target: UInt64
    private(set) var verdict = Verdict.unknown
    private(set) var reasons: [Reason] = []
    /// The voters that passed every check.
    private(set) var remaining: [UInt64] = []
    /// The consequences of the stop, and other remarks for the operator.
    private(set) var notes: [String] = []
    /// The reasons why clients could not post after the stop. They do not change the verdict.
    private(set) var warnings: [String] = []

    /// Creates the assessment for a cluster that could not be asked.
    init(_ target: UInt64, failure: String) {
        self.target = target
        reasons = [Reason(name: "gateway-silent", text: "No gateway answers: \(failure).")]
    }

    /// Without `history` a `yes` is provisional.
    init(_ target: UInt64, in view: ClusterView, history: History?) {
        self.target = target
        if let (verdict, reason) = Self.obstacle(to: target, in: view, history) {
            (self.verdict, reasons) = (verdict, [reason])
        } else {
            assessVoters(view, history)
        }
    }

    /// A reason that rules a stop out, whatever the state of the other voters is.
    private static func obstacle(
        to target: UInt64, in view: ClusterView, _ history: History?
    ) -> (Verdict, Reason)? {
        if let advice = LinkText.restartAdvice(view) {
            return (.no, Reason(name: "release-too-old", text: LinkText.sentence(advice)))
        }
        guard view.serves, view.node(view.leader) != nil, view.voters.count <= Limits.members else {
            let text = LinkText.sentence(LinkText.noService(view))
            return (.unknown, Reason(name: "not-serving", text: text))
        }
        let members = { (view: ClusterView) in view.nodes.map { "\($0.id) \($0.isVoter == true)" } }
        if view.isChangingMembers == true || members(history?.first ?? view) != members(view) {
            return (
                .no, Reason(name: "members-changing", text: "A change of members is under way.")
            )
        }
        guard let node = view.node(target) else {
            let text = "The cluster has \(LinkText.nodes(view.nodes.map(\.id)))."
            return (.noSuchNode, Reason(name: "no-such-node", text: text))
        }
        if let first = history?.first,
            first.node(first.leader)?.term != view.node(view.leader)?.term
        {
            let text = "There was an election during the check."
            return (.unknown, Reason(name: "leader-changed", text: text))
        }
        guard node.isVoter == false || view.voters.count > 2 else {
            let text =
                view.voters.count == 1
                ? "It is the only voter: no events are accepted while it is down."
                : "Both of the 2 voters are needed: no events are accepted while one is down."
            return (.no, Reason(name: "too-few-voters", text: text))
        }
        return nil
    }

    // MARK: Voters

    private mutating func assessVoters(_ view: ClusterView, _ history: History?) {
        let others = view.voters.filter { $0.id != target }
        let problems = others.compactMap { Self.problem(of: $0, in: view, history) }
        let fit = others.filter { node in !problems.contains { $0.node == node.id } }
        let leaderStays = view.leader != target
        if let copy = onlyCopy(in: view, besides: fit) {
            (verdict, reasons) = (.no, [copy] + problems)
        } else if let group = majority(of: fit, in: view, unknownLinksWork: leaderStays) {
            (verdict, remaining) = (.yes, group.map(\.id))
            notes = consequences(view, group) + problems.map(\.text)
            notes += view.uncheckedClients.map { [LinkText.sentence($0)] } ?? []
            warnings = view.clientProblems(without: target, now: .now)
        } else {
            let possible = others.filter { node in
                !problems.contains { $0.node == node.id && !$0.isUnknown }
            }
            let isOpen = majority(of: possible, in: view, unknownLinksWork: true) != nil
            verdict = isOpen ? .unknown : .no
            reasons = problems + linkProblems(among: fit, in: view)
            notes = [
                "\(view.majority) of \(Counted.text(view.voters.count, "voter")) must be running, "
                    + "caught up and connected to each other."
            ]
        }
    }

    /// Why the voter cannot be counted on; nil if it can.
    private static func problem(
        of node: NodeView, in view: ClusterView, _ history: History?
    ) -> Reason? {
        func reason(_ name: String, _ text: String, isUnknown: Bool = false) -> Reason {
            Reason(
                name: name, node: node.id, text: "Node \(node.id) \(text).", isUnknown: isUnknown)
        }
        if node.hasDiskRoom == false, node.isReachable, !node.isCutOff, !node.diskWentBack {
            return reason("disk-full", "has too little disk space")
        }
        if let unfitness = view.unfitness(of: node) {
            return reason(unfitness.name, unfitness.text)
        }
        if node.compactedThrough < view.compactedThrough {
            return reason("compaction-missing", "lacks the files of the last compaction")
        }
        if node.answersLeader == nil {
            let text =
                "may not answer the leader: this gateway tells that only to a token that may "
            return reason("leader-link-unknown", text + "list members", isUnknown: true)
        }
        if node.hasDiskRoom == nil {
            return reason("disk-unknown", "has not measured its disk yet", isUnknown: true)
        }
        guard let history else { return nil }
        if let now = node.uptimeMilliseconds {
            let before = [history.first, history.previous].map { $0.node(node.id) }
            guard before.allSatisfy({ $0?.uptimeMilliseconds ?? .max < now }) else {
                return reason("node-unsteady", "has just started, or has stopped reporting")
            }
        }
        let end = history.first.node(history.first.leader)?.lastIndex ?? .max
        let isLevel = min(node.applied, view.durableIndex(of: node)) >= end
        guard isLevel, node.term == view.node(view.leader)?.term else {
            return reason("node-lags", "has not caught up with the log during the check")
        }
        return nil
    }

    // MARK: Links

    /// The voters that are linked to each other, if they are a majority. A leader that stays is
    /// one of them.
    private func majority(
        of candidates: [NodeView], in view: ClusterView, unknownLinksWork: Bool
    ) -> [NodeView]? {
        let needed = view.majority
        func extend(
            _ group: [NodeView], with rest: ArraySlice<NodeView>
        ) -> [NodeView]? {
            guard group.count + rest.count >= needed else { return nil }
            guard let next = rest.first else { return group }
            let fits = group.allSatisfy { view.isLinked($0, next) ?? unknownLinksWork }
            if fits, let found = extend(group + [next], with: rest.dropFirst()) { return found }
            return extend(group, with: rest.dropFirst())
        }
        let leader = candidates.filter { $0.id == view.leader }
        guard view.leader == target || !leader.isEmpty else { return nil }
        return extend(leader, with: candidates.filter { $0.id != view.leader }[...])?
            .sorted { $0.id < $1.id }
    }

    private func linkProblems(among fit: [NodeView], in view: ClusterView) -> [Reason] {
        var found = LinkText.cuts(among: fit, in: view).map {
            Reason(name: "link-down", text: LinkText.sentence($0))
        }
        if view.leader == target, let unknown = LinkText.unknownLinks(view) {
            let text =
                "It leads, and it is unknown \(unknown). Let another node lead with `daybook "
                + "transfer`, or ask again."
            found.append(Reason(name: "link-unknown", text: text, isUnknown: true))
        }
        return found
    }

    // MARK: Files

    /// Entries that are damaged on all voters that would remain, and may be whole on the target.
    private func onlyCopy(in view: ClusterView, besides fit: [NodeView]) -> Reason? {
        guard let node = view.node(target), node.isReachable || node.answersLeader != false,
            let first = fit.first
        else { return nil }
        let common = fit.reduce(first.damage) { $0.intersection($1.damage) }
        guard !node.damage.covers(common) else { return nil }
        return Reason(
            name: "only-copy", node: target,
            text: "It may have the only good copy of entries that are damaged on "
                + "\(LinkText.nodes(fit.map(\.id))). Wait until they are repaired.")
    }

    // MARK: Notes

    private func consequences(_ view: ClusterView, _ group: [NodeView]) -> [String] {
        guard let node = view.node(target) else { return [] }
        var notes = node.restartObstacles.warnings(about: "It")
        if view.leader == target {
            notes.append(
                "It leads. On SIGTERM it transfers leadership first, and posts wait a moment. If "
                    + "it is killed, they wait for an election.")
        } else if !node.isReachable, node.answersLeader == false {
            notes.append("It is down or cut off already.")
        }
        if node.isVoter == false { notes.append("It is a learner and has no vote.") }
        let isUnchecked = view.pairs(linked: nil).contains { pair in
            [pair.0.id, pair.1.id].allSatisfy(remaining.contains)
        }
        if isUnchecked {
            notes.append("Some followers are only known to reach the leader, not each other.")
        }
        if group.count == view.majority {
            notes.append("While it is down, the loss of another voter stops the cluster.")
        }
        return notes
    }
}
