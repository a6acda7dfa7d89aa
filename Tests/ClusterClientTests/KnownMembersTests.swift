import PeerWire
import Records
import Testing

@testable import ClusterClient

@Suite struct KnownMembersTests {
    private func members(_ list: [UInt32: String]) -> [Member] {
        list.keys.sorted().map { Member(id: NodeID($0), address: list[$0] ?? "") }
    }

    /// With a term, it is a serving leader's.
    private func status(
        _ list: [UInt32: String], setBy index: UInt64, term: UInt64? = nil, applied: UInt64? = nil
    ) -> NodeStatus {
        var status = NodeStatus(node: NodeID(1))
        status.serves = term != nil
        status.term = Term(term ?? 0)
        status.membersIndex = LogIndex(index)
        status.applied = LogIndex(applied ?? index)
        status.members = members(list).map {
            NodeStatus.Member(id: $0.id, address: $0.address, durable: .zero)
        }
        return status
    }

    @Test func `a follower adds members, and only a leader removes them`() {
        var known = KnownMembers(members([1: "a", 3: "c"]))
        _ = known.heard(status([1: "a", 4: "d"], setBy: 9))
        #expect(known.members == members([1: "a", 3: "c", 4: "d"]))
        _ = known.heard(status([1: "a", 4: "d"], setBy: 9, term: 2))
        #expect(known.members == members([1: "a", 4: "d"]))
    }

    @Test func `old lists and deposed leaders change nothing`() {
        var known = KnownMembers(members([1: "a"]))
        _ = known.heard(status([1: "a", 4: "d"], setBy: 9, term: 3, applied: 20))
        _ = known.heard(status([1: "a", 4: "d", 5: "e"], setBy: 30))
        let others = [
            status([1: "x", 3: "c"], setBy: 5),
            status([1: "x", 3: "c"], setBy: 5, term: 2, applied: 8),
            status([1: "a", 4: "d"], setBy: 9, term: 3, applied: 29),
        ]
        let changes = others.map { known.heard($0) }
        #expect(changes == [false, false, false])
        #expect(known.members == members([1: "a", 4: "d", 5: "e"]))
    }

    @Test func `a list that the leader contradicts is not taken again`() {
        var known = KnownMembers(members([1: "a"]))
        let wrong = status([1: "a", 7: "g"], setBy: 15)
        let leader = status([1: "a"], setBy: 9, term: 3, applied: 20)
        let changes = [wrong, leader, wrong, leader].map { known.heard($0) }
        #expect(changes == [true, true, false, false])
    }

    @Test func `both addresses of a moved member are tried until a leader names one`() {
        var known = KnownMembers(members([1: "a"]))
        _ = known.heard(status([1: "b"], setBy: 5))
        #expect(known.members == members([1: "b"]))
        _ = known.failedToReach(NodeID(1))
        #expect(known.members == members([1: "a"]))
        _ = known.heard(status([1: "a"], setBy: 8, term: 2))
        _ = known.failedToReach(NodeID(1))
        #expect(known.members == members([1: "a"]))
    }

    @Test func `the operator's addresses win over the log's`() {
        var known = KnownMembers(members([4: "given"]), overrides: members([4: "given"]))
        _ = known.heard(status([4: "d", 5: "e"], setBy: 9))
        #expect(known.members == members([4: "given", 5: "e"]))
    }
}
