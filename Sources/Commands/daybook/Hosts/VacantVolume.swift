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

/// The start of a listed host that has no store. It answers the other hosts, and performs what the
/// `FoundingDecider` says.
struct VacantVolume {
    /// The pause after a failed join doubles up to this.
    private static let longestPauseSeconds: Int32 = 64

    private let list: HostList
    private let root: String
    private let backups: HostBackups
    private let status: Locked<EnrolmentStatus>
    private let log: ServerLog = .init(source: "host")
    /// The key to which a fetch binds the invitation.
    private let joinKey: [UInt8] = RandomBytes.make(count: InvitationLine.secretBytes)

    /// Returns once the volume is not vacant, or this host is to found a cluster. True in that case.
    static func fill(
        _ list: HostList, _ arguments: Arguments, _ signals: Signals.Watch, _ local: LocalServer
    ) throws -> Bool {
        let root = try ServerCommands.required(arguments, "data")
        let backups = HostBackups(root: root, arguments)
        guard let volume = try state(of: root, backups: backups), volume.isVacant else {
            return SmallFile.exists("\(root)/\(StoredFile.newGenesisName)")
        }
        guard let route = list.makeRoute(volume: volume) else {
            throw UsageError(
                "a host without a store needs the cluster's secret. \(HostList.secretAdvice)")
        }
        let vacant = VacantVolume(
            list: list, root: root, backups: backups, status: Locked(EnrolmentStatus(route: route)))
        try signals.stop { Process.exit(0) }
        let server = try vacant.serve(on: ServerCommands.listenAddress(arguments), local)
        defer { server.stop() }
        return try vacant.askUntilFilled()
    }

    /// nil if the directory has a store, or one that the start completes.
    private static func state(of root: String, backups: HostBackups?) throws -> VolumeState? {
        func has(_ name: String) -> Bool { SmallFile.exists("\(root)/\(name)") }
        switch try StoreLayout(root) {
        case .found: return nil
        case .missing(let problem):
            guard has(StoredFile.joiningName), !problem.isUnmounted else { return .store(.unknown) }
            return has(StoredFile.genesisName) ? nil : .joining
        case .new:
            guard !has(StoredFile.newGenesisName) else { return nil }
            guard let directory = try backups?.find() else { return .empty }
            return .emptyWithBackups(newest: NightlyBackup.newest(in: directory)?.createdAt ?? "")
        }
    }

    private func serve(on listen: String, _ local: LocalServer) throws -> SimpleServer {
        try PlainHTTP.mark(root)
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
                let reasons =
                    ["this host has no store yet"] + [status.unreadiness].compactMap(\.self)
                return Response(503, "not ready", reasons, headers: [("Retry-After", "1")])
            }
        }
        local.publish(url: "https://\(ServerCommands.reachableHost(of: listen)):\(list.port)", web)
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

    private func askUntilFilled() throws -> Bool {
        let client = list.makeClient()
        var (decider, pauseSeconds) = (FoundingDecider(), Int32(1))
        while let asker = status.withLock({ $0.route?.host }) {
            let replies = client.askOthers(as: asker)
            // A restore may fill the volume meanwhile.
            guard let volume = try Self.state(of: root, backups: backups) else { break }
            announce(volume)
            var host = asker
            host.volume = volume
            let step = decider.decide(host, replies: volume.isVacant ? replies : [:])
            switch step {
            case .confirm: continue
            case .found:
                announce(.store(.unknown))
                log.write(.info, "founds a cluster, because all listed hosts are empty", [])
                try mark(isFounding: true)
                return true
            case .join(let invitation, let isFounding):
                do {
                    try join(invitation, isFounding: isFounding)
                    return false
                } catch {
                    report("it cannot join: \(error)")
                }
                Thread.sleep(milliseconds: 1_000 * pauseSeconds)
                pauseSeconds = min(2 * pauseSeconds, Self.longestPauseSeconds)
            case .wait(let reason):
                report(reason)
                Thread.sleep(milliseconds: 1_000)
            }
        }
        return false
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
        guard try Self.state(of: root, backups: nil)?.isVacant == true else {
            throw CommandFailure(.refused, "\(root) is no longer empty")
        }
        announce(.joining)
        let store = JoiningStore(root: root, line: line)
        _ = try store.clear()
        try mark(isFounding: isFounding)
        try store.install(archive)
        log.write(.info, "joins the cluster", [("node", "\(line.node)"), ("by", line.gateway)])
    }

    private func announce(_ volume: VolumeState) {
        status.withLock { $0.route?.host.volume = volume }
    }

    private func mark(isFounding: Bool) throws {
        let path = "\(root)/\(StoredFile.newClusterName)"
        if isFounding { return try SmallFile.writeDurably(path, []) }
        if SmallFile.exists(path) { try SmallFile.removeDurably(path) }
    }

    private func report(_ reason: String) {
        guard status.withLock({ exchange(&$0.unreadiness, with: reason) }) != reason else { return }
        log.write(.info, "has no store, and waits", [("why", reason)])
        Supervisor.present.report("has no store, and waits: \(reason)")
    }
}
