import Bytes
import Consensus
import Ledger
import PeerWire
import Reading
import Records
import Replica
import SegmentLog
import Simulation
import Testing

/// Nodes whose disks hold a log of the same entries, behind a genesis; they repair each other.
struct RepairCluster {
    static let settings = LogSettings(segmentBytes: 4_096, groupEntries: 1)

    let nodes: [NodeID]
    var disks: [SimulatedDisk]
    /// Nodes that neither ask nor answer.
    var silent: Set<NodeID> = []
    /// The node with an intact log that leads its term; the others hear it.
    var leader: NodeID?
    /// The membership that repairing nodes can read; all are voters in the genesis.
    var members: [NodeID]
    /// The terms that nodes whose logs are whole promised while others repaired theirs.
    private var promised: [NodeID: Term] = [:]
    /// The logs as they were read, until a repair changes them.
    private var known: [NodeID: Recovered] = [:]
    /// The state of each node that is repairing its log.
    private var repairs: [NodeID: StartTailRepair<SimulatedDisk>] = [:]
    private(set) var events: [RepairNotice] = []
    private(set) var failures: [RecoveryFailure] = []

    init(disks: [SimulatedDisk]) {
        self.disks = disks
        nodes = disks.indices.map { NodeID(UInt32($0 + 1)) }
        members = nodes
    }

    /// An entry's members, with the disks that these nodes have.
    static func voters(_ nodes: [UInt32]) -> Membership {
        Membership(
            members: nodes.map {
                Membership.Row(
                    id: NodeID($0), role: .voter, incarnation: disk(of: NodeID($0)),
                    address: "node-\($0):7400")
            })
    }

    private static func disk(of node: NodeID) -> Identifier {
        Identifier(high: 7, low: UInt64(node.value))
    }

    /// A disk with a log of this node; the first record names it, so all logs are the same.
    static func log(_ node: UInt32, bodies: [Int?], term: UInt64 = 1) throws -> ScriptedLog {
        let disk = SimulatedDisk()
        try LogDirectory.initialize(
            disk: disk,
            identity: DiskIdentity(
                clusterID: ScriptedLog.identity.clusterID, nodeID: NodeID(node),
                incarnation: Self.disk(of: NodeID(node))))
        var log = try ScriptedLog(recovering: disk, settings: settings)
        try log.store(DurableVote(term: Term(term), votedFor: nil))
        for body in bodies { try log.append([body]) }
        return log
    }

    private func disk(of node: NodeID) -> SimulatedDisk { disks[Int(node.value) - 1] }

    private mutating func log(of node: NodeID) throws -> Recovered {
        if let log = known[node] { return log }
        let log = try LogDirectory.inspect(disk: disk(of: node))
        known[node] = log
        return log
    }

    /// Lets everybody ask and answer until nothing changes any more.
    mutating func run() throws {
        known = [:]
        for node in nodes where !silent.contains(node) {
            guard let remains = try TailRemains(disk: disk(of: node)) else { continue }
            var known = MemberList()
            known.set(Self.voters(members.map(\.value)), at: LogIndex(1))
            repairs[node] = StartTailRepair(
                remains: remains, disk: disk(of: node), members: known, seed: UInt64(node.value))
        }
        var now = Instant(nanoseconds: 1)
        // Two rounds of pauses without a result: it stays like that.
        for _ in 0..<80 where !repairs.isEmpty {
            var frames: [(from: NodeID, to: NodeID, bytes: [UInt8])] = []
            for node in nodes { frames += try turn(node, now: now) }
            while !frames.isEmpty {
                let sent = frames
                frames = []
                for frame in sent { frames += try deliver(frame, now: now) }
            }
            now = now.advanced(byNanoseconds: 50_000_000)
        }
    }

    private mutating func turn(
        _ node: NodeID, now: Instant
    ) throws -> [(from: NodeID, to: NodeID, bytes: [UInt8])] {
        guard var repair = repairs[node] else { return [] }
        var outcome = RepairOutcome()
        repair.endTurn(now: now, into: &outcome)
        repairs[node] = repair
        return take(outcome, from: node)
    }

    private mutating func take(
        _ outcome: RepairOutcome, from node: NodeID
    ) -> [(from: NodeID, to: NodeID, bytes: [UInt8])] {
        events += outcome.notices
        if let failure = outcome.failure { failures.append(failure) }
        if outcome.isMended || outcome.failure != nil {
            repairs[node] = nil
            known[node] = nil
        }
        return outcome.frames.compactMap { frames in
            guard case .peer(let peer) = frames.destination else { return nil }
            return (node, peer, frames.bytes)
        }
    }

    private mutating func deliver(
        _ frame: (from: NodeID, to: NodeID, bytes: [UInt8]), now: Instant
    ) throws -> [(from: NodeID, to: NodeID, bytes: [UInt8])] {
        guard !silent.contains(frame.to) else { return [] }
        var buffer = FrameBuffer()
        buffer.payloadLimit = Frame.payloadBytes
        buffer.bytes = frame.bytes
        guard let (kind, payload) = try buffer.next() else { return [] }
        let identity = try log(of: frame.from).identity
        if var repair = repairs[frame.to] {
            var outcome = RepairOutcome()
            repair.receive(
                kind, payload, in: frame.bytes.span,
                from: Handshake(
                    role: .node, clusterID: identity.clusterID, node: frame.from,
                    incarnation: identity.incarnation),
                now: now, into: &outcome)
            // The response may have been the last thing that the repair needed.
            repair.endTurn(now: now, into: &outcome)
            repairs[frame.to] = repair
            return take(outcome, from: frame.to)
        }
        // A node whose log is whole answers like a Replica does.
        let recovered = try log(of: frame.to)
        guard recovered.faulty == nil else { return [] }
        let term = max(promised[frame.to] ?? .zero, recovered.vote.term)
        if kind == .voteRequest, leader == nil,
            case .voteRequest(let asked, _, _) = try ConsensusFrames.read(
                kind, payload, frame.bytes.span
            ).message
        {
            promised[frame.to] = max(term, asked)
        }
        guard kind == .fetch else { return [] }
        let job = FetchJob(
            destination: .peer(frame.from), fetch: try Fetch(payload, frame.bytes.span),
            catalogue: recovered.catalogue,
            standing: LogStanding(
                term: term, leads: frame.to == leader, last: recovered.catalogue.lastPosition))
        var answer: [UInt8] = []
        job.run(ArchiveSource(disk: disk(of: frame.to)), into: &answer)
        return [(frame.to, frame.from, answer)]
    }

    /// The node's log as it would start; nil while it is faulty.
    func entries(of node: NodeID) throws -> [Entry]? {
        let disk = SimulatedDisk(copying: disk(of: node))
        do {
            return try ScriptedLog(recovering: disk, settings: Self.settings).entries
        } catch RecoveryFailure.faulty {
            return nil
        }
    }

    /// Flips a bit in the body of the entry with `index`.
    static func damage(_ disk: SimulatedDisk, _ log: ScriptedLog, _ index: UInt64) throws {
        let place = try #require(log.catalogue.place(of: LogIndex(index)))
        disk.flipBit((place.offset + EntryHeader.encodedSize + 3) * 8, of: place.file)
    }
}
