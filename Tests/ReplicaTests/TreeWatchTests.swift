import Bytes
import Crypto
import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog
import Simulation
import Testing
import Transparency
import TreeFiles

@testable import Replica

/// The tree over all events, and the checkpoints that a leader of three proposes of it.
struct TreeWatchTests {
    /// A leader that can sign, with 60 events, most of them in the archive.
    private func leader(of members: Int = 3, period: UInt64 = 20_000_000) throws -> ScriptedNode {
        let founded = try ScriptedNode.withArchive(members: members)
        var settings = founded.settings
        settings.signer = LogSigner(
            name: "log", secret: [UInt8](repeating: 1, count: Ed25519.keyByteCount))
        (settings.treeNanoseconds, settings.checkpointNanoseconds) = (10_000_000, period)
        var node = try ScriptedNode(on: SimulatedDisk(copying: founded.disk), settings: settings)
        try node.lead()
        node.acknowledge()
        return node
    }

    /// Lets the tree grow as far as the log.
    private func grow(_ node: inout ScriptedNode) throws -> TreeRoot {
        for _ in 0..<30 {
            node.pass(40)
            node.turn()
            try node.write()
            node.acknowledge()
        }
        let report = try #require(node.replica.tree.report)
        #expect(report.lastIndex == node.replica.ledger.applied)
        #expect(report.root.size == node.replica.ledger.nextSequence.value)
        return report.root
    }

    private func hear(
        _ root: TreeRoot, agreed: TreeRoot? = nil, of peer: UInt32, _ node: inout ScriptedNode
    ) {
        var payload: [UInt8] = []
        NodeHealth(disk: .unknown, clock: node.wall, tree: root, agreed: agreed).append(
            to: &payload)
        node.replica.receive(
            .nodeHealth, 0..<payload.count, in: payload.span, from: NodeID(peer), &node.current)
    }

    private func tell(_ root: TreeRoot, of peer: UInt32, to node: inout ScriptedNode) throws {
        hear(root, of: peer, &node)
        _ = try grow(&node)
    }

    @Test func `a waiting request hastens one checkpoint, once a majority has its events`() throws {
        var node = try leader(period: 3_600_000_000_000)
        func post(_ number: Int, _ node: inout ScriptedNode) throws -> TreeRoot {
            try node.submit(UInt64(100 + number), [.init(id: "more", note: number)])
            return try grow(&node)
        }
        func request(_ node: inout ScriptedNode) {
            let log: ReplicatedLog = node.replica.log
            node.replica.tree.hasten(log, now: node.now)
        }
        let first = try grow(&node)
        try tell(first, of: 2, to: &node)
        try tell(try post(1, &node), of: 2, to: &node)
        let awaited = try post(2, &node)
        request(&node)
        let later = try post(3, &node)
        #expect(node.replica.ledger.checkpoint == first)
        request(&node)
        try tell(awaited, of: 2, to: &node)
        #expect(node.replica.ledger.checkpoint == awaited)
        try tell(later, of: 2, to: &node)
        #expect(node.replica.ledger.checkpoint == awaited)
    }

    @Test func `a peer that is always ahead is compared all the same`() throws {
        var node = try leader()
        let root = try grow(&node)
        hear(root, of: 2, &node)
        try tell(TreeRoot(size: root.size + 1, hash: .zero), of: 2, to: &node)
        #expect(node.replica.ledger.checkpoint == root)
        #expect(node.replica.tree.vouched(node.replica.log) == root)
    }

    @Test func `a leader gives its log up for a majority, and not for peers that only differ`()
        throws
    {
        var node = try leader()
        let other = TreeRoot(size: 40, hash: .zero)
        for peer: UInt32 in [2, 3] { try tell(other, of: peer, to: &node) }
        #expect(try DifferenceMark.root(on: node.disk) == nil)
        #expect(node.replica.tree.vouched(node.replica.log) == nil)
        hear(other, agreed: other, of: 2, &node)
        _ = try grow(&node)
        #expect(try DifferenceMark.root(on: node.disk) == other)
    }

    @Test func `a flipped bit in the tree's files does not pass for other events`() throws {
        var node = try leader()
        let root = try grow(&node)
        try node.submit(100, (0..<300).map { .init(id: "more-\($0)", note: $0) })
        let whole = try grow(&node)
        node.disk.flipBit(8 * 100, of: FileName.tree(level: 0))
        hear(root, agreed: root, of: 2, &node)
        for _ in 0..<100 {
            node.pass(10)
            node.turn()
            try node.settle()
        }
        #expect(try grow(&node) == whole)
        #expect(try DifferenceMark.root(on: node.disk) == nil)
    }

    @Test func `what a majority has is a checkpoint, and nothing else`() throws {
        var node = try leader()
        let root = try grow(&node)
        #expect(root.size >= 60 && node.replica.ledger.checkpoint == nil)
        try tell(TreeRoot(size: 40, hash: .zero), of: 3, to: &node)
        #expect(node.replica.ledger.checkpoint == nil)
        try tell(root, of: 2, to: &node)
        #expect(node.replica.ledger.checkpoint == root)
        // It is made again from the log, and is the same.
        for file in try node.disk.list() where file.hasPrefix(FileName.treeHead) {
            try node.disk.remove(file)
        }
        var again = try ScriptedNode(
            on: SimulatedDisk(copying: node.disk), settings: node.settings)
        try again.lead()
        again.acknowledge()
        #expect(try grow(&again) == root)
    }

    @Test(arguments: [FileName.treeHead, FileName.tree(level: 0)])
    func `a tree whose files cannot be read is made again, and the node goes on`(
        file: String
    ) throws {
        var node = try leader()
        for batch in 0..<10 {
            let events = (0..<30).map { ScriptedNode.Event(id: "\(batch)-\($0)", note: $0) }
            try node.submit(UInt64(100 + batch), events)
            node.turn()
            try node.write()
            node.acknowledge()
        }
        #expect(try grow(&node).size > 300)
        func ask(_ maintainer: inout Maintainer<SimulatedDisk>, _ roots: [UInt64]) throws
            -> TreeReport
        {
            let report = try maintainer.perform(.growTree([], roots: roots, anew: false))
            guard case .tree(let tree) = report else { throw TestFailure() }
            return tree
        }
        var damaged = node.maintainer
        // Forgets what it has in memory, as a start does.
        if file == FileName.treeHead {
            damaged = Maintainer(
                disk: node.disk, manifest: damaged.manifest, tables: node.replica.log.index.tables)
        }
        node.disk.unreadableFile = file
        #expect(try ask(&damaged, [3]).lastIndex < node.replica.ledger.applied)
        node.disk.unreadableFile = nil
        var made = try ask(&damaged, [])
        for _ in 0..<60 { made = try ask(&damaged, []) }
        #expect(made.lastIndex == damaged.manifest.lastIndex)
        #expect(try ask(&node.maintainer, [made.root.size]).roots == [made.root])
    }

    private struct TestFailure: Error {}

    @Test func `a node that differs stops where the others are no majority`() throws {
        var node = try leader(of: 2)
        let root = try grow(&node)
        node.replica.log.propose(.checkpoint(size: root.size, root: .zero), &node.current)
        node.turn()
        try node.write()
        node.acknowledge()
        var failure: ReplicaFailure?
        var renewals = 0
        for _ in 0..<60 where failure == nil {
            node.pass(40)
            node.replica.endTurn(&node.current)
            let tasks = node.maintenance + node.current.maintenance
            node.maintenance = []
            node.current.clear()
            for task in tasks {
                if case .growTree(_, roots: _, anew: true) = task { renewals += 1 }
                node.replica.maintained(try node.maintainer.perform(task), &node.current)
            }
            failure = node.current.failure
        }
        #expect(renewals == 1)
        guard case .storage = failure else {
            Issue.record("\(String(describing: failure))")
            return
        }
    }
}
