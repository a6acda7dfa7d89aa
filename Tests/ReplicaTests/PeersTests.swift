import Consensus
import PeerWire
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// Tests of the state that a node announces when it opens a connection.
struct PeersTests {
    @Test func `a node that cuts its log for a new leader does not look like one that went back`()
        throws
    {
        var node = try ScriptedNode(members: 3)
        let genesis = try #require(node.replica.catalogue.lastHeader)
        func hear(_ term: UInt64, from leader: UInt32) {
            let entry = Entry(
                kind: .noOperation, term: Term(term), after: genesis,
                timestamp: Timestamp(microseconds: Int64(term)))
            let descriptor = EntryDescriptor(
                position: entry.header.position, byteCount: entry.bytes.count)
            node.receive(
                .appendRequest(
                    AppendRequest(
                        term: Term(term), previous: genesis.position, entries: [descriptor],
                        commit: genesis.index, readContext: 0)), entries: [entry], from: leader)
        }
        hear(1, from: 2)
        try node.write()
        let acknowledged = node.replica.claim
        #expect(acknowledged.last == LogPosition(term: Term(1), index: LogIndex(2)))
        // The vote of the new term is not on the disk yet, and the leader of the old one leads on.
        hear(2, from: 3)
        let claim = node.replica.claim
        #expect(claim.term > acknowledged.term || claim.last >= acknowledged.last)
    }
}
