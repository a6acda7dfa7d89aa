import Records
import Testing

@testable import Consensus
@testable import Replica

struct CommitAnnouncementTests {
    @Test func `only the commit of events waits for the next append`() throws {
        var node = try ScriptedNode(members: 3)
        func isAnnounced(_ node: inout ScriptedNode) throws -> Bool {
            node.turn()
            try node.write()
            node.acknowledge()
            let consensus: Consensus = node.replica.consensus
            return consensus.progress.first?.sentCommit == consensus.commitIndex
        }
        try node.lead()
        #expect(try isAnnounced(&node))
        try node.settle()
        // The first events may come with a reading of the clock.
        for number in 1...2 {
            try node.submit(UInt64(number), [.init(note: number)])
            let wasAnnounced: Bool = try isAnnounced(&node)
            if number == 2 { #expect(!wasAnnounced) }
        }
        node.replica.log.seal(&node.current)
        #expect(try isAnnounced(&node))
    }
}
