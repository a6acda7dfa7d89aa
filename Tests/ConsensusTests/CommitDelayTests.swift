import Records
import Testing

@testable import Consensus

/// When followers hear that an entry is committed.
struct CommitDelayTests {
    /// Member 1 leads and has committed entry 2, which is not urgent. No time has passed since.
    private func afterEvents() -> Cluster {
        var cluster = Cluster(size: 3)
        cluster.elect(1)
        cluster.run(milliseconds: 10)
        cluster.propose(1, isUrgent: false)
        cluster.stabilize()
        return cluster
    }

    private func commits(_ cluster: Cluster) -> [UInt64] {
        cluster.nodes.map(\.core.commitIndex.value)
    }

    @Test func `the next append carries the commit of events`() {
        var cluster = afterEvents()
        #expect(commits(cluster) == [2, 1, 1])
        cluster.advance(milliseconds: 1)
        cluster.propose(1, isUrgent: false)
        #expect(cluster.network.count == 2)
        cluster.stabilize()
        #expect(commits(cluster) == [3, 2, 2])
        cluster.advance(milliseconds: 1)
        #expect(cluster.network.isEmpty)
    }

    @Test func `without an append it is sent once, after the delay`() {
        var cluster = afterEvents()
        cluster.advance(milliseconds: 2)
        #expect(cluster.network.count == 2)
        cluster.stabilize()
        #expect(commits(cluster) == [2, 2, 2])
        #expect(cluster[1].core.nextDeadline() == cluster[1].core.heartbeatDeadline)
    }

    @Test func `an urgent entry is announced at once, also with events behind it`() {
        var cluster = afterEvents()
        cluster.propose(1)
        cluster.propose(1, isUrgent: false)
        cluster.stabilize()
        #expect(commits(cluster).allSatisfy { $0 >= 3 })
    }

    @Test func `it is announced at once while a read waits`() {
        var cluster = afterEvents()
        cluster.propose(1, isUrgent: false)
        cluster.sync(1)
        while !cluster.network.isEmpty { cluster.deliver(at: 0) }
        cluster.sync(2)
        cluster.read(1)
        // The acknowledgement is older than the read, so it commits and confirms nothing.
        cluster.deliver(at: 0)
        #expect(cluster[1].confirmedReads.isEmpty)
        #expect(cluster[1].core.progress.first?.sentCommit == LogIndex(3))
    }

    @Test func `a successor hears of it before it is told to stand`() {
        var cluster = afterEvents()
        #expect(cluster.transfer(1, to: 2) == nil)
        cluster.deliver(at: 0)
        #expect(commits(cluster) == [2, 2, 1])
    }

    @Test func `a leader whose disk hangs stays silent, and does not spin`() {
        var cluster = afterEvents()
        cluster.propose(1, isUrgent: false)
        while !cluster.network.isEmpty { cluster.deliver(at: 0) }
        for follower in [2, 3] { cluster.sync(follower) }
        while !cluster.network.isEmpty { cluster.deliver(at: 0) }
        #expect(commits(cluster) == [3, 2, 2])
        cluster.advance(milliseconds: 300)
        #expect(cluster.take(from: 1, to: 2).isEmpty)
        #expect(cluster[1].core.nextDeadline() > cluster.now)
    }
}
