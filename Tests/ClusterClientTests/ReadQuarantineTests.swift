import PeerWire
import Records
import Testing

@testable import ClusterClient

struct ReadQuarantineTests {
    private static func read(host: String, from: UInt64 = 0) -> Query.Subject {
        var filter = EventFilter()
        filter.hostName = Array(host.utf8)
        return .slice(
            SliceRequest(
                from: Sequence(from), until: nil, form: .rows, byteLimit: 100, filter: filter))
    }

    /// Node 1 has crashed in a read of host "a", and node 2 leads.
    private func afterCrash() -> ScriptedCluster {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        #expect(cluster.ask(Self.read(host: "a")) == [1])
        cluster.client.crashed(NodeID(1), in: ReadFingerprint(Self.read(host: "a")))
        cluster.client.lost(NodeID(1))
        cluster.lead(2, term: 2)
        #expect(cluster.turn().isEmpty)
        #expect(cluster.delivered() == ["1 crashed node 1"])
        return cluster
    }

    @Test func `a read that crashed a node is refused when it is resumed, and others go on`() {
        var cluster = afterCrash()
        #expect(cluster.ask(Self.read(host: "a", from: 500)) == [])
        #expect(cluster.delivered() == ["1 crashed node 1"])
        #expect(cluster.ask(Self.read(host: "b")) == [2])
    }

    @Test func `it gets another try only when the node has been back for a minute`() {
        var cluster = afterCrash()
        let minute = ReadQuarantine.recoveryNanoseconds
        _ = cluster.turn(after: 100 * minute)
        #expect(cluster.ask(Self.read(host: "a")) == [])
        cluster.client.opened(NodeID(1))
        _ = cluster.turn()
        _ = cluster.turn(after: minute - 1)
        cluster.client.lost(NodeID(1))
        cluster.client.opened(NodeID(1))
        _ = cluster.turn()
        _ = cluster.turn(after: minute - 1)
        #expect(cluster.ask(Self.read(host: "a")) == [])
        _ = cluster.turn(after: 1)
        #expect(cluster.ask(Self.read(host: "a")) == [2])
    }

    @Test func `a read that crashed twice gets no third try`() {
        var cluster = afterCrash()
        cluster.client.crashed(NodeID(2), in: ReadFingerprint(Self.read(host: "a")))
        cluster.client.lost(NodeID(2))
        for node in [NodeID(1), NodeID(2)] { cluster.client.opened(node) }
        cluster.lead(3, term: 3)
        _ = cluster.turn()
        _ = cluster.turn(after: 100 * ReadQuarantine.recoveryNanoseconds)
        #expect(cluster.ask(Self.read(host: "a")) == [])
        #expect(cluster.delivered() == ["1 crashed node 2"])
    }

    @Test func `removing the crashed member ends the quarantine`() {
        var cluster = afterCrash()
        cluster.client.follow([NodeID(2), NodeID(3)])
        #expect(cluster.ask(Self.read(host: "a")) == [2])
    }

    @Test func `without a report a read survives one lost node, and not two`() {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        #expect(cluster.ask(Self.read(host: "a")) == [1])
        cluster.client.lost(NodeID(1))
        cluster.lead(2, term: 2)
        #expect(cluster.turn().map(\.node) == [2])
        cluster.client.lost(NodeID(2))
        cluster.lead(3, term: 3)
        #expect(cluster.turn().isEmpty)
        #expect(cluster.delivered() == ["1 no rows"])
    }
}

extension ScriptedCluster {
    /// Returns the nodes that the read was sent to.
    fileprivate mutating func ask(_ subject: Query.Subject) -> [UInt32] {
        client.query(.linearizable, subject, exchange: ExchangeID(1), now: now)
        return turn().map(\.node)
    }
}
