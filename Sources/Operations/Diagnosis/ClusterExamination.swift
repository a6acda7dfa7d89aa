import Bytes
package import Records

/// Finds problems in the response of `GET /v1/cluster`. A value without a clock or connection:
/// `now` is a parameter.
package struct ClusterExamination {
    /// Entries that a follower may lack unsaid: under load it always lacks some.
    package static let lagEntries: UInt64 = 1_000
    /// Milliseconds that clocks may be apart unsaid.
    static let clockMilliseconds: UInt64 = 1_000
    /// Days at which a disk that fills up is told of.
    static let daysLeft: UInt64 = 14
    /// Mail and erasures are reported once they have been pending this long.
    static let patienceMicroseconds = 600 * 1_000_000

    /// Shorter histories say nothing of the days that a disk has left.
    static let historySeconds: UInt64 = 6 * 3_600
    /// Days that a certificate has left when warnings begin, unless the gateway says otherwise.
    static let certificateDays: Int64 = 30

    package static let rehearsalWarning: String =
        "This is a rehearsal of a restore. It sends no messages or events, watches no jobs, and is not "
        + "backed up. For a real server, restore again without --rehearsal."

    package let view: ClusterView
    /// ` --to … --token-file …` for the commands that help.
    let flags: String
    let now: Timestamp
    /// The gravest first.
    package internal(set) var findings: [Finding] = []

    package init(_ view: ClusterView, flags: String = "", now: Timestamp) {
        self.view = view
        self.flags = flags
        self.now = now
        look()
    }

    /// Risks that may be intended, as sentences.
    package var warnings: [String] {
        (view.isRehearsal ? [Self.rehearsalWarning] : []) + SigningFindings(self).warnings
            + CompactionObstacles(status: view).scheduleWarnings.map(LinkText.sentence)
            + LimitWarnings(view).warnings + setAsideWarnings + openProblemWarnings
            + restartWarnings + forbiddenTargetWarnings + AlertingFindings.warnings(view)
            + (view.isReplaced ? [] : ClientFindings(self)?.warnings ?? [])
    }

    /// The status with this diagnosis in it.
    package var response: ClusterView {
        var response = view
        (response.findings, response.warnings) = (findings, warnings)
        response.isRetentionPaused = CompactionObstacles(status: view).isRetentionPaused
        response.backups?.advice = BackupFindings(self)?.advice ?? []
        response.backups?.erasureNote = BackupFindings(self)?.erasureNote
        response.summary = ClusterSummary(self)
        for (index, node) in nodes.enumerated() {
            response.nodes[index].isPositionKnown = view.confirmedLag(of: node) != nil
            response.nodes[index].confirmedSequence = view.confirmedSequence(of: node)
            response.nodes[index].summary = NodeSummary(node, in: view)
        }
        return response
    }

    var nodes: [NodeView] { view.nodes }
    private var voters: [NodeView] { view.voters }
    private var isOneProcess: Bool { view.isOneProcess }
    package var installation: Installation { view.installation }
    var isServe: Bool { view.isServe || isOneProcess }

    /// A human-readable summary of the checks made.
    package var seen: String {
        let leader = (view.leader ?? view.unreachedLeader).map { "led by \(view.names([$0]))" }
        let servers: String =
            isOneProcess
            ? "one server"
            : "\(Counted.text(nodes.count, "node")), " + (leader ?? "with no leader known")
        return servers + "; checked disk space, clocks, known damage, alerts and forwarding"
            + (isOneProcess ? "" : LinkText.tolerance(view).map { "; " + $0 } ?? "")
            + (knowsGrowth ? "" : "; days until disks are full: not known yet")
    }

    private var knowsGrowth: Bool {
        nodes.contains { $0.storage.space?.growthSeconds ?? 0 >= Self.historySeconds }
    }

    private mutating func look() {
        if let exclusion = view.exclusion { return findings = [finding(exclusion)] }
        lookAtService()
        for node in nodes where !node.isReachable && !node.awaitsJoin { lookAtSilence(of: node) }
        for node in nodes where node.isReachable { lookAtLog(of: node) }
        lookAtLinks()
        findings += MemberFindings(self).findings + view.setupFindings
        findings += ClientFindings(self)?.findings ?? []
        lookAtSetAsideStores()
        lookAtDamage()
        findings += SigningFindings(self).findings
        for node in nodes where node.isReachable {
            lookAtRoom(of: node)
            lookAtGrowth(of: node)
        }
        lookAtClocks()
        lookAtCertificates()
        findings += AlertingFindings.findings(self)
        findings += BackupFindings(self)?.findings ?? []
        findings += lateCopies
        lookAtCompaction()
        findings += readersHoldingUpCompaction
        lookAtRetention()
        lookAtErasures()
        lookAtDeliveries()
        lookAtReleases()
        lookAtSettings()
        lookAtOtherHosts()
        lookAtHostsKeptOut()
        lookAtRestores()
        if view.isRehearsal {
            findings.removeAll { FindingKind(rawValue: $0.name)?.isUsualInRehearsal == true }
        }
        findings.sort { $0.severity == "critical" && $1.severity != "critical" }
    }

    // MARK: Words

    func id(_ node: NodeView) -> String { "\(node.id)" }

    /// `node 2 (10.0.0.2:7401)`, or `db2 (node 2)` for a listed host. Readers who may not know addresses get
    /// the number alone.
    func name(_ node: NodeView) -> String {
        if let host = view.hostName(of: node.id) { return "\(host) (node \(id(node)))" }
        let address = node.address
        return "node \(id(node))"
            + (isOneProcess || address.isEmpty ? "" : " (\(address))")
    }

    /// The same at the beginning of a sentence.
    func title(_ node: NodeView) -> String {
        view.hostName(of: node.id) == nil ? "N" + name(node).dropFirst() : name(node)
    }

    /// Where commands about the node run.
    func host(_ node: NodeView) -> String {
        guard !isOneProcess else { return "the server" }
        let address = node.address
        guard let colon = address.lastIndex(of: ":") else { return "the host of node \(id(node))" }
        return String(address[..<colon])
    }

    /// Where commands about a gateway run.
    func gatewayHost(_ which: String) -> String {
        isOneProcess ? "the server" : "the host of \(which) gateway"
    }

    package func daybook(_ command: String) -> String { "daybook \(command)\(flags)" }

    // MARK: Leader and nodes

    private var answeringVoters: Int { voters.count(where: \.isReachable) }
    var majority: Int { view.majority }

    /// Whether events are taken and will be: a leader that lost its majority takes a moment to notice.
    package var isSteady: Bool { view.serves && answeringVoters >= majority }

    var lacksRoom: Bool { view.disksAreFull }

    package var takesEvents: Bool { view.serves && !lacksRoom && !view.isFounding }

    private mutating func lookAtService() {
        if view.serves, view.isFounding { findings.append(SetupFindings.founding) }
        guard !view.serves, view.unreachedLeader == nil else { return }
        let count = "\(answeringVoters) of \(Counted.text(voters.count, "node"))"
        guard answeringVoters >= majority else {
            let missing = majority - answeringVoters
            let upgrade = LinkText.restartAdvice(for: voters.filter(\.hasRetiredProtocol).map(\.id))
            let down = voters.first { upgrade == nil && !$0.isReachable && !isKeptOut($0) }
            let lost = voters.filter { $0.volume != nil }
            let start =
                voters.count - lost.count < majority
                ? "Mount the missing volumes, if they still exist."
                : "Start \(missing) more. If the nodes are running, this gateway is cut off from "
                    + "them, and other gateways may still accept events."
            let remedy = upgrade.map(LinkText.sentence) ?? start + majorityRecovery
            let safety =
                lost.isEmpty
                ? "Acknowledged events are safe on the nodes' disks."
                : "The last acknowledged events may be only on the missing volumes of "
                    + "\(view.names(lost.map(\.id))), or in a backup."
            findings.append(
                Finding(
                    .noMajority,
                    problem: "No events are accepted: \(count) "
                        + (answeringVoters == 1 ? "answers" : "answer")
                        + ", and \(majority) are needed.",
                    meaning: "\(safety) Clients must post refused events again. \(remedy)",
                    host: down.map(host),
                    step: down == nil ? .init(command: "") : installation.systemctl("start", .node))
            )
            return
        }
        if let leader = view.leader {
            findings.append(
                Finding(
                    .leaderNotServing, node: "\(leader)",
                    problem:
                        "No events are accepted: \(view.names([leader])) is the leader, but is "
                        + "not ready yet.",
                    meaning:
                        "After starting, it must apply its log first: APPLIED shows the progress. "
                        + "Nothing is lost.",
                    command: daybook("status")))
            return
        }
        findings.append(
            Finding(
                .noLeader,
                problem: "No events are accepted: \(count) answer the gateway, but there is no "
                    + "leader.",
                meaning:
                    "An election takes about a second. If this persists, the nodes cannot reach "
                    + "each other, and their logs say why. Acknowledged events are safe.",
                host: voters.first(where: \.isReachable).map(host),
                step: installation.journal(.node, "-g 'does not reach a node'")))
    }

    private mutating func lookAtSilence(of node: NodeView) {
        if node.hasRetiredProtocol { return findings.append(retired(node, kind: .nodeSilent)) }
        if let finding = unreached(node) { return findings.append(finding) }
        let working = view.voters.count { $0.answersLeader ?? $0.isReachable }
        let spare = working - majority
        let meaning =
            if node.isVoter == false {
                "It has no vote, so the cluster is as safe as before."
            } else if lacksRoom {
                "The other nodes are low on disk space, so the cluster may need it to accept "
                    + "events."
            } else if spare < 0, view.serves {
                "Events are accepted, so other nodes reach it, but this gateway does not. Check "
                    + "the gateway's network."
            } else if spare < 0 {
                "The cluster needs it, or another node, to accept events."
            } else if !view.serves {
                "The cluster has one voter less."
            } else if spare == 0 || view.survivesNodeLoss == false {
                "Events are accepted and safe on \(working) nodes. If one more node fails, writes "
                    + "stop."
            } else {
                "Events are accepted. The cluster can tolerate the loss of "
                    + "\(Counted.text(spare, "more node"))."
            }
        if node.isLinkRefused { return findings.append(refused(node, meaning: meaning)) }
        let replacement =
            !view.isServe || view.isOneProcess || !view.serves
            ? ""
            : installation.joinsByList
                ? " If its data is lost, start it on an empty volume, and it joins again."
                : " If the host or its data is lost, run `daybook host invite --replace` with its name "
                    + "on another host. If it has a new name, run `daybook host invite --host-name NAME` on it."
        findings.append(
            Finding(
                .nodeSilent, node: id(node), problem: "\(title(node)) does not answer.",
                meaning: meaning + clientsSentence + LinkText.lastAttempt(node) + replacement,
                host: host(node), step: installation.restart(.node)))
    }

    private var clientsSentence: String {
        guard view.serves, let clients = view.clients, clients.state != .unchecked,
            clients.hosts.contains(where: \.state.isFaulty)
                || !clients.hosts.contains(where: { $0.state == .usable })
        else { return "" }
        return " But clients of the cluster's DNS name may be unable to post to the other hosts."
    }

    /// Whether it has the log that it should have.
    private mutating func lookAtLog(of node: NodeView) {
        let refusers = refusers(of: node.id)
        if hasDiverged(node) { return findings.append(diverged(node)) }
        guard !refusers.contains(where: hasDiverged) else { return }
        if node.diskWentBack || !refusers.isEmpty {
            findings.append(
                Finding(
                    .diskWentBack, node: id(node),
                    problem:
                        "\(title(node)) has lost entries that it had acknowledged: its disk was "
                        + "replaced or rolled back.",
                    meaning: "Its vote does not count. "
                        + (isServe
                            ? installation.replacementSteps(installation.dataDirectory)
                            : "Remove it, add it again and promote it. `daybook member --help` has the commands."),
                    command: isServe
                        ? installation.replacementCommand(node.address)
                        : daybook("member remove \(id(node))")))
        } else if node.isCutOff {
            findings.append(cutOff(node))
        } else if node.isStalled == true {
            findings.append(stalled(node))
        } else if let takeover = node.storage.takeover {
            let (fetched, total) = (takeover.fetchedBytes, takeover.totalBytes)
            findings.append(
                Finding(
                    .nodeTakingOver, node: id(node),
                    problem: "\(title(node)) was far behind and is copying another node's "
                        + "archive: \(ByteText.text(Int(clamping: fetched))) of "
                        + "\(ByteText.text(Int(clamping: total))).",
                    meaning: "Until it is done, new events are not on its disk." + toleranceSentence
                        + (node.lacksRoom
                            ? "" : " If the number does not rise, check its network."),
                    command: daybook("status")))
        } else if view.lag(of: node) > Self.lagEntries {
            findings.append(
                Finding(
                    .nodeLags, node: id(node),
                    problem: view.confirmedLag(of: node) == nil
                        ? "\(title(node)) \(LinkText.unconfirmedPosition)."
                        : "\(title(node)) lacks the last \(view.lag(of: node)) entries of the log.",
                    meaning:
                        "Until it catches up, new events are stored only on the other nodes. If "
                        + "this lasts, its disk or network is slow.",
                    host: host(node), step: installation.journal(.node)))
        }
    }
}
