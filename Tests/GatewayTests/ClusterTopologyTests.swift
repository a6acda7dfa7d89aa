import ClusterClient
import PeerWire
import Records
import Testing

@testable import Gateway

/// Tests of what a gateway concludes from the statuses of three voters, of which node 1 leads.
struct ClusterTopologyTests {
    private let one = NodeID(1)
    private let two = NodeID(2)
    private let three = NodeID(3)

    private func topology(
        reaching nodes: [UInt32] = [1, 2, 3], _ change: (inout NodeStatus) -> Void = { _ in }
    ) -> ClusterTopology {
        var client: ClusterClient = .connected(to: nodes)
        for node in nodes {
            var status = NodeStatus(node: NodeID(node))
            status.role = node == 1 ? .leader : .follower
            status.leader = one
            status.heardMilliseconds = 50
            status.members = [one, two, three].map { id in
                var member = NodeStatus.Member(id: id, address: "", durable: .zero)
                member.isReachable = node == 1
                return member
            }
            status.connectivity = Connectivity(
                uptimeMilliseconds: 60_000,
                peers: [one, two, three].filter { $0.value != node }.map {
                    Connectivity.Peer(id: $0, silentMilliseconds: 900)
                })
            change(&status)
            client.heard(status)
        }
        return ClusterTopology(client.nodes)
    }

    @Test func `links between older followers are unknown, and those to the leader known`() {
        let older = topology { $0.connectivity = nil }
        #expect(older.hears(two, one) == true && older.hears(one, two) == true)
        #expect(older.hears(two, three) == nil)
        #expect(older.tolerance.survives == nil)
        #expect(topology().tolerance.survives == true)
    }

    @Test func `an older node that does not answer the leader leaves no spare`() {
        let cut = topology { status in
            status.connectivity = nil
            status.members[2].isReachable = false
        }
        #expect(cut.hears(three, one) == true && cut.hears(one, three) == false)
        #expect(cut.tolerance.survives == false && cut.tolerance.critical == [two])
    }

    @Test func `silence says nothing of a node that has just started`() {
        func hears(uptime: UInt64) -> Bool? {
            topology { status in
                if status.node == two { status.connectivity?.peers[1].silentMilliseconds = .max }
                if status.node == three { status.connectivity?.uptimeMilliseconds = uptime }
            }.hears(two, three)
        }
        #expect(hears(uptime: 2_999) == nil)
        #expect(hears(uptime: 3_000) == false)
    }

    @Test func `a leader counts as unreached only while followers hear it`() {
        #expect(topology().unreachedLeader == nil)
        #expect(topology(reaching: [2, 3]).unreachedLeader == one)
        #expect(topology(reaching: [2, 3]) { $0.heardMilliseconds = 3_000 }.unreachedLeader == nil)
    }

    @Test func `a node that copies an archive is judged by its own progress`() {
        func copying(stalledFor milliseconds: UInt32) -> ClusterTopology {
            topology { status in
                if status.node == one { status.connectivity?.peers[1].stalledMilliseconds = 99_000 }
                guard status.node == three else { return }
                status.storage.takeover = Takeover(fetchedBytes: 1, totalBytes: 9)
                status.connectivity?.transferStalledMilliseconds = milliseconds
            }
        }
        #expect(copying(stalledFor: 29_999).isStalled(three) == false)
        #expect(copying(stalledFor: 30_000).isStalled(three) == true)
        #expect(copying(stalledFor: 0).tolerance.critical == [one, two])
    }
}
