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

    @Test func `chat targets and upgraded alerts enter the log`() throws {
        var node = try ScriptedNode(members: 1)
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
        #expect(directory.mail.rules.source == Self.chat && directory.sinks.count == 1)
        #expect(!directory.isNews(.upgradeAlerts, at: .absent))
    }

    @Test(arguments: [Sink.Kind.ntfy, .pagerduty])
    func `ntfy and PagerDuty enter the log`(kind: Sink.Kind) throws {
        var node = try ScriptedNode(members: 1)
        try node.lead()
        try commit(&node)
        let sink = SubscriptionRow(
            name: "ops", application: Sink.application, reach: .all, filters: [], term: "",
            maker: "m", position: .zero, sink: Sink(kind, address: ""))
        var monitor = MonitorDefinition(name: "m", rule: MonitorRule())
        monitor.delivery.targets = ["\(kind.slug):ops"]
        let changes: [DirectoryChange] = [
            .mail(.rules("alert = longer than 1 s -> \(kind.slug):ops")), .createSubscription(sink),
            .monitor(.create(monitor)),
        ]
        for (offset, change) in changes.enumerated() {
            node.command(UInt64(offset + 1), .directory(change))
            try commit(&node)
        }
        let directory = node.replica.ledger.directory
        let counts = [
            directory.mail.rules.alerts.count, directory.sinks.count,
            directory.monitors.monitors.count,
        ]
        #expect(counts == [1, 1, 1])
    }
}
