import ClusterClient
import Diagnosis
import Gateway
import JSON
import Ledger
import Linux
import PeerWire
import Records

// Responses that a gateway builds from its own state: cluster status, health and metrics.

extension GatewayServer {
    func clusterAnswer(
        _ showsAddresses: Bool, _ tellsAccess: Bool, _ warnings: [ReportedWarning],
        periodOf application: String? = nil
    ) -> Response {
        var view = status(showsAddresses, tellsAccess, warnings)
        view.retention?.ownPeriod = application.flatMap {
            RetentionStatusEncoder.period(of: $0, in: leaderStatus?.retention)
        }
        let examination = ClusterExamination(view, now: Self.wall)
        return Response(
            status: 200, contentType: "application/json; charset=utf-8",
            body: examination.response.jsonBytes,
            isCompressible: true)
    }

    /// The findings that an administrator of the cluster sees, the gravest first.
    var findings: [Finding] {
        ClusterExamination(status(true, true, core.state.directory?.doubts ?? []), now: Self.wall)
            .findings
    }

    func status(
        _ showsAddresses: Bool = false, _ tellsAccess: Bool = false,
        _ warnings: [ReportedWarning] = []
    ) -> ClusterView {
        var addresses: [NodeID: String] = [:]
        for link in links.links { addresses[link.peer] = link.address }
        var view = ClusterStatus.view(
            cluster.nodes, addresses: showsAddresses ? addresses : nil,
            clusterID: configuration.clusterID,
            version: configuration.version, mail: core.state.directory?.mail,
            monitors: core.state.directory?.monitors,
            heldMail: loops.heldMail.withLock { Set($0.values.joined()) },
            access: tellsAccess ? core.state.directory : nil, warnings: warnings,
            certificates: certificates, witnesses: loops.cosignatures.withLock { $0.witnesses },
            targets: core.state.targetSite, zones: core.state.zones,
            backups: core.state.directory.map { BackupStatus.view($0.backups, now: Self.wall) },
            at: Self.wall, now: Self.now)
        for index in view.nodes.indices { complete(&view.nodes[index], showsAddresses) }
        // A host renews and verifies these by its own clock, even while the others outvote it.
        for (index, row) in view.certificates.enumerated() where row.renewsItself == true {
            let left = row.expiresAt.microseconds - Clock.wallMicroseconds()
            view.certificates[index].daysLeft = left / 86_400_000_000
        }
        view.sendsMail = core.state.sendsMail
        view.mailProblem = showsAddresses ? core.state.mailProblem : nil
        view.mailError = showsAddresses ? core.state.lastMailError : nil
        view.signInError = tellsAccess ? features.provider.failureReason(self) : nil
        view.libraryError = showsAddresses ? libraryProblem : nil
        view.erasuresWaitSince = features.warnings.erasure?.since
        view.isOneProcess = links.isOneProcess
        view.isServe = configuration.inProcessPort != nil
        if !view.isServe {
            view.gatewayClockAheadMilliseconds = ClusterClock.ownError.map { $0 / 1_000 }
        }
        (view.isRehearsal, view.fileSystem) = (configuration.isRehearsal, configuration.fileSystem)
        view.reportedInstallation = showsAddresses ? configuration.installation : nil
        if showsAddresses { view.restartObstacles = loops.restartObstacles.withLock { $0 } }
        features.hosts.complete(&view, showsDetails: showsAddresses && tellsAccess)
        standing?.complete(&view, showsAddresses: showsAddresses)
        if showsAddresses { view.setupFindings += configuration.settingFindings }
        if tellsAccess {
            view.alerting = AlertingStatus.view(
                core.state, ownProblem: loops.monitorProblem.withLock { $0 })
            let tries = loops.refusals.withLock { $0.revokedTokens }
            view.revokedTokensTried = tries.view(at: Self.wall, core.state)
            let senders: [FailingSenderView] = loops.refusedPosts.withLock { $0 }.failingSenders(
                at: Self.wall, core.state)
            view.failingSenders = senders.filter { $0.address == nil }
            view.unknownSenders = senders.filter { $0.address != nil }
            if let host = configuration.host, host.isMember {
                view.sharedSettings = host.setup.sharedSettings
            }
            view.overdueSubscriptions = OverdueWatch.views(
                loops.overdueSubscriptions.withLock { $0 }, core.state.directory)
            view.openProblems = HostStatus.openProblems(core.state)
            view.backups = backups(wasUpgraded: view.upgrade?.since ?? 0 > 1)
        }
        return view
    }

    /// Adds the node's invitation, and the error of the link to it, which may name its address.
    private func complete(_ node: inout NodeView, _ showsAddresses: Bool) {
        let id = NodeID(UInt32(clamping: node.id))
        node.isInvited = core.state.directory?.invitations.row(id) != nil
        node.wasRestored = links.restoredNodes.contains(id)
        let link = links.links.first { $0.peer == id }
        if let number = link?.retiredProtocol { node.protocolVersion = number }
        guard showsAddresses, let failure = link?.failure else { return }
        (node.linkError, node.isLinkRefused) = (failure.reason, failure.isRefusal)
    }

    private var copies: [BackupsView.Copy]? {
        guard let book = core.state.directory?.copies else { return nil }
        return CopyStatus.views(book, cluster.nodes, now: Self.wall)
    }

    private func backups(wasUpgraded: Bool) -> BackupsView? {
        guard let book = core.state.directory?.backups else { return nil }
        var view = BackupStatus.view(book, now: Self.wall)
        (view.hasTimer, view.copies) = (loops.hasBackupTimer, copies)
        // The state lacks the time of the upgrade, which is no later than this.
        if wasUpgraded, book.restoredAt == nil, book.rows.isEmpty {
            view.recordedSince = loops.recordsBackupsSince.withLock { $0 } ?? Self.wall
        }
        return view
    }

    /// Its own, and those of nodes. A link knows the one that it began with, the node's status a renewed one.
    private var certificates: [CertificateRow] {
        let rows =
            [CertificateRow](ownCertificates)
            + links.links.compactMap { link in
                guard let shown = link.connection?.socket.certificate else { return nil }
                let told = cluster.nodes.first { $0.id == link.peer }?.status?.certificateEnd ?? 0
                return CertificateRow(
                    holder: shown.name, file: "", end: told > 0 ? told : shown.end)
            }
        return configuration.renewal?.withLock { $0 }.annotate(rows) ?? rows
    }

    func readiness(_ verbose: Bool) -> Response {
        var reasons: [String] = []
        if core.state.directory == nil { reasons.append("no node has sent cluster metadata yet") }
        let silence = Self.now.nanoseconds(since: core.state.heardAt)
        if core.state.directory != nil, silence > GatewayState.silenceNanoseconds {
            reasons.append("no leader was heard for more than 10 seconds")
        }
        if cluster.leader == nil {
            let unreached = ClusterTopology(cluster.nodes).unreachedLeader
            reasons.append(
                unreached.map { "node \($0) leads, and this gateway does not reach it" }
                    ?? "no node leads and accepts events")
            if let advice = links.restartAdvice { reasons.append(advice) }
        }
        if standing?.isFounding == true { reasons.append(ClusterView.foundingPhrase) }
        // Only as the one reason: load balancers take it to mean that reads go on.
        if reasons.isEmpty, ClusterStatus.disksAreFull(cluster.nodes) {
            reasons.append("the disks are full")
        }
        return health(
            reasons.isEmpty ? 200 : 503, reasons.isEmpty ? "ready" : "not ready",
            verbose || !reasons.isEmpty ? reasons : [])
    }

    func membership() -> Response {
        guard let standing else {
            return health(503, "not ready", ["this gateway has no node: ask /health/ready instead"])
        }
        return standing.memberProblem(in: status()).map { health(503, "not ready", [$0]) }
            ?? health(200, "ready", [])
    }

    func health(_ status: Int, _ word: String, _ reasons: [String]) -> Response {
        let headers: [(StaticString, String)] =
            status == 503 ? [("Retry-After", "\(configuration.settings.retryAfterSeconds)")] : []
        return Response(status, word, reasons, headers: headers)
    }

    func metricsAnswer(_ unread: UnreadTimes, showsNames: Bool) -> Response {
        var body: [UInt8] = []
        let counters = loops.sum(with: counters, of: place)
        counters.gateway.append(
            nodes: cluster.nodes, leader: cluster.leader, resent: counters.resent,
            limited: counters.limited, droppedLines: accessLog?.droppedLines ?? 0,
            residentBytes: Process.residentBytes,
            processorNanoseconds: Process.processorNanoseconds, version: configuration.version,
            to: &body)
        WitnessEncoder.appendMetrics(loops.cosignatures.withLock { $0.witnesses }, to: &body)
        counters.mail.append(
            core.state.directory?.mail, isDelivering: counters.isDeliveringMail, to: &body)
        counters.sinks.append(
            core.state.directory?.sinks ?? [],
            logEnd: cluster.leader == nil ? nil : core.state.logEnd, to: &body)
        unread.appendMetrics(core.state, to: &body)
        counters.monitors.append(
            core.state.directory?.monitors, logEnd: core.state.logEnd, showsNames: showsNames,
            to: &body)
        BackupStatus.appendMetrics(core.state.directory?.backups, showsNames: showsNames, to: &body)
        CopyStatus.appendMetrics(copies, showsNames: showsNames, to: &body)
        certificates.appendMetric(to: &body)
        ClusterFindings.appendMetric(findings, to: &body)
        return Response(metrics: body)
    }
}
