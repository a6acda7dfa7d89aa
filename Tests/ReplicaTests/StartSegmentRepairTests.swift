import PeerWire
import Reading
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// A node that cannot start because it has to read a segment that is damaged, and peers that have copies.
struct StartSegmentRepairTests {
    private let good: SimulatedDisk
    private let settings: ReplicaSettings
    private let file = FileName.segment(LogIndex(1))

    init() throws {
        let founded = try ScriptedNode.withArchive()
        good = founded.disk
        var settings = founded.settings
        settings.log.heldSegments = 0
        self.settings = settings
    }

    /// A copy of the disk without the tables of the index: a start reads all segments.
    private func disk(without files: [String] = []) throws -> SimulatedDisk {
        let disk = SimulatedDisk(copying: good)
        for name in disk.names.filter({ $0.hasSuffix(".index") }) + files { try disk.remove(name) }
        return disk
    }

    private func repair(_ disk: SimulatedDisk) throws -> StartSegmentRepair<SimulatedDisk> {
        var found: (any Error)?
        do { _ = try ScriptedNode(on: disk, settings: settings) } catch { found = error }
        let failure = try #require(found)
        let recovered = try LogDirectory.recover(
            disk: disk, clusterID: ScriptedNode.cluster, settings: settings.log)
        return try #require(
            StartSegmentRepair(
                after: failure, recovered: recovered, disk: disk, settings: settings, seed: 4))
    }

    private func hello(_ node: UInt32) -> Handshake {
        Handshake(
            role: .node, clusterID: ScriptedNode.cluster, node: NodeID(node),
            incarnation: ScriptedNode.cluster)
    }

    /// Lets peers answer from their disks for ten seconds, or until nothing is lacking.
    private func run(
        _ repair: inout StartSegmentRepair<SimulatedDisk>, peers: [UInt32: SimulatedDisk],
        from start: UInt64 = 1
    ) throws -> RepairOutcome {
        var outcome = RepairOutcome()
        var now = Instant(nanoseconds: start)
        for _ in 0..<200 where !outcome.isMended && outcome.failure == nil {
            repair.endTurn(now: now, into: &outcome)
            let frames = outcome.frames
            outcome.frames = []
            for frame in frames {
                guard case .peer(let peer) = frame.destination, let disk = peers[peer.value] else {
                    continue
                }
                let answer = try answer(frame.bytes, from: disk)
                repair.receive(
                    .fetched, Frame.headerByteCount..<answer.count, in: answer.span,
                    from: hello(peer.value), now: now, into: &outcome)
            }
            now = now.advanced(byNanoseconds: 50_000_000)
        }
        return outcome
    }

    private func answer(_ frame: [UInt8], from disk: SimulatedDisk) throws -> [UInt8] {
        let held = try LogDirectory.inspect(disk: disk).catalogue
        let job = FetchJob(
            destination: .peer(NodeID(1)),
            fetch: try Fetch(Frame.headerByteCount..<frame.count, frame.span), catalogue: held,
            standing: LogStanding(term: Term(1), leads: true, last: held.lastPosition))
        var answer: [UInt8] = []
        job.run(ArchiveSource(disk: disk), into: &answer)
        return answer
    }

    @Test func `a segment that is gone comes back, and the node starts`() throws {
        let disk = try disk(without: [file])
        var repair = try repair(disk)
        #expect(repair.firstLacking == LogIndex(1))
        let outcome = try run(&repair, peers: [2: good])
        #expect(outcome.isMended && outcome.fetchedChunkCount >= 1)
        #expect(disk.contents(of: file) == good.contents(of: file))
        var node = try ScriptedNode(on: disk, settings: settings)
        try node.lead()
        node.acknowledge()
        node.query(900, .event(uniqueID: Array("e1".utf8), revision: nil, history: false))
        node.turn()
        node.acknowledge()
        #expect(try node.texts().map(\.outcome) == [.found])
    }

    @Test func `every bit that keeps a node from starting is mended`() throws {
        let bytes = try #require(good.contents(of: file))
        for part in 1..<16 {
            let disk = try disk()
            disk.flipBit(8 * (bytes.count * part / 16) + part % 8, of: file)
            var repair = try repair(disk)
            let outcome = try run(&repair, peers: [3: good])
            #expect(outcome.isMended)
            #expect(disk.contents(of: file) == bytes, "part \(part)")
        }
    }

    @Test func `a start without a state table reads all entries about members`() throws {
        let second = try LogDirectory.inspect(disk: good).catalogue.archive.segments[1]
        let disk = SimulatedDisk(copying: good)
        for name in disk.names where name.hasSuffix(".state") || name == second.file {
            try disk.remove(name)
        }
        var repair = try repair(disk)
        let outcome = try run(&repair, peers: [2: good])
        #expect(outcome.isMended)
        #expect(disk.contents(of: second.file) == good.contents(of: second.file))
        _ = try ScriptedNode(on: disk, settings: settings)
    }

    @Test func `bytes that are not what the manifest names are never stored`() throws {
        let disk = try disk(without: [file])
        let bad = SimulatedDisk(copying: good)
        bad.flipBit(8 * 700, of: file)
        var repair = try repair(disk)
        let outcome = try run(&repair, peers: [2: bad])
        #expect(!outcome.isMended && outcome.fetchedChunkCount == 0)
        #expect(disk.contents(of: file) == nil)
        let second = try run(&repair, peers: [2: bad, 3: good], from: 10_000_000_001)
        #expect(second.isMended)
        #expect(disk.contents(of: file) == good.contents(of: file))
    }

    @Test func `a segment that nobody gives is named once`() throws {
        var repair = try repair(try disk(without: [file]))
        let empty = try disk(without: [file])
        let outcome = try run(&repair, peers: [2: empty, 3: empty])
        #expect(!outcome.isMended && outcome.failure == nil)
        #expect(outcome.notices == [.segmentLacking(file)])
    }

    @Test func `nothing is said to be lacking while no peer answered`() throws {
        var repair = try repair(try disk(without: [file]))
        let outcome = try run(&repair, peers: [:])
        #expect(!outcome.isMended && outcome.notices.isEmpty)
    }

    @Test func `a member that the readable log does not name is asked once it is met`() throws {
        let disk = try disk(without: [file])
        var repair = try repair(disk)
        var outcome = RepairOutcome()
        repair.receive(
            .appendRequest, 0..<0, in: [UInt8]().span, from: hello(5),
            now: Instant(nanoseconds: 1), into: &outcome)
        outcome = try run(&repair, peers: [5: good])
        #expect(outcome.isMended)
        #expect(disk.contents(of: file) == good.contents(of: file))
    }

    @Test func `two nodes that each lack another segment give each other theirs`() throws {
        let second = try LogDirectory.inspect(disk: good).catalogue.archive.segments[1].file
        let disks = [try disk(without: [file]), try disk(without: [second])]
        var repairs = try disks.map { try repair($0) }
        var outcomes = [RepairOutcome(), RepairOutcome()]
        for turn in 0..<200 where !outcomes.allSatisfy(\.isMended) {
            let now = Instant(nanoseconds: UInt64(turn + 1) * 50_000_000)
            for place in 0..<2 where !outcomes[place].isMended {
                repairs[place].endTurn(now: now, into: &outcomes[place])
            }
            for place in 0..<2 {
                let frames = outcomes[place].frames
                outcomes[place].frames = []
                for frame in frames where frame.destination == .peer(NodeID(2)) {
                    let kind = try #require(FrameKind(rawValue: frame.bytes[4]))
                    repairs[1 - place].receive(
                        kind, Frame.headerByteCount..<frame.bytes.count, in: frame.bytes.span,
                        from: hello(2), now: now, into: &outcomes[1 - place])
                }
            }
        }
        #expect(outcomes.allSatisfy { $0.isMended })
        for disk in disks { _ = try ScriptedNode(on: disk, settings: settings) }
    }

    @Test func `what is no damage of a segment is not repaired`() throws {
        let recovered = try LogDirectory.recover(
            disk: try disk(), clusterID: ScriptedNode.cluster, settings: settings.log)
        for failure in [
            ReadFailure.disk(DiskError(operation: "write", file: file, code: 28)),
            ReadFailure.corrupt(file: "manifest", offset: 0, defect: .missing),
        ] {
            #expect(
                StartSegmentRepair(
                    after: failure, recovered: recovered, disk: good, settings: settings, seed: 1)
                    == nil)
        }
    }
}
