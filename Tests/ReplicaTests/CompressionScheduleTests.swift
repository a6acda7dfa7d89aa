import Ledger
import Maintenance
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

struct CompressionScheduleTests {
    /// The leader of three, started again on several archived segments. Nothing is compressed yet.
    private func restarted() throws -> ScriptedNode {
        var founded = try ScriptedNode(members: 3, segmentBytes: 6_000)
        try founded.lead()
        founded.acknowledge()
        for number in 0..<160 {
            try post(number, to: &founded)
        }
        try founded.settle()
        try #require(founded.replica.catalogue.archive.segments.count >= 5)
        var settings: ReplicaSettings = founded.settings
        settings.uncompressedSegments = 2
        settings.scrubPeriodNanoseconds = 1_000_000_000
        return try ScriptedNode(on: founded.disk, settings: settings)
    }

    private func post(_ number: Int, to node: inout ScriptedNode) throws {
        try node.submit(UInt64(number + 1), [.init(id: "e\(number)", note: number)])
        node.turn()
        try node.write()
        node.acknowledge()
    }

    private func compressed(_ node: ScriptedNode) -> [Bool] {
        node.replica.catalogue.archive.segments.map {
            node.disk.files.contents(of: $0.file)?.count != $0.byteCount
        }
    }

    @Test func `all but the newest segments are compressed, and a start learns their sizes`() throws
    {
        var node: ScriptedNode = try restarted()
        for start in 0..<2 {
            let operations: Int = node.disk.operationCount
            node.turn()
            try node.write()
            let segments: [SegmentDescriptor] = node.replica.catalogue.archive.segments
            #expect(compressed(node) == segments.indices.map { $0 < segments.count - 2 })
            let sizes: [Int] = segments.map { node.disk.files.contents(of: $0.file)?.count ?? 0 }
            #expect(segments.map(node.replica.storedSizes.byteCount(of:)) == sizes)
            #expect(
                node.replica.catalogue.archive.byteCount - node.replica.storedSizes.savedByteCount
                    == sizes.reduce(0, +))
            #expect(start == 0 || node.disk.operationCount == operations)
            node = try ScriptedNode(on: node.disk, settings: node.settings)
        }
    }

    @Test func `compression waits for room beside the log`() throws {
        var node: ScriptedNode = try restarted()
        node.disk.capacity = node.disk.usedByteCount + 1_000
        node.turn()
        try node.write()
        #expect(!compressed(node).contains(true))
        node.disk.capacity = nil
        node.now = node.now.advanced(byNanoseconds: 10_000_000_000)
        node.turn()
        try node.write()
        #expect(compressed(node).first == true)
    }

    @Test func `a pause follows a task only if the log has had new events`() throws {
        var node: ScriptedNode = try restarted()
        node.turn()
        // Each task takes a millisecond. The first one knows of no earlier end of the log.
        func advance(_ milliseconds: UInt64) throws -> Int {
            node.now = node.now.advanced(byNanoseconds: milliseconds * 1_000_000)
            _ = try node.round()
            return compressed(node).count { $0 }
        }
        let counts: [Int] = try [1, 1, 18, 1, 1, 1].map(advance)
        #expect(counts == [0, 1, 1, 2, 3, 4])
    }

    @Test func `a damaged segment is repaired by peers before it is compressed`() throws {
        var node: ScriptedNode = try restarted()
        let file: String = FileName.segment(LogIndex(1))
        let good = SimulatedDisk(copying: node.disk)
        node.disk.flipBit(8 * 3_000, of: file)
        node.turn()
        try node.write()
        #expect(compressed(node).prefix(2) == [false, true])
        try node.fetch(from: [2: good, 3: good])
        try node.write()
        #expect(compressed(node).first == true)
        #expect(node.disk.contents(of: file) == good.contents(of: file))
    }

    @Test func `scrubbing repairs a chunk table from its copy`() throws {
        var node: ScriptedNode = try restarted()
        node.turn()
        try node.write()
        let segment: SegmentDescriptor = try #require(node.replica.catalogue.archive.segments.first)
        let good: [UInt8]? = node.disk.files.contents(of: segment.file)
        node.disk.flipBit(8 * 66, of: segment.file)
        let report: MaintenanceReport = try node.maintainer.perform(
            .scrub(segment, after: nil, chunks: 0..<1))
        guard case .scrubbed(_, _, _, let isGood, _) = report else {
            Issue.record("\(report)")
            return
        }
        #expect(!isGood)
        #expect(node.disk.files.contents(of: segment.file) == good)
    }
}
