import Bytes
import Ledger
import PeerWire
import Records
import Testing

@testable import Replica

@Suite struct ChatRulesTests {
    private static let mail: String = "from = a@b.c\nalert = longer than 1 s -> d@e.f"
    private static let chat: String = "alert = longer than 1 s -> slack:ops"

    private func commit(_ node: inout ScriptedNode) throws {
        node.turn()
        for _ in 0..<4 { try node.write() }
    }

    @Test(arguments: [LogRules.v3, .v4])
    func `chat targets and upgraded alerts enter only a log with rules 4`(rules: LogRules) throws {
        var node = try ScriptedNode(members: 1, rules: rules)
        try node.lead()
        try commit(&node)
        let sink = SubscriptionRow(
            name: "ops", application: Sink.application, reach: .all, filters: [], term: "",
            maker: "m", position: .zero, sink: Sink(.slack, address: ""))
        let changes: [DirectoryChange] = [
            .mail(.rules(Self.mail)), .mail(.rules(Self.chat)), .createSubscription(sink),
        ]
        for (offset, change) in changes.enumerated() {
            node.command(UInt64(offset + 1), .directory(change))
            try commit(&node)
        }
        let directory: Directory = node.replica.ledger.directory
        #expect(directory.mail.rules.source == (rules == .v4 ? Self.chat : Self.mail))
        #expect(directory.sinks.count == (rules == .v4 ? 1 : 0))
        #expect(directory.isNews(.upgradeAlerts, at: .absent) == (rules == .v3))
    }
}
