import Bytes
import Compaction
import Consensus
import Crypto
import Ledger
import PeerWire
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// Logs with rules below `LogRules.minimum`, as the releases with those rules left them.
struct RaisingTests {
    private static let oldRules: [LogRules] = LogRules.allCases.filter { $0 < .minimum }

    @Test(arguments: oldRules)
    func `a leader serves only once a majority has the raise`(rules: LogRules) throws {
        var node = try ScriptedNode(members: 3, rules: rules)
        try node.lead()
        try node.run { $0.replica.catalogue.lastHeader?.kind == .upgrade }
        try node.submit(1, [.init(note: 1)])
        node.command(1, .look(at: []))
        node.turn()
        try node.write()
        #expect(try node.answers().map(\.outcome) == [.none])
        #expect(try node.replies().map(\.outcome) == [.none])
        #expect(node.replica.rules == rules && !node.replica.serves)
        #expect(node.replica.catalogue.lastIndex == LogIndex(3), "genesis, no-op and raise")

        try node.run(until: \.replica.serves)
        #expect(node.replica.ledger.rules == RulesInForce(.minimum, since: LogIndex(3)))
        let event = #""changes":{"rules":{"old":\#(rules.rawValue),"new":8}}"#
        #expect(node.disk.holds(event))
    }

    @Test(arguments: oldRules)
    func `a log is raised once, wherever its node is killed`(rules: LogRules) throws {
        var node = try ScriptedNode(members: 1, rules: rules)
        node.now = node.replica.consensus.nextDeadline()
        node.turn()
        var disks: [SimulatedDisk] = []
        while !node.replica.serves, disks.count < 20 {
            _ = try node.round()
            disks.append(SimulatedDisk(copying: node.disk))
        }
        #expect(node.replica.serves && disks.count > 1)
        for disk in disks {
            var again = try ScriptedNode(on: disk, settings: node.settings)
            try again.lead()
            #expect(again.replica.serves && again.replica.rules == .minimum)
            #expect(again.replica.ledger.nextSequence == Sequence(1), "one event")
        }
    }

    @Test func `the previous release's rules stay until an administrator finishes`() throws {
        var node = try ScriptedNode(members: 1, rules: .minimum)
        try node.lead()
        #expect(node.replica.serves && node.replica.ledger.rules == RulesInForce(.minimum))
    }

    @Test(arguments: [(LogRules.v7, PeerVersion.v10, true), (.v7, .v11, false), (.v8, .v10, false)])
    func `a follower asks for the lead only if its leader will not raise the log`(
        rules: LogRules, leader: PeerVersion, asks: Bool
    ) throws {
        var node = try ScriptedNode(members: 3, rules: rules)
        node.replica.greeted(
            by: Handshake(
                role: .node, clusterID: ScriptedNode.cluster, node: NodeID(2),
                incarnation: Identifier(high: 2, low: 1),
                versions: PeerVersion.v10.rawValue...leader.rawValue))
        try node.follow(.noOperation)
        node.pass(300)
        node.turn()
        #expect(node.replica.log.placement.own.gateways == (asks ? .max : 0))
    }

    @Test(arguments: oldRules)
    func `a follower keeps a tree if its rules have one`(rules: LogRules) throws {
        var node = try ScriptedNode(members: 3, rules: rules)
        try node.follow(.noOperation)
        // Without its tree, a node would take over a forged archive.
        #expect((node.replica.tree.report != nil) == (rules >= .v3))
        #expect(node.replica.nextDeadline() > node.now, "it does not spin")
        try node.followRaise()
        #expect(node.replica.tree.report != nil)
    }

    // MARK: Work that was under way

    @Test(arguments: oldRules)
    func `a compaction ends after the raise, wherever it was stopped`(rules: LogRules) throws {
        let entries = try RecordedNodeTests.entries(RecordedNodeTests.files(of: rules))
        let order = try #require(entries.firstIndex { $0.header.kind == .seal }) + 1
        for last in order..<entries.count {
            let stopped = try Self.follower(of: entries[...last])
            // Until the upgrade is finished, `latest` takes no step that a reader could suffer from.
            let completes =
                stopped.replica.ledger.directory.subscriptions.isEmpty
                || entries[...last].contains { $0.header.kind == .compactDone }
            let node = try stopped.restartedAsLeader()
            let result = node.replica.ledger.retention.lastResult
            #expect(result?.outcome == (completes ? .completed : .stopped), "entry \(last + 1)")
            let generation = try #require(node.replica.catalogue.archive.segments.first).generation
            #expect((generation > 0) == completes, "entry \(last + 1)")
        }
    }

    @Test(arguments: oldRules)
    func `an open step keeps the stops of late starts as its own rules did`(rules: LogRules) throws
    {
        let entries = try RecordedNodeTests.entries(RecordedNodeTests.files(of: rules))
        let last = try #require(entries.firstIndex { $0.header.kind == .compact })
        var node = try Self.follower(of: entries[...last])
        try node.followRaise()
        let step = try #require(node.replica.ledger.retention.open)
        #expect(CompactionRules(step, node.replica.ledger)?.keepsStops == (rules >= .v6))
    }

    @Test func `a compaction by age completes after a long stop, and blames no clock`() throws {
        var stopped = try ScriptedNode(members: 3, rules: .v7)
        try stopped.followEvent("old")
        // A run leaves the newest sealed segment alone.
        for _ in 0..<2 {
            try stopped.follow(.noOperation)
            try stopped.follow(.seal(nil))
        }
        try stopped.followCommand(
            .compact(CompactionOrder(policy: .newerThan, keptMicroseconds: 1, sealsFirst: false)))
        let run = try #require(stopped.replica.ledger.retention.run)
        let step = Records.Compaction(next: run, stopped.replica.log, now: stopped.now)
        try stopped.follow(.compact(try #require(step)))
        try #require(stopped.replica.ledger.retention.open != nil)
        stopped.pass(3_600_000)
        let node = try stopped.restartedAsLeader()
        #expect(node.replica.ledger.retention.lastResult?.outcome == .completed)
        #expect(node.replica.archive.compacting.withheld == nil)
    }

    enum ErasureStage: CaseIterable, Comparable {
        case ordered, sealed, stepOpen
    }

    @Test(arguments: oldRules, ErasureStage.allCases)
    func `an erasure removes its bytes after the raise`(rules: LogRules, stage: ErasureStage) throws
    {
        var stopped = try ScriptedNode(members: 3, rules: rules)
        for id in ["event-that-goes", "event-that-stays"] { try stopped.followEvent(id) }
        try stopped.followErasure(of: "event-that-goes")
        if stage >= .sealed {
            for _ in 0..<2 {
                try stopped.follow(.noOperation)
                try stopped.follow(.seal(nil))
            }
        }
        if stage >= .stepOpen {
            try stopped.follow(.compact(Self.erasureStep(of: stopped)))
            #expect(stopped.replica.ledger.retention.open != nil)
        }
        #expect(stopped.disk.holds("event-that-goes"))
        let node = try stopped.restartedAsLeader()
        #expect(!node.disk.holds("event-that-goes") && node.disk.holds("event-that-stays"))
    }

    @Test(arguments: [LogRules.v1, .v2])
    func `a user who was deleted under older rules leaves the files`(rules: LogRules) throws {
        var stopped = try ScriptedNode(members: 3, rules: rules)
        try stopped.followChange(.createUser(UserRow(id: UserID(10), email: "ada@example.com")))
        try stopped.followChange(.createUser(UserRow(id: UserID(11), email: "bob@example.com")))
        try stopped.followChange(.deleteUser(UserID(10)))
        #expect(stopped.disk.holds("ada@example.com"))
        var node = try stopped.restartedAsLeader()
        // Searching all files in each round would take most of a minute.
        var (looks, isGone) = (0, false)
        try node.run { node in
            looks += 1
            if looks % 50 == 0 { isGone = !node.disk.holds("ada@example.com") }
            return isGone
        }
        #expect(node.disk.holds("bob@example.com"))
    }

    /// The step that a leader with the node's rules proposed for an erasure in the first segment.
    private static func erasureStep(of node: ScriptedNode) throws -> Records.Compaction {
        let segment = try #require(node.replica.catalogue.archive.segments.first)
        let retention = node.replica.ledger.retention
        return Records.Compaction(
            inputs: [segment.digest], cut: retention.sealedSequence,
            policy: CompactionPolicy.erasures.rawValue, policyVersion: retention.version,
            timeBound: Timestamp(microseconds: .max), generation: 1,
            erasureBound: node.replica.rules >= .v4 ? segment.lastIndex : nil,
            shortensDigests: node.replica.rules >= .v6)
    }

    private static func follower(of entries: ArraySlice<Entry>) throws -> ScriptedNode {
        let cluster = try Genesis(entries[0]).clusterID
        let founded = try SimulatedNode(place: 0, genesis: entries[0], cluster: cluster)
        var node = try ScriptedNode(on: founded.disk, settings: ReplicaSettings(), cluster: cluster)
        for entry in entries.dropFirst() { try node.follow(entry) }
        return node
    }
}

extension ScriptedNode {
    /// Lets time pass until the condition holds. Node 2 does whatever this node has done; node 3 is down.
    mutating func run(until isReached: (ScriptedNode) -> Bool) throws {
        for _ in 0..<1_000 where !isReached(self) {
            pass(100)
            turn()
            try write()
            if isReached(self) { return }
            acknowledge()
            if let own = replica.archive.report(replica.log) { report(from: 2, own) }
        }
        try #require(isReached(self))
    }

    /// The node after a restart and an election, once its log is raised and no removal is pending.
    func restartedAsLeader() throws -> ScriptedNode {
        var node = try ScriptedNode(
            on: disk, settings: settings, cluster: replica.identity.clusterID)
        node.now = now
        try node.lead()
        try node.run { node in
            let replica = node.replica
            return replica.serves && replica.ledger.retention.isIdle
                && replica.ledger.hasRemovalBaseline && replica.archive.compacting.isSettled
        }
        #expect(node.replica.rules == .minimum)
        return node
    }

    // MARK: Following node 2, which has the log's old rules

    /// Receives the entry as committed, at the entry's time.
    mutating func follow(_ entry: Entry) throws {
        now = max(now, Instant(nanoseconds: UInt64(entry.header.timestamp.microseconds) * 1_000))
        let request = AppendRequest(
            term: entry.header.term, previous: replica.catalogue.lastPosition,
            entries: [
                EntryDescriptor(position: entry.header.position, byteCount: entry.bytes.count)
            ], commit: entry.header.index, readContext: 0)
        receive(.appendRequest(request), entries: [entry], from: 2)
        try write()
    }

    mutating func follow(
        _ kind: EntryKind, record: [UInt8] = [], revision: Revision = Revision(1),
        rest: [UInt8] = []
    ) throws {
        var body = record
        if !record.isEmpty {
            RecordEncoder.decide(revision: revision, salts: replica.log.salts, at: 0, in: &body)
        }
        pass(300)
        try follow(
            Entry(
                kind: kind, term: max(replica.consensus.term, Term(1)),
                after: replica.catalogue.lastHeader, recordCount: record.isEmpty ? 0 : 1,
                timestamp: wall, body: body + rest))
    }

    mutating func follow(_ payload: ControlPayload, record: [UInt8] = []) throws {
        var rest: [UInt8] = []
        payload.append(to: &rest)
        try follow(payload.kind, record: record, rest: rest)
    }

    fileprivate mutating func followRaise() throws {
        try follow(
            .upgrade(applyRules: LogRules.minimum.rawValue), record: FiledRecord.automaticUpgrade)
    }

    fileprivate mutating func followEvent(_ id: String) throws {
        let content = EventDraft.content(
            uniqueID: Array(id.utf8), note: 1, padding: 10, token: Self.administrator, hash: hash)
        try follow(.events, record: content.draft)
    }

    fileprivate mutating func followChange(_ change: DirectoryChange) throws {
        try followCommand(.directory(change))
    }

    mutating func followCommand(_ change: DirectoryCommand.Change) throws {
        let request = Identifier(high: 1, low: replica.catalogue.lastIndex.value)
        var command: [UInt8] = []
        DirectoryCommand(request: request, author: Self.administrator, change: change)
            .append(to: &command)
        let record = FiledRecord("users/update", subject: "", writtenBy: "test").stored
        try follow(.directory, record: try #require(record), rest: command)
    }

    fileprivate mutating func followErasure(of id: String) throws {
        let uniqueID = Array(id.utf8)
        let erasure = Erasure(
            request: Identifier(high: 1, low: 1), author: Self.administrator,
            closedMark: replica.ledger.mark(of: uniqueID), uniqueID: uniqueID, reason: "asked")
        let record = FiledRecord("events/erase", subject: "", writtenBy: "test").stored
        try follow(.erase(erasure), record: try #require(record))
    }
}

extension SimulatedDisk {
    fileprivate func holds(_ text: String) -> Bool {
        names.contains { contents(of: $0)?.firstRange(of: Array(text.utf8)) != nil }
    }
}
