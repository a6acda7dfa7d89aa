package import Records

/// The response of `GET /v1/cluster`: the gateway fills and writes it, and commands read it.
///
/// nil means unknown or not shown to this reader, as with a gateway or node of an older release.
package struct ClusterView: StatusObject {
    package var clusterID: String = ""
    package var version: String = ""
    /// The leader that the gateway reaches.
    package var leader: UInt64?
    package var term: UInt64 = 0
    package var serves: Bool = false
    package var reportsFullDisks: Bool = false
    package var slowReports: SlowReportsView?
    package var unreachedLeader: UInt64?
    package var isChangingMembers: Bool?
    package var survivesNodeLoss: Bool?
    package var criticalNodes: [UInt64]?
    package var commit: UInt64 = 0
    package var nextSequence: UInt64 = 0
    package var compaction: CompactionView?
    package var oldFiles: OldFilesView?
    package var retention: RetentionView?
    package var erasuresWaitSince: Timestamp?
    package var upgrade: UpgradeView?
    package var mail: MailView?
    /// Under `daybook serve`, node and gateway have no services and the node has no port.
    package var isOneProcess: Bool = false
    /// The gateway is part of a `daybook serve`, alone or as a member.
    package var isServe: Bool = false
    package var isRehearsal: Bool = false
    /// The identity of the file system with the events, under `daybook serve`.
    package var fileSystem: String?
    package var reportedInstallation: Installation?
    /// Set while the nodes outvote the clock of a separate gateway.
    package var gatewayClockAheadMilliseconds: Int64?
    /// Those of a separate gateway.
    package var restartObstacles: RestartObstacles = .init()
    package var exclusion: HostExclusion?
    /// Whether the hosts of `--cluster-hosts` refuse events until three of them vote.
    package var isFounding: Bool = false
    package var setupFindings: [Finding] = []
    /// Without a leader: the copies of the log that the listed hosts know, and how to restore the newest.
    package var restoreAdvice: String?
    package var clients: ClientsView?
    /// The problems that the other hosts find in their own gateways.
    package var findingsOfHosts: [Finding] = []
    /// Problems of single gateways whose message has not been followed by an end.
    package var openProblems: [Finding] = []
    package var sendsMail: Bool?
    /// Why this gateway cannot use the stored mail settings.
    package var mailProblem: String?
    /// Why the last attempt at the mail server failed.
    package var mailError: String?
    package var libraryError: String?
    /// The settings that all hosts should share, each as `VARIABLE` or `VARIABLE=DIGEST`.
    package var sharedSettings: [String]?
    package var access: AccessView?
    package var sinks: [SinkView]?
    /// The oldest first.
    package var overdueSubscriptions: [OverdueSubscriptionView] = []
    package var missingHeartbeatTarget: String?
    package var isClientSecretReadable: Bool?
    package var signInError: String?
    package var tokensOfAbsentUsers: NameList?
    /// Revoked tokens that this gateway keeps refusing.
    package var revokedTokensTried: NameList?
    package var failingSenders: [FailingSenderView] = []
    package var unknownSenders: [FailingSenderView] = []
    package var storedTargets: UInt64?
    package var unreadableTargets: [String]?
    package var forbiddenTargets: [String]?
    package var alerting: AlertingView?
    package var backups: BackupsView?
    package var limits: [LimitView] = []
    package var doubtedSettings: [DoubtedSettingView] = []
    package var certificates: [CertificateView] = []
    package var witnesses: [WitnessView] = []
    package var nodes: [NodeView] = []
    /// The gateway's diagnosis. Commands make their own, which knows their flags.
    package var findings: [Finding] = []
    package var warnings: [String] = []
    package var isRetentionPaused: Bool = false
    package var summary: ClusterSummary?

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("cluster_id", &clusterID)
        coder.member("version", &version)
        coder.member("leader", &leader)
        coder.member("term", &term)
        coder.member("serves", &serves)
        coder.member("disks_full", &reportsFullDisks)
        coder.optional("slow_reports", &slowReports)
        coder.optional("unreached_leader", &unreachedLeader)
        coder.optional("members_changing", &isChangingMembers)
        coder.member("survives_node_loss", &survivesNodeLoss)
        coder.optional("critical_nodes", &criticalNodes)
        coder.member("commit", &commit)
        coder.member("next_sequence", &nextSequence)
        coder.optional("compaction", &compaction)
        coder.optional("old_files", &oldFiles)
        coder.optional("retention", &retention)
        coder.optional("erasures_wait_since", &erasuresWaitSince)
        coder.optional("upgrade", &upgrade)
        coder.optional("mail", &mail)
        coder.member("one_process", &isOneProcess, unless: false)
        coder.member("serve", &isServe, unless: false)
        coder.member("rehearsal", &isRehearsal, unless: false)
        coder.optional("file_system", &fileSystem)
        coder.optional("installation", &reportedInstallation)
        coder.optional("gateway_clock_ahead_ms", &gatewayClockAheadMilliseconds)
        coder.member("restart_obstacles", &restartObstacles, unless: RestartObstacles())
        coder.optional("host_excluded", &exclusion)
        coder.member("founding", &isFounding, unless: false)
        coder.member("setup_findings", &setupFindings, unless: [])
        coder.optional("restore_advice", &restoreAdvice)
        coder.optional("clients", &clients)
        coder.member("findings_of_hosts", &findingsOfHosts, unless: [])
        coder.member("open_problems", &openProblems, unless: [])
        coder.optional("gateway_sends_mail", &sendsMail)
        coder.optional("gateway_mail_problem", &mailProblem)
        coder.optional("last_mail_error", &mailError)
        coder.optional("gateway_library_error", &libraryError)
        coder.optional("shared_settings", &sharedSettings)
        coder.optional("access", &access)
        coder.optional("sinks", &sinks)
        coder.member("overdue_subscriptions", &overdueSubscriptions, unless: [])
        coder.optional("missing_heartbeat_target", &missingHeartbeatTarget)
        coder.optional("client_secret_readable", &isClientSecretReadable)
        coder.optional("sign_in_error", &signInError)
        coder.optional("tokens_of_absent_users", &tokensOfAbsentUsers)
        coder.optional("revoked_tokens_tried", &revokedTokensTried)
        coder.member("failing_senders", &failingSenders, unless: [])
        coder.member("unknown_senders", &unknownSenders, unless: [])
        coder.optional("stored_targets", &storedTargets)
        coder.optional("unreadable_targets", &unreadableTargets)
        coder.optional("forbidden_targets", &forbiddenTargets)
        coder.optional("alerting", &alerting)
        coder.optional("backups", &backups)
        coder.member("limits", &limits, unless: [])
        coder.member("doubted_settings", &doubtedSettings)
        coder.member("certificates", &certificates, unless: [])
        coder.member("witnesses", &witnesses, unless: [])
        coder.member("nodes", &nodes)
        coder.member("findings", &findings)
        coder.member("warnings", &warnings)
        coder.member("retention_paused", &isRetentionPaused)
        coder.optional("summary", &summary)
    }

    /// Readers who may not see addresses learn only which kind of server it is.
    package var installation: Installation {
        reportedInstallation ?? (isServe || isOneProcess ? .serve : .separate)
    }

    /// Whether a member's host has a new cluster, which was restored from this one.
    package var isReplaced: Bool { nodes.contains(where: \.wasRestored) }

    /// A leader with a full disk refuses events, whatever room the others have.
    package var disksAreFull: Bool { reportsFullDisks || node(leader)?.storage.isLow == true }

    /// The newest compaction that the log calls done.
    package var compactedThrough: UInt64 { compaction?.doneThrough ?? 0 }

    /// Whether the gateway's release is too old to speak with this one.
    var hasRetiredGateway: Bool {
        upgrade.map { $0.newestRules < LogRules.minimum.rawValue } ?? false
    }

    package func node(_ id: UInt64?) -> NodeView? { nodes.first { $0.id == id } }

    /// All nodes count while nobody says who has a vote.
    package var voters: [NodeView] {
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
    package func durableIndex(of member: NodeView) -> UInt64 {
        let end = node(leader)?.lastIndex ?? 0
        return end - min(lag(of: member), end)
    }

    /// The most entries that the node's disk may lack: the whole log if a serving leader has not heard it.
    func lag(of member: NodeView) -> UInt64 {
        guard let lag = member.lagEntries else { return 0 }
        return lag ?? (serves ? node(leader)?.lastIndex ?? 0 : 0)
    }

    /// Nodes that the gateway reaches and that hear this one.
    package func listeners(of id: UInt64) -> [UInt64] {
        nodes.filter { $0.isReachable && $0.hears.contains(id) }.map(\.id)
    }

    /// Whether the link works in both directions.
    package func isLinked(_ first: NodeView, _ second: NodeView) -> Bool? {
        if first.doesNotHear.contains(second.id) || second.doesNotHear.contains(first.id) {
            return false
        }
        if first.id == leader { return second.answersLeader }
        if second.id == leader { return first.answersLeader }
        return first.hears.contains(second.id) && second.hears.contains(first.id) ? true : nil
    }

    /// Pairs of nodes that the gateway reaches, whose link is in this state.
    package func pairs(linked state: Bool?) -> [(NodeView, NodeView)] {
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
            guard node.isReachable, lag(of: node) > 0, !node.isTransferring,
                node.answersLeader != false, node.isStalled != true, !node.diskWentBack,
                let before = earlier.node(node.id)
            else { return false }
            return earlier.lag(of: before) > 0
                && earlier.durableIndex(of: before) == durableIndex(of: node)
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
