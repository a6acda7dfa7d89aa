import Times

// Problems that only one host or gateway can find, and their way to the others.

extension ClusterExamination {
    /// The problems of this gateway alone, worded for a reader who has asked another.
    package func gatewayFindings(at gateway: (url: String, host: String)) -> [Finding] {
        let groups = [
            SigningFindings(self).witnesses(of: gateway), missingLibrary(at: gateway),
            forbiddenTargets(at: gateway), unreadableTargets(at: gateway),
            missingHeartbeat(at: gateway), unusableMail(at: gateway),
            unreadableClientSecret(at: gateway), failingSignIn(at: gateway),
            revokedTokensTried(at: gateway), view.setupFindings,
            gatewayClock(on: gateway.host),
        ]
        return Array(groups.joined())
    }

    func gatewayClock(on host: String) -> [Finding] {
        guard let ahead = view.gatewayClockAheadMilliseconds else { return [] }
        let finding = Finding(
            .clockApart, subject: "gateway",
            problem:
                "The clock of a gateway is \(DurationText.text(milliseconds: ahead.magnitude)) "
                + (ahead > 0 ? "ahead of" : "behind") + " the nodes'.",
            meaning: "It judges jobs and sessions by the nodes' time, but certificates by its own.",
            host: host, command: "timedatectl set-ntp true")
        return [finding]
    }

    /// The findings for this host's `HostReport`.
    package var findingsForOtherHosts: [Finding] {
        guard let own = ownNode.map(host) else { return [] }
        let certificates = view.certificates.filter {
            $0.externalIssuer != nil || $0.renewalError != nil
        }
        return (gatewayFindings(at: (own, own)) + certificates.compactMap(finding)).map {
            var finding = $0
            finding.host = own
            return finding
        }
    }

    /// The node of the host that gave the status, if it is one of several.
    var ownNode: NodeView? { nodes.count > 1 ? view.node(view.clients?.node) : nil }

    mutating func lookAtOtherHosts() {
        let own = findings
        findings += view.findingsOfHosts.filter { !own.contains(where: $0.isSame) }
        for other in view.clients?.hosts ?? [] {
            guard let node = view.node(other.node) else { continue }
            if other.isNodePortClosed { findings.append(closedPort(of: node)) }
            findings += view.differences(
                from: other.setup?.sharedSettings, of: (host(node), host(node)))
        }
    }

    private func closedPort(of node: NodeView) -> Finding {
        Finding(
            .linkDown, node: id(node), subject: "new",
            problem: "\(title(node)) takes no new connections from another host.",
            meaning:
                "Its open links still work, but a restart of either host would cut it off. Check "
                + "its firewall, its address in DNS, and its log.",
            host: host(node), step: installation.journal(.node))
    }

    /// A gateway that sends no report may still have the problem, or it has just ended.
    var openProblemWarnings: [String] {
        view.openProblems.filter { !findings.contains(where: $0.isSame) }.map {
            "A gateway has reported this, and its end is not confirmed yet: \($0.problem)"
        }
    }

    func finding(_ exclusion: HostExclusion) -> Finding {
        let stop = installation.systemctl("disable --now", .node).command
        let (meaning, command) =
            switch exclusion {
            case _ where installation.joinsByList:
                (
                    exclusion == .noNodePort
                        ? "The other hosts cannot reach it. Set \(installation.setting("cluster-hosts")) again."
                        : "It serves no clients and sends nothing, and still has the events and the "
                            + "cluster's keys. If another volume has taken its place, mount that one. "
                            + installation.replacementSteps(installation.dataDirectory), ""
                )
            case .removed:
                (
                    "It serves no clients and sends nothing, until `daybook member add` names it again. "
                        + "Take its address out of the cluster's DNS name. It still has the events and the "
                        + "cluster's keys, so stop and wipe it.", stop
                )
            case .copy:
                (
                    "It serves no clients and sends nothing, and the original is unharmed. To make it a "
                        + "host of its own, stop it, empty \(installation.dataDirectory), and invite it. "
                        + "To move the host here, also switch the original off, and invite with --replace.",
                    stop
                )
            case .noNodePort:
                (
                    "The other hosts cannot reach it. The command sets "
                        + "\(installation.setting("node-listen")) and its names again.",
                    "daybook host invite"
                )
            }
        return Finding(
            .hostExcluded, problem: LinkText.sentence(exclusion.phrase), meaning: meaning,
            command: command)
    }

    /// The sentences for a majority that will not return.
    var majorityRecovery: String {
        guard isServe else {
            return
                " Only if they are lost for good, make a new cluster from a remaining node with "
                + "`daybook restore`, which loses the events that it lacks."
        }
        if let advice = view.restoreAdvice { return " " + advice }
        guard !installation.joinsByList else {
            return
                " Only if they are lost for good, make a new cluster from the newest store or backup "
                + "with `daybook restore`: see the guide containers.md."
        }
        return " Only if they are lost for good, make a new cluster from this host with `daybook "
            + "restore`, which may lose the last events: see \"A majority is lost\" in "
            + "\(Installation.guides)/members.md."
    }
}
