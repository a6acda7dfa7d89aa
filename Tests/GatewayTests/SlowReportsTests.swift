import Diagnosis
import JSON
import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

/// Tests of the notice about slow reports, for a leader with 200 archived segments.
struct SlowReportsTests {
    private func member(missing: UInt32, _ change: (inout NodeStatus) -> Void = { _ in }) -> String?
    {
        var leader = NodeStatus(node: NodeID(1))
        leader.storage.segments = 201
        leader.storage.disk = DiskSpace(free: 2_200, total: 10_000, watermark: 1_000)
        leader.columns = ColumnStatus(byteCount: 0, missingSegments: missing)
        change(&leader)
        return SlowReports(leader).map { String(decoding: $0.view.jsonBytes, as: UTF8.self) }
    }

    @Test func `the file of a segment that was just sealed is no reason`() {
        #expect(member(missing: 1) == nil)
        #expect(member(missing: 9) { $0.columns = nil } == nil)
    }

    @Test(arguments: [(2, 99), (120, 40), (200, 0), (.max, 0)] as [(UInt32, Int)])
    func `progress is the share of segments with a file`(missing: UInt32, percent: Int) throws {
        let text: String = try #require(member(missing: missing))
        #expect(text.hasSuffix("(\(percent)% done).\",\"percent\":\(percent)}"))
    }

    @Test func `an obstacle is named`() {
        func waits(for word: String, _ change: (inout NodeStatus) -> Void) -> Bool {
            member(missing: 9, change)?.hasSuffix("\"waits_for\":\"\(word)\"}") == true
        }
        #expect(waits(for: "room") { $0.storage.disk.free = 2_199 })
        #expect(waits(for: "room") { $0.storage.disk.total = 5_000 })
    }
}
