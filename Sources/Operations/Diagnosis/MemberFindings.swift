import Bytes

/// Findings about a growth or a replacement that is not finished. A learner that nobody invited
/// may be an intended copy, and is no finding by itself.
struct MemberFindings {
    private let examination: ClusterExamination
    private var view: ClusterView { examination.view }
    private var learners: [NodeView] { view.nodes.filter { $0.isVoter == false } }
    private var voters: [NodeView] { view.nodes.filter { $0.isVoter == true } }

    init(_ examination: ClusterExamination) { self.examination = examination }

    var findings: [Finding] {
        var findings = view.nodes.filter(\.awaitsJoin).map(absent)
        guard view.serves else { return findings }
        if voters.count == 2 { findings.append(twoVoters) }
        let invited = learners.filter(\.isInvited)
        if voters.count % 2 == 1, invited.count == 1, invited[0].isReachable {
            findings.append(unpaired(invited[0]))
        }
        return findings
    }

    private var twoVoters: Finding {
        let learner =
            learners.first(where: \.isInvited) ?? learners.first(where: \.isReachable)
            ?? learners.first
        let growth = examination.installation.growth
        let remedy: (advice: String, host: String?, command: String) =
            if let learner, learner.isInvited {
                (
                    "\(view.title(of: learner.id)) gets its vote when it has joined and caught up.",
                    nil,
                    examination.daybook("member list")
                )
            } else if let learner {
                (
                    "\(view.title(of: learner.id)) has no vote yet.", nil,
                    examination.daybook("member promote \(learner.id)")
                )
            } else if view.isServe {
                ("Add a third host." + growth.caveat, inviter, growth.command)
            } else {
                ("Add a third node.", nil, "daybook member add --help")
            }
        return Finding(
            .voterMissing,
            problem: "The cluster has only two voters, \(view.names(voters.map(\.id))).",
            meaning: "If either fails, writes stop, so two are less available than one. "
                + remedy.advice, host: remedy.host, command: remedy.command)
    }

    private func absent(_ node: NodeView) -> Finding {
        let isListed = examination.installation.hasHostList
        return Finding(
            .learnerWaiting, node: "\(node.id)",
            problem: "\(examination.title(node)) was invited, but has not joined.",
            meaning: "The cluster still has \(Counted.text(voters.count, "voter"))."
                + LinkText.lastAttempt(node)
                + (isListed
                    ? " If it runs, its log says why. If it has left the list, "
                    : " An invitation lasts an hour. `daybook host invite` makes a new one, and ")
                + "`daybook member delete \(node.id)` withdraws it.",
            host: examination.host(node), command: isListed ? "" : "daybook host join")
    }

    private func unpaired(_ node: NodeView) -> Finding {
        Finding(
            .learnerWaiting, node: "\(node.id)",
            problem: "\(examination.title(node)) has joined, and gets its vote when one more host "
                + "joins.",
            meaning:
                "It receives all events, but cannot take over. \(voters.count + 1) voters would "
                + "survive no more failures than \(voters.count).",
            host: inviter, step: examination.installation.growth)
    }

    private var inviter: String? { voters.first(where: \.isReachable).map(examination.host) }
}
