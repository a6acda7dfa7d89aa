import Bytes
import Columns
import Consensus
import Crypto
import Ledger
import Maintenance
import PeerWire
import Reading
import Records
import RevisionTables
import SegmentLog

@testable import Replica
@testable import Simulation

/// One real node on a simulated disk; the test is its clock, its log writer and its peers.
struct ScriptedNode {
    static let cluster = Identifier(high: 7, low: 9)
    static let administrator = TokenID(1)
    static let gateway = ClientID(70)

    let disk: SimulatedDisk
    /// The reader's.
    var source: ArchiveSource<SimulatedDisk>
    let settings: ReplicaSettings
    var replica: Replica
    var writer: LogWriter<SimulatedDisk>
    var persist: PersistWriter<SimulatedDisk>
    var maintainer: Maintainer<SimulatedDisk>
    /// The turn that is under way; set its wall clock for one input, or `clockAhead` for all.
    var current = Turn()
    var now = Instant(nanoseconds: 1_000_000_000) {
        didSet { setClocks() }
    }
    /// Microseconds that the wall clock is ahead of the other one.
    var clockAhead: Int64 = 0 {
        didSet { setClocks() }
    }
    var wall: Timestamp {
        Timestamp(microseconds: Int64(now.nanoseconds / 1_000) + clockAhead)
    }
    /// Handed to the log writer and not yet written.
    var tasks: [LogTask] = []
    var maintenance: [MaintenanceTask] = []
    /// Whether the maintainer never finishes a task about column files.
    var stallsColumnTasks: Bool = false
    var reads: [ReadJob] = []
    /// Events and commands that tests of owners have sent.
    var posts: UInt64 = 0
    /// Frames that were sent: to whom, and one frame.
    var sent: [(to: Destination, bytes: [UInt8])] = []
    let hash = SHA256()
    var leaf = Leaf(hash: SHA256())

    /// The first of `members`, as it is founded.
    init(
        members count: Int, segmentBytes: Int = 64 * 1_024, isJoining: Bool = false,
        rules: LogRules = .newest, columns: ColumnSettings? = nil
    ) throws {
        let members = (1...count).map { Member(id: NodeID(UInt32($0)), address: "n\($0):1") }
        let token = TokenRow(
            id: Self.administrator, kind: .administrator, application: "t", name: "t",
            permissions: ["*"], secretDigest: [UInt8](repeating: 0, count: 32),
            createdAt: Timestamp(microseconds: 0))
        let genesis = Genesis(
            clusterID: Self.cluster, members: members, administrator: token, rules: rules
        ).entry(createdAt: Timestamp(microseconds: 0))
        let founded = try SimulatedNode(
            place: 0, genesis: genesis, cluster: Self.cluster, isJoining: isJoining)
        var settings = ReplicaSettings()
        settings.log = LogSettings(segmentBytes: segmentBytes)
        settings.columns = columns
        try self.init(on: founded.disk, settings: settings)
    }

    init(
        on disk: SimulatedDisk, settings: ReplicaSettings, cluster: Identifier = Self.cluster
    ) throws {
        self.disk = disk
        source = ArchiveSource(disk: disk, columns: settings.columns)
        self.settings = settings
        let recovered = try LogDirectory.recover(
            disk: disk, clusterID: cluster, settings: settings.log)
        let index = try IndexTables.start(
            recovered.catalogue.archive, disk: disk, seed: RevisionKey.Seed(3),
            format: StateTable.indexFormat(recovered.state))
        replica = try Replica(
            recovered: recovered, source: ArchiveSource(disk: disk),
            index: DiskArchiveIndex(index.tables, disk: disk), settings: settings,
            key: [UInt8](repeating: 5, count: 32), seed: 3, now: now)
        writer = LogWriter(disk: disk, settings: settings.log, recovered: recovered)
        persist = PersistWriter(disk: disk, recovered: recovered)
        maintainer = Maintainer(
            disk: disk, manifest: recovered.catalogue.archive, tables: index.tables)
        setClocks()
    }

    private mutating func setClocks() {
        current.now = now
        current.wall = wall
    }

    /// A leader with 60 events, most in several archived segments. `changed`: one with another unique_id.
    static func withArchive(members: Int = 3, changed: Int? = nil) throws -> ScriptedNode {
        var node = try ScriptedNode(members: members, segmentBytes: 4_096)
        try node.lead()
        node.acknowledge()
        for number in 0..<60 {
            let id = (number == changed ? "x" : "e") + "\(number)"
            try node.submit(UInt64(number + 1), [.init(id: id, note: number)])
            node.turn()
            try node.write()
            node.acknowledge()
        }
        try node.settle()
        return node
    }

    // MARK: Turns

    mutating func turn() {
        repeat {
            replica.endTurn(&current)
            replica.checkInvariants()
            tasks += current.tasks
            reads += current.reads
            maintenance += current.maintenance
            for frames in current.frames { split(frames) }
            precondition(current.failure == nil, "\(String(describing: current.failure))")
            let wantsTurn = current.wantsTurn
            current.clear()
            if !wantsTurn { return }
        } while true
    }

    private mutating func split(_ frames: Turn.Frames) {
        var offset = 0
        while offset < frames.bytes.count {
            let length = Int(frames.bytes.span.littleEndian(UInt32.self, at: offset))
            let end = offset + Frame.headerByteCount + length
            sent.append((frames.destination, Array(frames.bytes[offset..<end])))
            offset = end
        }
    }

    /// The log writer and the maintainer do what they were handed, until there is no more.
    mutating func write() throws {
        while !tasks.isEmpty || !maintenance.isEmpty {
            let work = tasks
            tasks = []
            try writer.perform(work, marking: &persist)
            if !work.isEmpty { replica.written(work.count, &current) }
            turn()
            let files = maintenance
            maintenance = []
            for task in files {
                if case .columns = task, stallsColumnTasks { continue }
                replica.maintained(try maintainer.perform(task, within: settings.budget), &current)
            }
            turn()
        }
    }

    /// One round of the log writer and of the maintainer: what they hand on waits for the next. Says
    /// what the maintainer reported.
    mutating func round() throws -> [MaintenanceReport] {
        let work = tasks
        tasks = []
        try writer.perform(work, marking: &persist)
        if !work.isEmpty { replica.written(work.count, &current) }
        turn()
        let files = maintenance
        maintenance = []
        var reports: [MaintenanceReport] = []
        for task in files {
            if case .columns = task, stallsColumnTasks { continue }
            let report = try maintainer.perform(task, within: settings.budget)
            reports.append(report)
            replica.maintained(report, &current)
        }
        turn()
        return reports
    }

    /// Lets what was sealed be archived.
    mutating func settle() throws {
        for _ in 0..<8 {
            try write()
            acknowledge()
        }
    }

    mutating func pass(_ milliseconds: UInt64) {
        now = now.advanced(byNanoseconds: milliseconds * 1_000_000)
    }

    // MARK: Peers

    /// `entries`: those that an append names.
    mutating func receive(_ message: Message, entries: [Entry] = [], from peer: UInt32) {
        var bytes: [UInt8] = []
        ConsensusFrames.append(message, entries: entries, to: &bytes)
        let kind = FrameKind(rawValue: bytes[4]) ?? .hello
        replica.receive(
            kind, Frame.headerByteCount..<bytes.count, in: bytes.span, from: NodeID(peer), &current)
        turn()
    }

    /// Lets peers answer what was asked of them, from their disks, until nothing more is asked. They hold
    /// what `catalogue` says, or else what this node's does.
    mutating func fetch(
        from peers: [UInt32: SimulatedDisk], holding catalogue: Catalogue? = nil
    ) throws {
        for _ in 0..<40 {
            try write()
            let frames = sent
            sent.removeAll { frame in
                if case .peer = frame.to { true } else { false }
            }
            for frame in frames {
                guard case .peer(let peer) = frame.to, let disk = peers[peer.value],
                    frame.bytes[4] == FrameKind.fetch.rawValue
                else { continue }
                try answer(
                    frame.bytes, from: peer, disk, holding: catalogue ?? replica.catalogue)
            }
            pass(50)
            turn()
        }
    }

    /// The peer answers what `question` asks, from its disk.
    mutating func answer(
        _ question: [UInt8], from peer: NodeID, _ disk: SimulatedDisk, holding held: Catalogue
    ) throws {
        let job = FetchJob(
            destination: .peer(NodeID(1)),
            fetch: try Fetch(Frame.headerByteCount..<question.count, question.span),
            catalogue: held,
            standing: LogStanding(term: Term(1), leads: false, last: held.lastPosition),
            partBytes: settings.filePartBytes)
        var answer: [UInt8] = []
        job.run(ArchiveSource(disk: disk), into: &answer)
        replica.receive(
            .fetched, Frame.headerByteCount..<answer.count, in: answer.span, from: peer, &current)
        turn()
    }

    /// Makes this node the leader, with the vote of node 2 where one is needed.
    mutating func lead() throws {
        now = max(now, replica.consensus.nextDeadline())
        turn()
        let term = Term(replica.consensus.term.value)
        if replica.members.count > 1 {
            receive(.preVoteResponse(term: term.next, granted: true), from: 2)
            try write()
            receive(.voteResponse(term: term.next, granted: true), from: 2)
        }
        try write()
    }

    /// Node 2 has everything that the log holds, and has heard the latest read round.
    mutating func acknowledge(readContext: UInt64 = .max >> 1, by peer: UInt32 = 2) {
        receive(
            .appendResponse(
                AppendResponse(
                    term: replica.consensus.term,
                    result: .matched(through: replica.catalogue.lastPosition),
                    readContext: readContext)), from: peer)
    }

    /// How far a peer is with a compaction.
    mutating func report(from peer: UInt32, _ report: CompactionReport) {
        var payload: [UInt8] = []
        report.append(to: &payload)
        replica.receive(
            .compactionReport, 0..<payload.count, in: payload.span, from: NodeID(peer), &current)
        turn()
    }

    /// Another node leads the next term.
    mutating func stepDown() {
        let term = replica.consensus.term.next
        receive(.voteRequest(term: term, last: LogPosition(term: term, index: .zero)), from: 3)
        receive(
            .appendRequest(
                AppendRequest(
                    term: term, previous: LogPosition(term: .zero, index: LogIndex(1)),
                    entries: [], commit: LogIndex(1), readContext: 0)), from: 3)
    }

    // MARK: A gateway

    struct Event {
        var id = "a"
        var note: Int
        var expected: Revision?
        var token = ScriptedNode.administrator
    }

    /// Sends a submit without ending the turn.
    mutating func submit(
        _ batch: UInt64, _ events: [Event], oldest: UInt64? = nil,
        from client: ClientID = ScriptedNode.gateway
    ) throws {
        var payload: [UInt8] = []
        Submit.begin(batch: batch, in: &payload)
        for event in events {
            let content = EventDraft.content(
                uniqueID: Array(event.id.utf8), note: event.note, padding: 10,
                token: event.token, hash: hash)
            Submit.appendItem(expected: event.expected, to: &payload)
            payload += content.draft
        }
        if let oldest { Submit.setOldest(oldest, at: 0, in: &payload) }
        try replica.submit(0..<payload.count, in: payload.span, from: client, &current)
    }

    mutating func query(_ id: UInt64, _ subject: Query.Subject) {
        replica.query(
            Query(id: id, consistency: .linearizable, subject: subject), from: Self.gateway,
            &current)
    }

    mutating func command(_ id: UInt64, _ change: DirectoryCommand.Change) {
        var record: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: "a", subject: "s", details: Array("{}".utf8), application: "t",
            writtenBy: Self.administrator.description, to: &record)
        let command = DirectoryCommand(
            request: Identifier(high: 1, low: id), author: Self.administrator, change: change)
        replica.command(
            CommandRequest(id: id, record: record, command: command), from: Self.gateway, &current)
    }

    /// Asks for node `target` to lead, without ending the turn.
    mutating func transfer(
        _ id: UInt64, to target: UInt32, author: TokenID = ScriptedNode.administrator
    ) {
        replica.cluster(
            ClusterCommand(id: id, author: author, action: .transfer(to: NodeID(target))),
            from: Self.gateway, &current)
    }

    /// Asks something about the cluster, as an administrator.
    mutating func ask(_ id: UInt64, _ action: ClusterCommand.Action) {
        replica.cluster(
            ClusterCommand(id: id, author: Self.administrator, action: action), from: Self.gateway,
            &current)
    }

    mutating func clusterReplies() throws -> [ClusterReply] {
        try take(.clusterAnswer).map { try ClusterReply(0..<$0.count, $0.span) }
    }

    /// Takes the frames of `kind` that were sent to gateways.
    mutating func take(_ kind: FrameKind) -> [[UInt8]] {
        func isWanted(_ frame: (to: Destination, bytes: [UInt8])) -> Bool {
            guard case .client = frame.to else { return false }
            return frame.bytes[4] == kind.rawValue
        }
        defer { sent.removeAll(where: isWanted) }
        return sent.filter(isWanted).map { Array($0.bytes.dropFirst(Frame.headerByteCount)) }
    }

    struct Answer: Equatable {
        let batch: UInt64
        let outcome: Receipts.Outcome
        let receipts: [Receipt]
    }

    mutating func answers() throws -> [Answer] {
        try take(.receipts).map { payload in
            let head = try Receipts.Head(0..<payload.count, payload.span)
            return Answer(
                batch: head.batch, outcome: head.outcome,
                receipts: try (0..<head.count).map { try head.receipt($0, payload.span) })
        }
    }

    /// The reader does what it was handed.
    private mutating func runReads() {
        while !reads.isEmpty {
            let job = reads.removeFirst()
            switch job.run(source, leaf: &leaf) {
            case .answered(let frame): sent.append((.client(job.client), frame.reduce([], +)))
            case .unsettled(let rows):
                replica.settle(rows, &current)
                turn()
            case .failed(let failed):
                replica.readFailed(failed, &current)
                turn()
            }
            guard let unusable = source.columns?.takeUnusable() else { continue }
            replica.note(unusable)
            turn()
        }
    }

    /// The text of the answers to queries.
    mutating func texts() throws -> [(outcome: RowsHead.Outcome, lines: [String])] {
        runReads()
        return try take(.rows).map { payload in
            var range = 0..<0
            let head = try RowsHead(0..<payload.count, payload.span, rows: &range)
            let text = String(decoding: payload[range], as: UTF8.self)
            return (head.outcome, text.split(separator: "\n").map { String($0) })
        }
    }

    mutating func slices() throws -> [Slice] {
        runReads()
        return try take(.rows).map { payload in
            var range = 0..<0
            let head = try RowsHead(0..<payload.count, payload.span, rows: &range)
            return try Slice(head: head, range, payload.span)
        }
    }

    /// The lines of each response to a slice in the form `rows`.
    mutating func sliceLines() throws -> [[String]] {
        try slices().map {
            String(decoding: $0.rows, as: UTF8.self).split(separator: "\n").map { String($0) }
        }
    }

    mutating func sliceRows() throws -> [(head: RowsHead, rows: [History.Row])] {
        try slices().map { ($0.head, RowReading.rows(of: $0.rows)) }
    }

    mutating func rows() throws -> [(head: RowsHead, rows: [History.Row])] {
        runReads()
        return try take(.rows).map { payload in
            var range = 0..<0
            let head = try RowsHead(0..<payload.count, payload.span, rows: &range)
            return (head, RowReading.rows(of: Array(payload[range])))
        }
    }

    /// How many rows of the unique_id the index has.
    func rowCount(of id: [UInt8]) throws -> Int {
        var count = 0
        let key = RevisionKey(id.span, 0..<id.count, seed: replica.log.index.seed)
        try replica.log.index.visit(key, in: .zero..<Sequence(.max), .newestFirst) { _ in
            count += 1
            return true
        }
        return count
    }

    mutating func replies() throws -> [CommandReply] {
        try take(.commandAnswer).map { try CommandReply(0..<$0.count, $0.span) }
    }
}
