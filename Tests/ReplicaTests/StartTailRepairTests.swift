import Bytes
import Consensus
import Ledger
import PeerWire
import Records
import Replica
import SegmentLog
import Simulation
import Testing

struct StartTailRepairTests {
    private let file = FileName.segment(LogIndex(1))

    @Test func `every pattern of damage to 4 entries on 3 nodes recovers or halts`() throws {
        let logs = try (1...3).map { try RepairCluster.log($0, bodies: [40, 60, 80, 100, 120]) }
        var recovered = 0
        var halted = 0
        var unsafe = 0
        for pattern in 0..<4_096 {
            let disks = logs.map { SimulatedDisk(copying: $0.disk) }
            for bit in 0..<12 where pattern >> bit & 1 == 1 {
                try RepairCluster.damage(disks[bit / 4], logs[bit / 4], UInt64(2 + bit % 4))
            }
            var cluster = RepairCluster(disks: disks)
            try cluster.run()
            let found = try cluster.nodes.map { try cluster.entries(of: $0) }
            let isRight = found.allSatisfy { $0 == nil || $0 == logs[0].entries }
            if !isRight || !cluster.failures.isEmpty {
                unsafe += 1
            } else if found.allSatisfy({ $0 != nil }) {
                recovered += 1
            } else {
                // Nobody starts who lacks something, and everybody says what.
                let lacking = found.count { $0 == nil }
                let said = cluster.events.count { if case .lacking = $0 { true } else { false } }
                if said >= lacking { halted += 1 } else { unsafe += 1 }
            }
            let isLost = (0..<4).contains { entry in
                (0..<3).allSatisfy { pattern >> ($0 * 4 + entry) & 1 == 1 }
            }
            #expect(isLost == found.contains { $0 == nil }, "pattern \(pattern)")
        }
        #expect(recovered == 2_401)
        #expect(halted == 1_695)
        #expect(unsafe == 0)
    }

    @Test func `segments that are gone or cut short are written again`() throws {
        let bodies: [Int?] = [40, 60, nil, 80, 100, nil, 120, 140]
        let logs = try (1...3).map { try RepairCluster.log($0, bodies: bodies) }
        let disk = SimulatedDisk(copying: logs[0].disk)
        try disk.remove(FileName.segment(LogIndex(4)))
        try disk.resize(FileName.segment(LogIndex(7)), byteCount: 100)
        var cluster = RepairCluster(
            disks: [disk] + logs.dropFirst().map { SimulatedDisk(copying: $0.disk) })
        try cluster.run()
        #expect(try cluster.entries(of: NodeID(1)) == logs[0].entries)
        #expect(
            disk.contents(of: FileName.segment(LogIndex(4)))
                == logs[0].disk.contents(of: FileName.segment(LogIndex(4))))
    }

    /// Node 1 had two entries more than the others, and lost one or both.
    private func alone(
        damaged: [UInt64], promised: UInt64, of count: UInt32 = 3, ownTerm: UInt64 = 1
    ) throws -> (RepairCluster, ScriptedLog) {
        var own = try RepairCluster.log(1, bodies: [40, 60, 80, 100])
        try own.store(DurableVote(term: Term(ownTerm), votedFor: nil))
        let disk = SimulatedDisk(copying: own.disk)
        for index in damaged { try RepairCluster.damage(disk, own, index) }
        let others = try (2...count).map {
            try RepairCluster.log($0, bodies: [40, 60])
        }
        var disks = [disk]
        for var other in others {
            try other.store(DurableVote(term: Term(promised), votedFor: nil))
            disks.append(other.disk)
        }
        return (RepairCluster(disks: disks), own)
    }

    @Test(arguments: [[3], [4], [3, 4]]) func `what no voter ever had is dropped`(
        damaged: [UInt64]
    ) throws {
        var (cluster, own) = try alone(damaged: damaged, promised: 1)
        try cluster.run()
        let found = try #require(try cluster.entries(of: NodeID(1)))
        // A good entry behind a dropped one goes with it.
        let first = Int(damaged[0]) - 1
        #expect(found == Array(own.entries[..<first]))
        let dropped = cluster.events.contains { if case .discarded = $0 { true } else { false } }
        #expect(dropped)
    }

    @Test func `nothing is dropped while one voter of three is silent`() throws {
        var (cluster, _) = try alone(damaged: [4], promised: 2)
        cluster.silent = [NodeID(3)]
        try cluster.run()
        #expect(try cluster.entries(of: NodeID(1)) == nil)
    }

    @Test func `a majority decides without the others only when it promised later terms`() throws {
        for (promised, isDropped) in [(UInt64(1), false), (2, true)] {
            var (cluster, own) = try alone(damaged: [4], promised: promised, of: 5)
            cluster.silent = [NodeID(5)]
            // They hear it, and promise nothing to anybody else.
            cluster.leader = NodeID(5)
            try cluster.run()
            let found = try cluster.entries(of: NodeID(1))
            #expect(found == (isDropped ? Array(own.entries[..<3]) : nil))
        }
    }

    @Test func `what a leader does not have is dropped, whoever else is silent`() throws {
        for (ownTerm, isDropped) in [(UInt64(2), false), (1, true)] {
            var (cluster, own) = try alone(
                damaged: [3, 4], promised: 1, of: 5, ownTerm: ownTerm)
            cluster.leader = NodeID(3)
            cluster.silent = [NodeID(2), NodeID(4), NodeID(5)]
            try cluster.run()
            let found = try cluster.entries(of: NodeID(1))
            #expect(found == (isDropped ? Array(own.entries[..<2]) : nil))
        }
    }

    @Test func `a voter that lost its own copy does not say that it never had it`() throws {
        let logs = try (1...3).map { try RepairCluster.log($0, bodies: [40, 60, 80]) }
        let disks = logs.map { SimulatedDisk(copying: $0.disk) }
        for place in 0..<3 { try RepairCluster.damage(disks[place], logs[place], 3) }
        var cluster = RepairCluster(disks: disks)
        try cluster.run()
        let dropped = cluster.events.contains { if case .discarded = $0 { true } else { false } }
        #expect(!dropped)
        for node in cluster.nodes { #expect(try cluster.entries(of: node) == nil) }
    }

    /// `bodies`: with a SEAL the log went on in a file that has no place in what is taken over.
    @Test(arguments: [[40, 60, 80, 100], [40, 60, nil, 80], [40, nil, 60, 80]] as [[Int?]])
    func `what was committed in its place is taken over`(bodies: [Int?]) throws {
        // Node 1 led term 1 and had entries alone; the others went on in term 2.
        let own = try RepairCluster.log(1, bodies: bodies)
        let disk = SimulatedDisk(copying: own.disk)
        for index: UInt64 in [2, 3, 4] { try RepairCluster.damage(disk, own, index) }
        var disks = [disk]
        var right: [Entry] = []
        for node: UInt32 in 2...3 {
            var log = try RepairCluster.log(node, bodies: [40])
            try log.store(DurableVote(term: Term(2), votedFor: nil))
            for body in [30, 50, 70] { try log.append([body]) }
            disks.append(log.disk)
            right = log.entries
        }
        var cluster = RepairCluster(disks: disks)
        try cluster.run()
        // It is anchored in front of the last entry, which nobody can name; the leader sends the rest.
        #expect(try cluster.entries(of: NodeID(1)) == Array(right.prefix(3)))
        #expect(cluster.failures.isEmpty)
    }

    /// Founders 1 and 2 have entry 1. Node 1 led on from there: `changes` are entries that set the voters,
    /// with an event behind each; all from entry `first` on is damaged. `others` got this many of its entries.
    private func changing(
        _ changes: [[UInt32]], others: [Int], damagedFrom first: Int = 2
    ) throws -> (RepairCluster, [Entry]) {
        var own = try RepairCluster.log(1, bodies: [40])
        for voters in changes {
            try own.append(RepairCluster.voters(voters))
            try own.append([60])
        }
        let disk = SimulatedDisk(copying: own.disk)
        for index in first...own.entries.count {
            try RepairCluster.damage(disk, own, UInt64(index))
        }
        var disks = [disk]
        for (place, count) in others.enumerated() {
            var other = try RepairCluster.log(UInt32(place + 2), bodies: [40])
            for entry in own.entries[1..<max(1, count)] {
                let place = other.catalogue.append(
                    entry.header, setting: try entry.membership())
                try other.perform([.append(entry.bytes, at: place)])
            }
            disks.append(other.disk)
        }
        var cluster = RepairCluster(disks: disks)
        cluster.members = [NodeID(1), NodeID(2)]
        return (cluster, own.entries)
    }

    @Test func `a voter that came with the damaged part is waited for, and has it`() throws {
        // Nodes 1 and 3 are a majority of three, and acknowledged what node 2 never had.
        var (cluster, own) = try changing([[1, 2, 3]], others: [1, 3])
        cluster.silent = [NodeID(3)]
        try cluster.run()
        #expect(try cluster.entries(of: NodeID(1)) == nil)
        cluster.silent = []
        try cluster.run()
        #expect(try cluster.entries(of: NodeID(1)) == own)
    }

    @Test func `a voter whose removal nobody else heard of is waited for`() throws {
        // Nodes 1 and 3 committed entry 3. Then node 1 removed node 3, in its own log alone.
        var (cluster, own) = try changing([[1, 2, 3], [1, 2]], others: [2, 3], damagedFrom: 3)
        cluster.silent = [NodeID(3)]
        try cluster.run()
        #expect(try cluster.entries(of: NodeID(1)) == nil)
        cluster.silent = []
        try cluster.run()
        #expect(try cluster.entries(of: NodeID(1)) == Array(own.prefix(3)))
    }

    @Test func `what the only voter had is not dropped for one that went before`() throws {
        var (cluster, _) = try changing([[1]], others: [1])
        try cluster.run()
        #expect(try cluster.entries(of: NodeID(1)) == nil)
        #expect(cluster.events.contains { if case .lacking = $0 { true } else { false } })
    }

    @Test func `a change that nobody else ever had is dropped`() throws {
        // The first is committed, or the second could not have begun.
        var (cluster, own) = try changing([[1, 2, 3], [1, 2]], others: [3, 3])
        try cluster.run()
        #expect(try cluster.entries(of: NodeID(1)) == Array(own.prefix(3)))
    }

    @Test func `another disk under a voter's number does not say what that voter had`() throws {
        var (cluster, _) = try alone(damaged: [4], promised: 2, of: 2)
        var other = try RepairCluster.log(7, bodies: [40, 60])
        try other.store(DurableVote(term: Term(2), votedFor: nil))
        cluster.disks[1] = other.disk
        try cluster.run()
        #expect(try cluster.entries(of: NodeID(1)) == nil)
    }

    @Test func `in front of what is dropped the other log goes on, where nothing names an entry`()
        throws
    {
        // Of two voters node 2 had one entry less, and node 1 lost that one too.
        let own = try RepairCluster.log(1, bodies: [40, 60, 80, 100])
        let disk = SimulatedDisk(copying: own.disk)
        for index: UInt64 in [3, 4] { try RepairCluster.damage(disk, own, index) }
        let other = try RepairCluster.log(2, bodies: [40, 60, 80])
        var cluster = RepairCluster(disks: [disk, other.disk])
        try cluster.run()
        #expect(try cluster.entries(of: NodeID(1)) == Array(own.entries.prefix(3)))
    }

    @Test func `two that lack what only the other had, and what it never had, both start`() throws {
        var disks: [SimulatedDisk] = []
        for node: UInt32 in 1...2 {
            // Each has an end of its own.
            var log = try RepairCluster.log(node, bodies: [40, 60])
            try log.append([80 + Int(node) * 8])
            try log.store(DurableVote(term: Term(3), votedFor: nil))
            let disk = SimulatedDisk(copying: log.disk)
            try RepairCluster.damage(disk, log, 3)
            disks.append(disk)
        }
        var cluster = RepairCluster(disks: disks)
        try cluster.run()
        for node in cluster.nodes { #expect(try cluster.entries(of: node)?.count == 2) }
    }
}
