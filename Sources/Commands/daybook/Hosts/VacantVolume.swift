import CommandLine
import Crypto
import Enrolment
import Gateway
import HTTPWire
import Linux
import Records
import Server
import StoreCommands

// Invariants:
// - the other hosts hear of a founding or a join before its first file is written
// - the mark of a new cluster is durable before the genesis, so no start takes events too early
// - the volume is judged and changed only under the `VolumeLock`, so never beside a restore
// - the clients' port stays closed, because only then do clients of the shared name try its next address

/// The start of a listed host that has no store, or that of a new cluster. It answers the other hosts on
/// the node's port, and performs what the `FoundingDecider` says.
struct VacantVolume {
    /// The pause after a failed join doubles up to this.
    private static let longestPauseSeconds: Int32 = 64

    private let list: HostList
    private let root: String
    private let survey: CopySurvey
    private let status: Locked<EnrolmentStatus>
    private let log: ServerLog = .init(source: "host")
    /// The key to which a fetch binds the invitation.
    private let joinKey: [UInt8] = RandomBytes.make(count: InvitationLine.secretBytes)

    /// Returns once the host may start on its store, or is to found one. Keep the lock while it runs.
    static func fill(
        _ list: HostList, _ arguments: Arguments, _ signals: Signals.Watch, _ local: LocalServer,
        _ survey: CopySurvey
    ) throws -> (founds: Bool, lock: VolumeLock?) {
        let root = try ServerCommands.required(arguments, "data")
        let volume = try state(of: root)
        // The host says that it is empty only when it has looked for backups.
        guard volume != nil, let route = list.makeRoute(volume: .store(.unknown)) else {
            guard volume?.isVacant == true else {
                let lock = try VolumeLock.take(root)
                return (SmallFile.exists("\(root)/\(StoredFile.newGenesisName)"), lock)
            }
            throw UsageError(
                "a host without a store needs the cluster's secret. \(HostList.secretAdvice)")
        }
        if volume?.isVacant == true { try PlainHTTP.mark(root) }
        let vacant = VacantVolume(
            list: list, root: root, survey: survey, status: Locked(EnrolmentStatus(route: route)))
        try signals.stop { Process.exit(0) }
        let server = try vacant.serve(on: ServerCommands.listenAddress(arguments), local)
        defer { server.stop() }
        return try vacant.askUntilFilled()
    }

    /// The volume, whatever the backups say; nil if the start goes on with it, or refuses it.
    private static func state(of root: String) throws -> VolumeState? {
        func has(_ name: String) -> Bool { SmallFile.exists("\(root)/\(name)") }
        switch try StoreLayout(root) {
        case .found:
            // The start explains a genesis that cannot be read.
            guard has(StoredFile.newClusterName),
                let file = try? GenesisFile(reading: "\(root)/\(StoredFile.genesisName)")
            else { return nil }
            return .store(file.genesis.clusterID)
        case .missing(let problem):
            if has(StoredFile.stagingFolder) { return .store(.unknown) }
            let isJoining = has(StoredFile.joiningName) && !problem.isUnmounted
            return isJoining && !has(StoredFile.genesisName) ? .joining : nil
        case .new: return has(StoredFile.newGenesisName) ? nil : .empty
        }
    }

    private func serve(on gateway: String, _ local: LocalServer) throws -> SimpleServer {
        let listen =
            "\(gateway[..<(gateway.lastIndex(of: ":") ?? gateway.startIndex)]):\(list.nodePort)"
        let web = try throwawayCertificate()
        let server = try SimpleServer(
            listen: listen, names: AddressBook(), web: web, bodyLimit: EnrolmentRoute.bodyBytes)
        try server.start(name: "waiting") { [status] request in
            status.withLock { status in
                if request.method == .post, request.path == EnrolmentRoute.path,
                    let response = status.respond(to: request.body, from: request.peer)
                {
                    return response
                }
                guard request.path != "/health/live" else { return Response(200, "live") }
                let state =
                    status.isFounding
                    ? "this host has not started yet" : "this host has no store yet"
                let reasons = [state] + [status.unreadiness].compactMap(\.self)
                return Response(503, "not ready", reasons, headers: [("Retry-After", "1")])
            }
        }
        local.publish(
            url: "https://\(ServerCommands.reachableHost(of: listen)):\(list.nodePort)", web)
        return server
    }

    private func throwawayCertificate() throws -> TLSContext {
        let authority = try CertificateAuthority.make(name: "daybook host without a store")
        let made = try CertificateHolder.web([list.own]).certify(by: authority)
        let path = "\(root)/waiting.pem"
        try SmallFile.writeDurably(path, made.certificate + made.key)
        defer { try? Links.remove(path) }
        return try TLSContext.web(TLSFiles(certificate: path, key: path))
    }

    private func askUntilFilled() throws -> (founds: Bool, lock: VolumeLock?) {
        let client = list.makeClient()
        var (decider, pauseSeconds) = (FoundingDecider(), Int32(1))
        var asker = try Self.state(of: root).flatMap { announce($0) } ?? announce(.store(.unknown))
        while let earlier = asker {
            let replies = client.askOthers(as: earlier)
            var lock = try VolumeLock.attempt(root)
            guard let volume = lock == nil ? .store(.unknown) : try Self.state(of: root),
                let host = announce(volume)
            else { return (false, lock) }
            var (step, pause) = (decider.decide(host, replies: replies), Int32(1))
            if lock == nil { step = .wait(reason: "a restore is under way") }
            switch step {
            case .confirm: pause = 0
            case .start: return (false, lock)
            case .found:
                announce(.store(.unknown))
                log.write(.info, "founds a cluster, because all listed hosts are empty", [])
                try mark(isFounding: true)
                return (true, lock)
            case .join(let invitation, let isFounding):
                do {
                    try join(invitation, isFounding: isFounding)
                    return (false, lock)
                } catch {
                    report("it cannot join: \(error)")
                }
                pause = pauseSeconds
                pauseSeconds = min(2 * pause, Self.longestPauseSeconds)
            case .wait(let reason): report(reason)
            }
            lock = nil
            Thread.sleep(milliseconds: 1_000 * pause)
            asker = status.withLock { $0.route?.host }
        }
        preconditionFailure("a waiting host has lost its route")
    }

    private func join(_ invitation: String, isFounding: Bool) throws {
        let line = try InvitationLine(parsing: Array(invitation.utf8))
        let inviter = try Inviter(line, key: joinKey)
        let archive: JoinArchive
        do {
            _ = try inviter.check()
            archive = try inviter.fetch()
        } catch {
            // The leader invites each process once.
            if inviter.ownNode() == nil { status.withLock { $0.route?.host.process = .random() } }
            throw error
        }
        announce(.joining)
        let store = JoiningStore(root: root, line: line)
        _ = try store.clear()
        try mark(isFounding: isFounding)
        try store.install(archive)
        log.write(.info, "joins the cluster", [("node", "\(line.node)"), ("by", line.gateway)])
    }

    /// Returns this host as the others now see it.
    @discardableResult
    private func announce(_ volume: VolumeState) -> EnrolmentHost? {
        let report = volume.isVacant ? survey.report() : nil
        let hasBackups = volume == .empty && report?.copies.isEmpty == false
        return status.withLock {
            $0.isFounding = !volume.isVacant && volume != .store(.unknown)
            $0.route?.host.volume = hasBackups ? .emptyWithBackups(newest: "") : volume
            $0.route?.host.report = report
            return $0.route?.host
        }
    }

    private func mark(isFounding: Bool) throws {
        let path = "\(root)/\(StoredFile.newClusterName)"
        if isFounding { return try SmallFile.writeDurably(path, []) }
        if SmallFile.exists(path) { try SmallFile.removeDurably(path) }
    }

    private func report(_ reason: String) {
        guard status.withLock({ exchange(&$0.unreadiness, with: reason) }) != reason else { return }
        let state = status.withLock { $0.isFounding } ? "waits to start" : "has no store, and waits"
        log.write(.info, state, [("why", reason)])
        Supervisor.present.report("\(state): \(reason)")
    }
}
