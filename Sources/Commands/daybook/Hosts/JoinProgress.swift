import ClientCommands
import CommandLine
import Diagnosis
import Gateway
import Linux
import Records

/// The waits of `daybook host join` after the service has started. The cluster goes on without them.
struct JoinProgress {
    /// The command gives up after this long without a link from the inviter.
    private static let linkSeconds: Int64 = 15
    /// The command gives up after this long without any other progress.
    private static let stallSeconds: Int64 = 120
    /// The time that the hosts get to check each other's web ports.
    private static let checkSeconds: Int64 = 10

    let host: PackagedHost
    let line: InvitationLine
    let inviter: Inviter

    /// Returns this host's own administrator token, which it gets once its node has caught up.
    func awaitToken() throws -> TokenText {
        if let token = try host.token() { return token }
        // A new installation starts a backup with the service, and that one has no token.
        try host.systemctl("stop daybook-backup.service")
        let file = HostToken(root: HostFiles.data)
        let token = try host.asService(file.prepare)
        host.say("Copying the cluster's events.")
        var (sinceLink, sinceProgress, leastLag) = (Stopwatch(), Stopwatch(), UInt64.max)
        while try !commit(token) {
            let node = inviter.ownNode()
            if node?.isReachable != false { sinceLink = Stopwatch() }
            if let node, sinceLink.microseconds > Self.linkSeconds * 1_000_000 {
                throw unfinished(
                    "the cluster cannot reach this host at \(node.address): "
                        + "\(node.linkError ?? "no answer"). Check the name and the firewalls")
            }
            if let lag = node?.lagEntries, lag < leastLag {
                (leastLag, sinceProgress) = (lag, Stopwatch())
            }
            guard sinceProgress.microseconds < Self.stallSeconds * 1_000_000 else {
                throw unfinished(
                    "this host has not caught up yet. `daybook doctor` on another host shows its state"
                )
            }
            Thread.sleep(milliseconds: 200)
        }
        try host.asService(file.install)
        return token
    }

    private func commit(_ token: TokenText) throws -> Bool {
        do {
            try host.asService {
                try TokenResetCommand.commit(token, in: HostFiles.data, seconds: 2)
            }
            return true
        } catch let failure as CommandFailure where failure.code == .notReady { return false }
    }

    private func unfinished(_ reason: String) -> CommandFailure {
        CommandFailure(
            .notReady,
            "\(reason). The service keeps trying. Run this command again with the same line, or this "
                + "host has no administrator's token and makes no backups")
    }

    private func awaitClientCheck(_ client: HostClient, voters: Int) throws -> String {
        let waited = Stopwatch()
        var view = try client.status().view
        while view.clients?.isSettled != true, waited.microseconds < Self.checkSeconds * 1_000_000 {
            Thread.sleep(milliseconds: 200)
            view = try client.status().view
        }
        let problems = view.clientProblems(now: .now)
        guard problems.isEmpty else {
            for problem in problems { host.say("warning: \(problem)") }
            return
                "The cluster has \(voters) voters, but clients may be unable to post after the loss "
                + "of a host. `daybook doctor` has the remedy."
        }
        let subject = view.uncheckedClients.map { LinkText.sentence($0) + "\nApart from that, the" }
        return
            "\(subject ?? "The") cluster has \(voters) voters and survives the loss of any one host."
    }

    /// Returns the last sentence: the cluster survives a loss, or waits for a host that is not there.
    func awaitOutcome(_ client: HostClient) throws -> String {
        let joined = "\(line.host) has joined as node \(line.node).\n"
        let waited = Stopwatch()
        while waited.microseconds < Self.stallSeconds * 1_000_000 {
            // In this order, a learner that is promoted in between is not taken for an absent one.
            let status = try client.status()
            let members = try client.members()
            let voters = members.filter(\.isVoter)
            let invited = status.nodes.filter(\.isInvited).map(\.id)
            let others = members.filter { !$0.isVoter && $0.id != line.node }
            if voters.contains(where: { $0.id == line.node }) {
                if status.view.survivesNodeLoss == true {
                    return try joined + awaitClientCheck(client, voters: voters.count)
                }
            } else if !voters.count.isMultiple(of: 2), invited.contains(line.node),
                !others.contains(where: { $0.isReachable && invited.contains($0.id) })
            {
                let next = others.first { invited.contains($0.id) }.map {
                    "\($0.host): run `daybook host join` there."
                }
                return joined + "New hosts get their votes in pairs, so the cluster waits for "
                    + (next ?? "one more: run `daybook host invite HOST`.")
            }
            Thread.sleep(milliseconds: 200)
        }
        throw CommandFailure(
            .notReady,
            "this host has joined, but it has no vote yet or the cluster cannot spare a host. "
                + "`daybook doctor` says why")
    }
}
