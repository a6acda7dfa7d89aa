import Bytes
import Ledger
import Records
import Testing

@testable import PeerWire

/// Well-formed frames with values that their receiver cannot act on.
@Suite struct FrameLimitsTests {
    private func decoded(_ news: SinkReport.News) throws -> [MailReport] {
        var payload: [UInt8] = []
        let report = SinkReport(sink: SubscriptionID(1), reader: .unknown, round: 0, news)
        MailReports.append([.sink(report)], to: &payload)
        return try MailReportsFrame.reports(0..<payload.count, payload.span)
    }

    @Test func `a report about a sink can be decoded however long its reason was`() throws {
        let long = "x" + String(repeating: "é", count: 1_000)
        let short = String(long.prefix(100))
        #expect(try decoded(.failing(long)) == decoded(.failing(short)))
        #expect(try decoded(.paused(long)) == decoded(.paused(short)))
        #expect(try decoded(.refused(.zero, long)) == decoded(.refused(.zero, short)))
    }

    @Test func `no report moves a sink beyond the greatest sequence`() throws {
        #expect(try decoded(.released(.greatest)).count == 1)
        #expect(try decoded(.refused(Sequence.greatest.advanced(by: -1), "r")).count == 1)
        let beyond: [SinkReport.News] = [
            .released(Sequence.greatest.advanced(by: 1)), .refused(.greatest, "r"),
            .refused(Sequence(.max), "r"),
        ]
        for news in beyond { #expect(throws: ByteDefect.self) { try decoded(news) } }
    }

    @Test func `a new member needs a number and a short address`() {
        let long = String(repeating: "a", count: Limits.shortStringBytes + 1)
        let changes: [MemberChange] = [
            .add(NodeID(0), address: "a:1"), .add(NodeID(2), address: long),
            .move(NodeID(2), address: long),
        ]
        for change in changes {
            var payload: [UInt8] = []
            ClusterCommand(id: 1, author: TokenID(1), action: .change(change)).append(to: &payload)
            #expect(throws: ByteDefect.self) { try ClusterCommand(0..<payload.count, payload.span) }
        }
    }

    @Test func `a gateway follows changes of the directory alone`() {
        let id = NamedID(uniqueID: [0x61])
        let changes: [DirectoryCommand.Change] = [
            .compact(CompactionOrder(policy: .latest, sealsFirst: true)), .addHold(id, reason: "r"),
            .removeHold(id), .erase(uniqueID: [0x61], reason: "r"), .look(at: []),
        ]
        for change in changes {
            var payload: [UInt8] = []
            AppliedChange(version: 1, time: .absent, change: change).append(to: &payload)
            #expect(throws: ByteDefect.self) { try AppliedChange(0..<payload.count, payload.span) }
        }
    }
}
