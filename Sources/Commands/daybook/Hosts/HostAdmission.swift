import ClientCommands
import CommandLine
import Diagnosis
import Enrolment
import Gateway
import JSON
import Linux
import Records
import Server
import StoreCommands

/// The thread of a listed host that has a store. It asks the other hosts, performs what the
/// `AdmissionDecider` says, and reports the problems.
struct HostAdmission: Sendable {
    /// A replacement is a finding for this long, which is enough to send its message.
    private static let replacementMicroseconds: Int = 3_600_000_000

    let status: Locked<EnrolmentStatus>
    private let list: HostList
    private let root: String
    private let node: NodeID
    private let cluster: Identifier
    private let foundedAt: Timestamp
    private let survey: CopySurvey
    private let local: LocalServer
    private let log: ServerLog = .init(source: "host")
    private var decider: AdmissionDecider = .init()
    private var lastRemoval: Timestamp?
    private var replacement: (finding: Finding, at: Timestamp)?

    private var markPath: String { "\(root)/\(StoredFile.newClusterName)" }
    private var token: HostToken { HostToken(root: root) }

    init(_ list: HostList, root: String, node: NodeID, local: LocalServer, survey: CopySurvey)
        throws
    {
        let file = try GenesisFile(reading: "\(root)/\(StoredFile.genesisName)")
        guard !file.isRehearsal else {
            throw UsageError(
                "\(root) is a rehearsal, which is a single server: start it without --cluster-hosts, "
                    + "or give this host an empty volume")
        }
        (self.list, self.root, self.node, self.local) = (list, root, node, local)
        (cluster, foundedAt, self.survey) = (
            file.genesis.clusterID, file.entry.header.timestamp, survey
        )
        status = Locked(EnrolmentStatus(route: list.makeRoute(volume: .store(cluster))))
        status.withLock {
            $0.isFounding = SmallFile.exists(markPath)
            $0.unreadiness = "this host has just started"
        }
    }

    /// `inspect` returns the status of the cluster.
    func start(inspect: @escaping @Sendable () -> ClusterView?) throws(SystemError) {
        _ = try Thread.start(name: "admission") { [self] in
            var (admission, client) = (self, list.makeClient())
            while true {
                let earlier = admission.decider.problems
                let isSettled = inspect().map { admission.runRound($0, client) } ?? false
                admission.report(lastingSince: earlier)
                Thread.sleep(milliseconds: isSettled ? 5_000 : 1_000)
            }
        }
    }

    /// A problem counts from its second round, because a host that restarts can cause one for a moment.
    private func report(lastingSince earlier: [String: String]) {
        let since = Timestamp.now.advanced(byMicroseconds: -Self.replacementMicroseconds)
        let problems = decider.problems.filter { earlier[$0.key] != nil }.sorted(by: <)
            .map { SetupFindings.notJoined($0, reason: $1) }
        let findings = problems + (replacement.flatMap { $0.at > since ? [$0.finding] : nil } ?? [])
        let known = status.withLock { exchange(&$0.findings, with: findings) }
        for problem in problems where !known.contains(problem) {
            log.write(.info, "a listed host takes no part", [("why", problem.meaning)])
        }
    }

    /// Returns true if every listed host has a store of this cluster.
    private mutating func runRound(_ view: ClusterView, _ client: EnrolmentClient) -> Bool {
        var unreadiness: String?
        do { try completeHost(view) } catch { unreadiness = "this host has no token yet: \(error)" }
        // With the mark, a restart would wait for the other hosts, so a rollout must not begin yet.
        if SmallFile.exists(markPath) { unreadiness = unreadiness ?? "this cluster is still new" }
        guard let host = status.withLock({ $0.route?.host }), view.exclusion == nil else {
            status.withLock { $0.unreadiness = unreadiness }
            return unreadiness == nil
        }
        let (snapshot, replies) = (snapshot(of: view), client.askOthers(as: host))
        let now = Timestamp.now
        let removal = Result { decider.needsLastRemoval ? try readLastRemoval(now: now) : nil }
        let guests = decider.decide(
            host, snapshot, replies: replies, lastRemoval: try? removal.get(), now: now)
        for guest in guests {
            do {
                // Nobody is removed while the time of the last removal is unknown.
                if guest.lostNode != nil { _ = try removal.get() }
                try invite(guest)
            } catch { decider.note(guest, obstacle: "\(list.own) cannot invite it: \(error)") }
        }
        publishCopies(snapshot, of: host, replies)
        let offers = decider.offers
        status.withLock {
            $0.route?.host.offers = offers
            $0.unreadiness = unreadiness
        }
        return unreadiness == nil && decider.problems.isEmpty
            && replies.values.allSatisfy { $0.message?.volume == host.volume }
    }

    /// Tells the status which members have lost their store and, without a leader, which copies exist.
    private func publishCopies(
        _ snapshot: ClusterSnapshot, of asker: EnrolmentHost,
        _ replies: [String: EnrolmentReply]
    ) {
        var volumes: [UInt64: String] = [:]
        for member in snapshot.members {
            guard let volume = replies[member.host]?.message?.volume, volume != asker.volume,
                volume != .store(.unknown)
            else { continue }
            volumes[UInt64(member.id.value)] =
                volume.isVacant ? NodeView.emptyVolume : NodeView.foreignVolume
        }
        var store = LogCopy(.store, at: root)
        (store.cluster, store.time) = (cluster, foundedAt)
        if let end = status.withLock({ $0.logEnd }) {
            store.nextSequence = end
        } else {
            store.problem = "is not open yet"
        }
        var host = asker
        host.report = decider.lacksLeader ? survey.report(store: store) : nil
        let (report, advice) = (host.report, KnownCopies(host, replies: replies)?.advice)
        status.withLock {
            $0.route?.host.report = report
            ($0.volumes, $0.restoreAdvice) = (volumes, advice)
        }
    }

    /// Removes the mark of a new cluster once it is outdated, and gives a new volume its token.
    private func completeHost(_ view: ClusterView) throws {
        if !status.withLock({ $0.isFounding }), SmallFile.exists(markPath) {
            // The next round tries again.
            try? SmallFile.removeDurably(markPath)
        }
        guard !SmallFile.exists(token.path), view.exclusion == nil else { return }
        try TokenResetCommand.commit(token.prepare(), in: root, seconds: 2)
        try token.install()
    }

    private func snapshot(of view: ClusterView) -> ClusterSnapshot {
        let members = view.nodes.map { member in
            let host = ((try? Endpoint("https://" + member.address))?.host ?? "").lowercased()
            return ClusterSnapshot.Member(
                id: NodeID(UInt32(clamping: member.id)),
                host: list.names.first { SetupHosts.isSameHost($0, host) } ?? host,
                isVoter: member.isVoter == true, hasDisk: member.incarnation != .some(nil),
                isReachable: member.isReachable || member.answersLeader == true)
        }
        let leads = view.leader == UInt64(node.value)
        return ClusterSnapshot(
            members: members, leader: !view.serves ? .absent : leads ? .thisHost : .otherHost)
    }

    private func connect() throws -> (client: HostClient, pin: [UInt8]) {
        guard let text = try ServerToken.read(token.path)?.text, let own = local.endpoint,
            let pin = own.fingerprint
        else { throw CommandFailure(.local, "\(token.path) has no token. \(token.resetAdvice)") }
        return (try HostClient(address: own.authority, pin: pin, token: text), pin)
    }

    /// The log is read again only if the known removal is too old to prevent another. Removals from
    /// before a restore were those of another cluster.
    private mutating func readLastRemoval(now: Timestamp) throws -> Timestamp? {
        let since = now.advanced(byMicroseconds: -AdmissionDecider.removalPauseMicroseconds)
        if let lastRemoval, lastRemoval > since { return lastRemoval }
        let client = try connect().client
        lastRemoval = try token.advising(client.removals).map(\.time).filter { $0 > foundedAt }
            .max()
        return lastRemoval
    }

    private mutating func invite(_ guest: AdmissionDecider.Guest) throws {
        let (client, pin) = try connect()
        let members = try token.advising { try client.members() }
        if members.count == 1, members[0].address != list.nodeAddress {
            try client.post("members/move", node: node, ["address": list.nodeAddress])
        }
        var issuer = try InvitationIssuer(
            client, cluster: cluster, gateway: SetupHosts.endpoint(list.own, port: list.port),
            pin: pin, nodePort: list.nodePort, key: JoinArchive.invitationKey(in: root))
        if let lost = guest.lostNode {
            let tokens: [String] = try client.remove(lost)
            replacement = (SetupFindings.replaced(guest.name, node: lost.value), .now)
            log.write(
                .warning, "removed a member whose volume is empty",
                [("host", guest.name), ("node", "\(lost)")])
            for line in tokens {
                log.write(.info, "a token of the removed member", [("token", line)])
            }
        }
        let reason =
            guest.lostNode.map { "replaces node \($0), whose volume was empty" }
            ?? "is listed in --cluster-hosts"
        guard let line = try issuer.invite(guest.name, reason: reason) else { return }
        decider.note(guest, invitation: line.text)
        log.write(.info, "invited a host", [("host", guest.name), ("node", "\(line.node)")])
    }
}
