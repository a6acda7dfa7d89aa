import Bytes
import PeerWire
import Reading
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// A node whose archived segments are damaged, and peers that have copies of them.
struct ArchiveRepairTests {
    private let file = FileName.segment(LogIndex(1))

    /// A leader of three with several archived segments, none of whose entries are in memory.
    private func leader() throws -> ScriptedNode {
        let founded = try ScriptedNode.withArchive()
        var settings = founded.settings
        settings.scrubPeriodNanoseconds = 1_000_000_000
        settings.log.heldSegments = 0
        var node = try ScriptedNode(on: founded.disk, settings: settings)
        try node.lead()
        node.acknowledge()
        try node.settle()
        try #require(node.replica.catalogue.archive.segments.count >= 3)
        node.sent = []
        return node
    }

    private func ask(_ node: inout ScriptedNode, _ id: String) {
        node.query(900, .event(uniqueID: Array(id.utf8), revision: nil, history: false))
        node.turn()
        node.acknowledge()
    }

    @Test func `a read that meets damage waits until a peer gave what was lost`() throws {
        var node = try leader()
        let good = SimulatedDisk(copying: node.disk)
        let bytes = try #require(node.disk.contents(of: file))
        node.disk.flipBit(8 * (bytes.count / 2), of: file)
        var lines = 0
        for number in 0..<5 {
            ask(&node, "e\(number)")
            let answers = try node.texts()
            lines += answers.count
            #expect(answers.allSatisfy { $0.outcome == .found })
        }
        ask(&node, "e20")
        lines += try node.texts().count
        // Whatever met the damage has no answer yet.
        for number in 5..<20 { ask(&node, "e\(number)") }
        _ = try node.texts()
        #expect(!node.replica.archive.parkedReads.isEmpty)
        try node.fetch(from: [2: good, 3: good])
        #expect(node.disk.contents(of: file) == bytes)
        #expect(node.replica.archive.parkedReads.isEmpty && node.replica.archive.repairs.isEmpty)
        #expect(node.replica.archive.repairedChunks == 1)
        let rest = try node.texts()
        #expect(!rest.isEmpty && rest.allSatisfy { $0.outcome == .found })
    }

    @Test func `a chunk that is bad is not given to others, and is mended`() throws {
        var node = try leader()
        let good = SimulatedDisk(copying: node.disk)
        let bytes = try #require(node.disk.contents(of: file))
        node.disk.flipBit(8 * (bytes.count / 2), of: file)
        let name = SegmentName(firstIndex: LogIndex(1), generation: 0)
        let job = FetchJob(
            destination: .peer(NodeID(2)), fetch: Fetch(id: 1, item: .chunk(name, number: 0)),
            catalogue: node.replica.catalogue,
            standing: LogStanding(term: Term(1), leads: true, last: .zero))
        var frame: [UInt8] = []
        let finding = try #require(job.run(ArchiveSource(disk: node.disk), into: &frame))
        let answer = try Fetched(Frame.headerByteCount..<frame.count, frame.span)
        #expect(answer.outcome == .damaged)
        node.replica.noteFetch(finding, &node.current)
        node.turn()
        try node.fetch(from: [2: good, 3: good])
        #expect(node.disk.contents(of: file) == bytes)
        frame = []
        #expect(job.run(ArchiveSource(disk: node.disk), into: &frame) == nil)
    }

    /// Nobody else may have it: then no node could take over this one's archive.
    @Test(arguments: [false, true])
    func `another state table is written for one that is damaged`(inParts: Bool) throws {
        var node = try leader()
        func ask(
            _ node: ScriptedNode, _ seal: LogIndex
        ) throws -> (Fetched, FetchJob.Finding?) {
            let job = FetchJob(
                destination: .peer(NodeID(2)),
                fetch: Fetch(
                    id: 1, item: inParts ? .stateTablePart(seal, from: 0) : .stateTable(seal)),
                catalogue: node.replica.catalogue,
                standing: LogStanding(term: Term(1), leads: true, last: .zero))
            var frame: [UInt8] = []
            let finding = job.run(ArchiveSource(disk: node.disk), into: &frame)
            return (try Fetched(Frame.headerByteCount..<frame.count, frame.span), finding)
        }
        let last = node.replica.catalogue.archive.lastIndex
        #expect(try ask(node, last).0.outcome == .found)
        node.disk.flipBit(100, of: FileName.state(last))
        let (answer, finding) = try ask(node, last)
        #expect(answer.outcome == .damaged)
        let damaged = try #require(finding)
        node.replica.noteFetch(damaged, &node.current)
        // Asked again before that is archived.
        node.replica.noteFetch(damaged, &node.current)
        node.turn()
        try node.settle()
        let next = node.replica.catalogue.archive.lastIndex
        #expect(next > last)
        #expect(try ask(node, next).0.outcome == .found)
        #expect(node.replica.catalogue.archive.segments.count { $0.lastIndex > last } == 1)
    }

    @Test func `a file that is gone comes back whole`() throws {
        var node = try leader()
        let good = SimulatedDisk(copying: node.disk)
        let bytes = try #require(node.disk.contents(of: file))
        try node.disk.remove(file)
        ask(&node, "e1")
        #expect(try node.texts().isEmpty)
        try node.fetch(from: [2: good, 3: good])
        #expect(node.disk.contents(of: file) == bytes)
        #expect(try node.texts().map(\.outcome) == [.found])
    }

    @Test func `bytes that are not what the manifest names are never stored`() throws {
        var node = try leader()
        let good = SimulatedDisk(copying: node.disk)
        let bytes = try #require(node.disk.contents(of: file))
        let bad = SimulatedDisk(copying: node.disk)
        bad.flipBit(8 * (bytes.count - 20), of: file)
        try node.disk.remove(file)
        ask(&node, "e1")
        #expect(try node.texts().isEmpty)
        try node.fetch(from: [2: bad])
        #expect(node.disk.contents(of: file) == nil)
        try node.fetch(from: [2: bad, 3: good])
        #expect(node.disk.contents(of: file) == bytes)
    }

    @Test func `what nobody has any more is named, and the rest is readable`() throws {
        var node = try leader()
        try node.disk.remove(file)
        ask(&node, "e1")
        #expect(try node.texts().isEmpty)
        for _ in 0..<40 {
            node.pass(100)
            node.acknowledge()
        }
        let payload = try #require(node.take(.rows).first)
        var range = 0..<0
        let head = try RowsHead(0..<payload.count, payload.span, rows: &range)
        #expect(head.outcome == .damaged)
        let segment = node.replica.catalogue.archive.segments[0]
        let text = String(decoding: payload[range], as: UTF8.self)
        #expect(text.hasPrefix("entries 1 to \(segment.lastIndex), events from 0"))
        #expect(
            node.replica.status(now: node.now).storage.care.damaged
                == [LogIndex(1)...segment.lastIndex])
        // The others answer, and the next that meets it need not wait.
        ask(&node, "e59")
        #expect(try node.texts().map(\.outcome) == [.found])
        ask(&node, "e1")
        #expect(try node.texts().map(\.outcome) == [.damaged])
    }

    @Test func `scrubbing finds and mends what nobody reads`() throws {
        var node = try leader()
        let good = SimulatedDisk(copying: node.disk)
        let second = node.replica.catalogue.archive.segments[1]
        let bytes = try #require(node.disk.contents(of: second.file))
        node.disk.flipBit(8 * 700, of: second.file)
        try node.disk.remove(second.places)
        for _ in 0..<10 { try node.fetch(from: [2: good, 3: good]) }
        #expect(node.disk.contents(of: second.file) == bytes)
        #expect(node.disk.contents(of: second.places) == good.contents(of: second.places))
        #expect(node.replica.archive.scrub.passes >= 2)
        #expect(
            node.replica.archive.scrub.bytes >= 2 * UInt64(node.replica.catalogue.archive.byteCount)
        )
        let archived = node.replica.catalogue.archive.segments
        for segment in archived {
            #expect(node.disk.contents(of: segment.file) == good.contents(of: segment.file))
        }
        let deadline = node.replica.nextDeadline()
        #expect(deadline > node.now)
    }
}
