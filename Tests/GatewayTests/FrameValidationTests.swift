import PeerWire
import Records
import Testing

@testable import Gateway

/// Tests of input that passes a route's checks but that a node's decoder rejects.
@Suite struct FrameValidationTests {
    private static let long = String(repeating: "a", count: Limits.shortStringBytes + 1)

    private func command(_ change: DirectoryCommand.Change, then: RequestPlan? = nil) throws
        -> RequestPlan
    {
        let record = RecordEncoder.administration(
            action: "a", subject: "", details: Array("{}".utf8), application: "", writtenBy: "w")
        return .command(
            CommandPlan(
                command: DirectoryCommand(request: .unknown, author: TokenID(1), change: change),
                record: try #require(record), surface: .native, then: then))
    }

    @Test func `a request whose frame a node would reject is refused by the gateway`() throws {
        let tile = RequestPlan.fetch(.tree(.tile(level: 0, number: 0, width: 257)), nil)
        let rejected: [RequestPlan] = [
            try command(.look(at: Array(Self.long.utf8))),
            try command(.directory(.mail(.rules(String(repeating: "#", count: 1 << 17))))),
            try command(.compact(CompactionOrder(policy: .erasures, sealsFirst: true))),
            try command(.look(at: []), then: tile),
            .cluster(.change(.add(NodeID(2), address: Self.long)), author: TokenID(1)),
            tile,
        ]
        for admission in rejected {
            let refusal = #expect(throws: Refusal.self) { try admission.validated() }
            #expect(refusal?.status == .invalidParam && refusal?.faults.map(\.kind) == [.tooLong])
        }
        #expect(throws: Never.self) { try command(.look(at: [0x61]), then: .settings).validated() }
    }

    @Test func `a record is made up to its limit and no further`() throws {
        func record(detailBytes: Int) -> [UInt8]? {
            RecordEncoder.administration(
                action: "a", subject: "s", details: Array(repeating: 0x20, count: detailBytes),
                application: "t", writtenBy: "w")
        }
        let room = Limits.recordBytes - (try #require(record(detailBytes: 0))).count
        #expect(record(detailBytes: room)?.count == Limits.recordBytes)
        #expect(record(detailBytes: room + 1) == nil)
    }
}
