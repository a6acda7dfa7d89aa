import Bytes
import Records
import Testing

@testable import PeerWire

@Suite struct ExpiryStatusTests {
    @Test(arguments: [PeerVersion.v5, .v6])
    func `older gateways see an expiry as a compaction by age`(version: PeerVersion) throws {
        var status = NodeStatus(node: NodeID(1))
        status.storage.compaction.run = CompactionStatus.Run(
            index: LogIndex(4), policy: .expire, outcome: .completed,
            startedAt: Timestamp(microseconds: 5), segments: 2, done: 2)
        status.storage.compaction.figures.compacted = 1
        status.storage.compaction.figures.expired = 2
        var bytes: [UInt8] = []
        status.append(to: &bytes, speaking: version)
        let read: CompactionStatus = try NodeStatus(0..<bytes.count, bytes.span).storage.compaction
        let counts: [UInt64] = version == .v6 ? [1, 2] : [3, 0]
        #expect(read.run?.policy == (version == .v6 ? .expire : .newerThan))
        #expect([read.figures.compacted, read.figures.expired] == counts)
    }

    @Test(arguments: [PeerVersion.v6, .v7])
    func `only newer gateways are told what needs room`(version: PeerVersion) throws {
        var status = NodeStatus(node: NodeID(1))
        status.shortage = RoomShortage(work: .erasure, byteCount: 5)
        var bytes: [UInt8] = []
        status.append(to: &bytes, speaking: version)
        let read = try NodeStatus(0..<bytes.count, bytes.span).shortage
        #expect(read == (version == .v7 ? status.shortage : nil))
    }
}
