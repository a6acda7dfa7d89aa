import Bytes
import Consensus
import Ledger
import PeerWire
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// Nodes and gateways of two releases, and the end of that.
struct UpgradingTests {
    private static let older = 3...LogRules.minimum.spoken.rawValue
    private static let record: [UInt8] = {
        var record: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: "cluster/upgrade", subject: "", details: Array("{}".utf8), application: "t",
            writtenBy: ScriptedNode.administrator.description, to: &record)
        return record
    }()

    private func hello(
        _ node: UInt32, _ versions: ClosedRange<UInt16> = PeerVersion.spoken
    ) -> Handshake {
        Handshake(
            role: .node, clusterID: ScriptedNode.cluster, node: NodeID(node),
            incarnation: Identifier(high: UInt64(node), low: 1), versions: versions)
    }

    /// A leader of a log with the previous release's rules, which hears both others.
    private func leader(
        third: ClosedRange<UInt16> = PeerVersion.spoken
    ) throws -> ScriptedNode {
        var node = try ScriptedNode(members: 3, rules: .minimum)
        try node.lead()
        try node.run(until: \.replica.serves)
        try settle(&node)
        node.replica.greeted(by: hello(2))
        node.replica.greeted(by: hello(3, third))
        return node
    }

    private func settle(_ node: inout ScriptedNode) throws {
        for _ in 0..<3 {
            node.acknowledge()
            node.acknowledge(by: 3)
            try node.write()
        }
    }

    private func finish(_ node: inout ScriptedNode) throws -> ClusterReply.Outcome {
        node.ask(1, .raiseRules(record: Self.record))
        node.turn()
        // What keeps the log from it may pass, and is waited for.
        for _ in 0..<6 where node.replica.rules == .minimum {
            node.pass(100)
            try settle(&node)
        }
        return try #require(try node.clusterReplies().first).outcome
    }

    private func refusal(_ node: inout ScriptedNode) throws -> String {
        guard case .refused(.olderRelease, let detail) = try finish(&node) else { return "none" }
        #expect(node.replica.rules == .minimum)
        return detail
    }

    @Test func `the rules are raised once all know them, and once alone`() throws {
        var node = try leader()
        let next = node.replica.ledger.nextSequence
        guard case .rules(let rules, wasSo: false) = try finish(&node) else {
            Issue.record("not raised")
            return
        }
        #expect(rules.version == .newest && node.replica.rules == .newest)
        #expect(node.replica.ledger.nextSequence == next.advanced(by: 1), "its event")
        #expect(try finish(&node) == .rules(rules, wasSo: true))
        #expect(node.replica.ledger.nextSequence == next.advanced(by: 1))
    }

    @Test func `whoever is older or not heard is named`() throws {
        var node = try leader(third: Self.older)
        #expect(try refusal(&node) == "Node 3 runs an older release: upgrade it.")
        node.replica.greeted(by: hello(3))
        node.replica.clientConnected(ClientID(5), speaking: LogRules.minimum.spoken, &node.current)
        #expect(try refusal(&node) == "1 gateway runs an older release: upgrade it.")
        node.replica.clientGone(ClientID(5))
        // Node 3 says nothing any more.
        for passed in 0..<10 {
            node.pass(100)
            node.turn()
            node.acknowledge()
            if passed == 3 { node.ask(1, .raiseRules(record: Self.record)) }
        }
        #expect(
            try node.clusterReplies().map(\.outcome) == [
                .refused(
                    .olderRelease,
                    detail: "Node 3 is not heard: start it, or remove it from the cluster.")
            ])
    }

    @Test func `a leader that steps down does not know whether the rules are raised`() throws {
        var node = try leader()
        node.ask(1, .raiseRules(record: Self.record))
        node.turn()
        node.stepDown()
        #expect(try node.clusterReplies().map(\.outcome) == [.unknown])
    }

    @Test func `state tables are written as the rules say`() throws {
        var node = try leader()
        func newestFormat() throws -> UInt32 {
            node.ask(2, .seal)
            node.turn()
            try settle(&node)
            _ = try node.clusterReplies()
            let seal = try #require(node.replica.catalogue.archive.segments.last).lastIndex
            let bytes = try #require(node.disk.contents(of: FileName.state(seal)))
            return bytes.span.littleEndian(at: 8)
        }
        #expect(try newestFormat() == StateFormat.current.rawValue - 1)
        _ = try finish(&node)
        #expect(try newestFormat() == StateFormat.current.rawValue)
        let again = try ScriptedNode(on: node.disk, settings: node.settings)
        #expect(again.replica.ledger.rules == node.replica.ledger.rules)
    }

    @Test func `a table of a later release is named for what it is`() throws {
        var node = try leader()
        node.ask(2, .seal)
        node.turn()
        try settle(&node)
        let seal = try #require(node.replica.catalogue.archive.segments.last).lastIndex
        var bytes = try #require(node.disk.contents(of: FileName.state(seal)))
        bytes.put(littleEndian: StateFormat.current.rawValue + 1, at: 8)
        do throws(ReplicaFailure) {
            _ = try StateTable.decode(
                StateTableFile(seal: seal, bytes: bytes), clusterID: ScriptedNode.cluster,
                index: nil)
            Issue.record("it was read")
        } catch {
            #expect("\(error)".contains("a later release wrote it"))
        }
    }

    @Test func `a clock that differs from the middle of all is told`() throws {
        var clocks = ClockWatch()
        let start = Instant(nanoseconds: 1_000_000_000)
        #expect(clocks.difference(now: start) == nil)
        clocks.read(Timestamp(microseconds: 10_000_000), now: start)
        let later = start.advanced(byNanoseconds: 500_000_000)
        clocks.note(Timestamp(microseconds: 3_500_000), of: NodeID(2), now: later)
        #expect(clocks.difference(now: later) == 3_500_000, "of two the middle is between them")
        clocks.note(Timestamp(microseconds: 3_600_000), of: NodeID(3), now: later)
        #expect(clocks.difference(now: later) == 6_900_000)
        let silent = later.advanced(byNanoseconds: ClockWatch.staleNanoseconds)
        #expect(clocks.difference(now: silent) == nil)
    }
}
