import Bytes
import Columns
import Consensus
import Crypto
import Ledger
package import Linux
import Maintenance
import PeerWire
import Reading
package import Records
package import Replica
import SegmentLog
import Transparency

/// Why a node does not start or does not go on.
package struct NodeFailure: Error, CustomStringConvertible, Sendable {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// How one node is run.
package struct NodeConfiguration: Sendable {
    package var directory: String
    /// Where it listens; nil for its own address in the log, or under `serve` for no port at all.
    package var listen: String?
    /// Members that have moved, this one too, and where they are reached until the log says so.
    package var addresses: [Member] = []
    /// Set under `serve`.
    var inProcessPort: InProcessPort?
    /// What names of peers mean.
    package var names = AddressBook()
    package var settings = ReplicaSettings()
    package var security = PeerSecurity.plain
    /// Is told how the node is.
    package var monitor: NodeMonitor?
    package var tokenCheck: TokenCheck?
    /// The package's systemd unit that runs the node, if one does.
    package var unit: String?

    package init(directory: String) { self.directory = directory }

    var opensPort: Bool { inProcessPort == nil || listen != nil }

    /// Where a member is that has moved.
    func address(of node: NodeID) -> String? { addresses.first { $0.id == node }?.address }

    /// nil if no port is opened.
    func listenAddress(of node: NodeID, among members: [Member]) throws(NodeFailure) -> String? {
        guard opensPort else { return nil }
        let recorded = members.first { $0.id == node }?.address
        guard let found = listen ?? address(of: node) ?? recorded else {
            throw NodeFailure(
                "node \(node) has no address because its log does not list it "
                    + "as a member: pass --listen HOST:PORT")
        }
        return found
    }
}

/// A running node: one event loop that owns all sockets and the replica, one log-writer thread, a
/// pool of readers. Not Sendable: made and run on one thread.
package final class NodeServer {
    enum Message: Sendable {
        case written(Int)
        case failed(DiskError)
        case maintained(Result<MaintenanceReport, ReadFailure>)
        case read(ReaderPool.Result)
        case surveyed(SpaceSurvey.Result?, setAside: [FoundStore]?)
        case stop
    }

    static let mailboxToken: UInt64 = 1
    private static let inProcessToken: UInt64 = 2
    /// To the service manager.
    static let loopName = "node"

    let log: ServerLog
    let inbox: Mailbox<Message>
    /// What this node says of itself; `handshake` leaves out what its log's rules have ended.
    private let introduction: Handshake
    var handshake: Handshake { introduction.under(replica.rules) }
    let identity: DiskIdentity
    /// Ends the run at the end of this turn.
    var fatalFailure: NodeFailure?
    let connections: NodeConnections
    let logThread: LogThread
    private(set) var inProcessPort: InProcessPort?
    let readers: ReaderPool
    let maintenance: MaintenanceThread
    private let space: SpaceThread
    private let commitMarks: CommitMarkThread
    private let room: RoomWait
    private let clientWrites = ClientWrites()
    var replica: Replica
    var turn = Turn()
    /// As in the configuration, without those that the log has named since.
    var addresses: [Member]
    /// As of when the links are those of the members.
    var linked: LinkBasis?
    var silence: StartSilence = .init(now: .zero)
    /// The members that have knocked, until this node has linked to them.
    var knockers: Set<NodeID> = []
    var oldHosts: OldHostWatch = .init()
    /// Told to stop; until then at most it waits for another node to lead.
    private var stopDeadline: Instant?
    private var wantsReopening = false
    /// To see how much room there is.
    private let disk: DirectoryDisk
    /// Those that the replica reads from.
    private let sources: [DirectoryDisk]
    private var diskDeadline = Instant.zero
    private var measuredAt = Instant.zero
    private let monitor: NodeMonitor?
    private var certificateWatch = CertificateWatch()
    private var restartCheck: RestartCheck
    private var ownerRequests: OwnerRequests = .init()
    private var tokenCheck: TokenCheck?
    /// As long as this server lives: two on one directory are refused.
    private let lock: FileLock

    /// Opens the directory, recovers the log and listens. Throws a NodeFailure that says what to do.
    package init(_ configuration: NodeConfiguration) throws {
        lock = try NodeDirectory.lock(configuration.directory)
        disk = try DirectoryDisk(path: configuration.directory)
        addresses = configuration.addresses
        let recovered = try NodeDirectory.recover(
            configuration.directory, settings: configuration.settings.log)
        log = ServerLog(source: "node-\(recovered.identity.nodeID)")
        Self.write(recovered, to: log)
        if try StartLogReplacement.isDue(on: disk) { throw StartShortage.DifferingLog() }
        monitor = configuration.monitor
        let inbox = try Mailbox<Message>()
        self.inbox = inbox
        identity = recovered.identity
        introduction = Handshake(
            role: .node, clusterID: recovered.identity.clusterID, node: recovered.identity.nodeID,
            incarnation: recovered.identity.incarnation)
        if let name = configuration.settings.signer?.key.name,
            name != recovered.identity.clusterID.logName
        {
            throw NodeFailure(
                "the tlog-key of \(configuration.directory) belongs to another log, \(name): "
                    + "replace it with this cluster's key")
        }
        room = RoomWait(log: log)
        let index = try NodeDirectory.openIndex(
            configuration.directory, of: recovered, log)
        sources = [
            try DirectoryDisk(path: configuration.directory),
            try DirectoryDisk(path: configuration.directory),
        ]
        var settings = configuration.settings
        settings.commitMark = CommitMark.load(from: disk)
        settings.readerFilter = { ReaderFilter.revisions(of: $0, $1) }
        replica = try Replica(
            recovered: recovered, source: ArchiveSource(disk: sources[0]),
            index: DiskArchiveIndex(index, disk: sources[1]),
            settings: settings, key: RandomBytes.make(count: KeyStream.keyByteCount),
            seed: RandomBytes.makeSeed(), now: Self.now)
        logThread = try LogThread(
            directory: configuration.directory, settings: configuration.settings.log,
            recovered: recovered, room: room
        ) { result in
            switch result {
            case .success(let count): inbox.put(.written(count))
            case .failure(let error): inbox.put(.failed(error))
            }
        }
        maintenance = try MaintenanceThread(
            directory: configuration.directory, manifest: recovered.catalogue.archive,
            index: index, budget: configuration.settings.budget, clients: clientWrites, room: room
        ) { inbox.put(.maintained($0)) }
        readers = try ReaderPool(
            directory: configuration.directory, settings: settings, clients: clientWrites
        ) { inbox.put(.read($0)) }
        space = try SpaceThread(directory: configuration.directory) {
            inbox.put(.surveyed($0, setAside: $1))
        }
        commitMarks = try CommitMarkThread(directory: configuration.directory, log: log)
        try SetAsideLogs.removeUnfinished(in: configuration.directory)
        replica.setAside = try SetAsideLogs.find(configuration.directory)
        let address = try configuration.listenAddress(of: identity.nodeID, among: replica.members)
        connections = try NodeConnections(
            address, by: configuration.names, configuration.security, log: log)
        restartCheck = RestartCheck(
            unit: configuration.unit, listen: address, names: configuration.names)
        if let address { log.write(.info, "listens", [("address", address)]) }
        tokenCheck = configuration.tokenCheck
        silence = StartSilence(now: Self.now)
        try watchMailboxes(configuration)
    }

    private func watchMailboxes(_ configuration: NodeConfiguration) throws {
        try connections.poller.register(
            inbox.wakeup.descriptor, token: Self.mailboxToken, interest: .read)
        guard let port = configuration.inProcessPort else { return }
        inProcessPort = port
        try connections.poller.register(
            port.waiting.wakeup.descriptor, token: Self.inProcessToken, interest: .read)
        if !configuration.opensPort, replica.members.contains(where: { $0.id != identity.nodeID }) {
            log.write(
                .error, "the other members cannot reach this node",
                [
                    (
                        "fix",
                        "run `daybook host invite`, or set --cluster-hosts, or --host-name and --node-listen"
                    )
                ])
        }
    }

    static var now: Instant { Instant(nanoseconds: Clock.monotonicNanoseconds()) }
    static var wall: Timestamp { Timestamp(microseconds: Clock.wallMicroseconds()) }

    /// Something that ends the loop from another thread.
    package var stopper: @Sendable () -> Void {
        let inbox = inbox
        return { inbox.put(.stop) }
    }

    /// How a run ends that did not fail.
    package enum Ending: Equatable, Sendable {
        case stopped
        /// The files are other ones now: make a new server of them.
        case reopen
    }

    /// Runs turns until it is stopped. Throws when the node cannot go on.
    package func run() throws -> Ending {
        ownerRequests.listen(for: lock, log)
        replica.observeReads(ReadCrash.blame)
        // Reads never touch the connections, so these are intact when one crashes the loop.
        return try ReadCrash.report(by: connections.reportCrash, during: runTurns)
    }

    private func runTurns() throws -> Ending {
        Thread.shortenTimeSlice()
        var ready: [Readiness] = []
        var messages: [Message] = []
        var wantsTurn = true
        while true {
            let deadline = min(
                read { $0.nextDeadline() }, connections.deadline, diskDeadline,
                stopDeadline ?? .never)
            let timeout = wantsTurn ? 0 : deadline.nanoseconds(since: Self.now)
            try connections.poller.wait(timeoutNanoseconds: timeout, into: &ready)
            turn.now = Self.now
            turn.wall = Self.wall
            let now = turn.now
            try measureDisk(now: now)
            var hasMail = !inbox.isEmpty
            for event in ready {
                if event.token == Self.mailboxToken {
                    hasMail = true
                } else if event.token == Self.inProcessToken {
                    try inProcessPort?.accept(into: connections)
                } else {
                    connections.take(event, for: self, now: now)
                }
            }
            if hasMail {
                messages.removeAll(keepingCapacity: true)
                inbox.take(into: &messages)
                for message in messages { try take(message, now: now) }
            }
            followMembers(now: now)
            connections.advance(for: self, now: now)
            ownerRequests.poll(for: lock, &replica, &turn)
            replica.endTurn(&turn)
            if tokenCheck != nil, read({ $0.serves }) {
                tokenCheck.take()?.run(in: replica.ledger.directory, at: turn.wall)
            }
            wantsTurn = turn.wantsTurn
            try carryOut(now: now)
            if let fatalFailure {
                stopThreads()
                throw fatalFailure
            }
            if let stopDeadline, replica.hasHandedOver || now >= stopDeadline {
                stopThreads()
                return .stopped
            }
            if wantsReopening {
                stopThreads()
                return .reopen
            }
        }
    }

    /// What the replica says. A call on a member of a class has the whole value copied first; this one reads it in
    /// its place.
    func read<Found>(_ find: (inout Replica) -> Found) -> Found { find(&replica) }

    /// How much room there is: once a second, and while there is work much more often.
    private func measureDisk(now: Instant) throws {
        guard now.nanoseconds(since: measuredAt) >= 20_000_000 else { return }
        measuredAt = now
        diskDeadline = now.advanced(byNanoseconds: 1_000_000_000)
        let (free, total) = try disk.room()
        replica.measured(free: free, total: total, &turn)
        if space.isDue(now: now) { space.start(read { $0.spaceSurvey(at: Self.wall) }, now: now) }
        commitMarks.offer(read { $0.commitMark }, now: now)
        inProcessPort?.logEnd = read { $0.catalogue.nextSequence.value }
        replica.host.oldHosts = oldHosts.hosts(now: now)
        if restartCheck.look(at: connections.links, now: now) {
            replica.host.disabledUnit = restartCheck.disabledUnit
            replica.host.unresolvedAddresses = restartCheck.unresolvedAddresses
        }
        replica.certificateEnd = connections.security.certificates.first?.end ?? 0
        monitor?.note(read { $0.status(now: now) }, now: now)
        Supervisor.present.beat(Self.loopName, now: now.nanoseconds)
        certificateWatch.look(at: connections.security.certificates, now: now, wall: turn.wall, log)
    }

    /// The room of a removed file comes back when nobody has it open.
    private func letGoOfFiles() {
        for source in sources { source.closeFiles() }
        readers.put(.letGo)
        logThread.letGo()
    }

    /// A table of the index was damaged and is removed; it is built again when all is opened anew.
    private func reopen(_ reason: String) {
        log.write(.warning, "opens its files anew: an index table is damaged", [("why", reason)])
        wantsReopening = true
    }

    /// Returns when no thread of this server touches a file any more.
    private func stopThreads() {
        room.end()
        logThread.stop()
        maintenance.stop()
        commitMarks.stop(storing: read { $0.commitMark })
        readers.put(.stop)
    }

    /// A leader hands over before it stops, so that nobody has to wait for an election; at most for
    /// an election timeout, which is how long the others would take without it.
    private func prepareStop(now: Instant) {
        guard stopDeadline == nil else { return }
        let isHandingOver = replica.handOver(&turn)
        let patience = replica.settings.consensus.electionTimeoutNanoseconds
        stopDeadline = now.advanced(byNanoseconds: isHandingOver ? patience : 0)
    }

    private func take(_ message: Message, now: Instant) throws {
        switch message {
        case .written(let count): replica.written(count, &turn)
        case .failed(let error):
            throw NodeFailure(
                "\(error.operation) of \(error.file) failed with errno \(error.code); "
                    + "nothing more is acknowledged until the node is started again")
        case .maintained(.success(let report)):
            if report.mayRemoveFiles { letGoOfFiles() }
            if case .compaction(.swapped(_, let manifest, _)) = report {
                readers.put(.follow(manifest))
            }
            replica.maintained(report, &turn)
        case .maintained(.failure(.corrupt(let file, _, .indexTable))): reopen(file)
        case .maintained(.failure(let failure)): throw NodeFailure("the archive: \(failure)")
        case .read(.answer(let destination, let frame)):
            for piece in frame { connections.send(piece, to: destination, for: self, now: now) }
        case .read(.unsettled(let rows)):
            ReadCrash.blaming(rows.fingerprint) { replica.settle(rows, &turn) }
        case .read(.crashed(let read)): connections.reportCrash(in: read)
        case .read(.failed(let failed)): replica.readFailed(failed, &turn)
        case .read(.unusableColumns(let files)): replica.note(files)
        case .read(.found(let finding)): replica.noteFetch(finding, &turn)
        case .surveyed(let result, let setAside):
            if let setAside { replica.setAside = setAside }
            space.finish(now: now)
            replica.surveyed(result)
        case .stop: prepareStop(now: now)
        }
    }

    /// Hands tasks to the log writer, frames to the sockets and reads to the readers.
    private func carryOut(now: Instant) throws {
        if !turn.tasks.isEmpty {
            clientWrites.note(turn.tasks, now: now)
            logThread.perform(turn.tasks)
        }
        for frames in turn.frames {
            connections.send(frames.bytes, to: frames.destination, for: self, now: now)
        }
        for read in turn.reads { readers.put(.rows(read)) }
        for fetch in turn.fetches { readers.put(.fetch(fetch)) }
        for task in turn.maintenance { maintenance.tasks.put(task) }
        for notice in turn.notices { write(notice) }
        let failure = turn.failure
        if turn.wantsReopening { wantsReopening = true }
        turn.clear()
        connections.flush(for: self, now: now)
        if case .index(let reason) = failure { return reopen(reason) }
        if let failure { throw NodeFailure("the node stops: \(failure)") }
    }
}
