import Bytes
import Crypto
import Ledger
import PeerWire
import Records
import Testing

@testable import Replica
@testable import Simulation

/// Tests of a node's responses to a reader who sees the events of one application alone.
struct ReachTests {
    private static let applications = ["planox2", "planoorder"]

    private static func reach(of application: String) -> EventReach {
        EventReach(
            auditEvents: .own, administration: .own, application: Array(application.utf8),
            number: 3)
    }

    private func draft(_ id: String, of application: String, note: Int) -> [UInt8] {
        var parameters = EventParameters()
        var values: [UInt8] = []
        func take(_ text: String) -> Range<Int> {
            let start = values.count
            values += Array(text.utf8)
            return start..<values.count
        }
        parameters.uniqueID = take(id)
        parameters.scriptName = take("script \(note)")
        parameters.hostName = take("host")
        parameters.fileName = take("file")
        parameters.startTime = take("2026-11-24T08:00:00Z")
        var draft: [UInt8] = []
        RecordEncoder.append(
            parameters, values: values, application: Array(application.utf8),
            writtenBy: Array(ScriptedNode.administrator.description.utf8), hash: SHA256(),
            to: &draft)
        return draft
    }

    /// Events with a revision each, `ID-APPLICATION`, in turn of both applications.
    private func node(rounds: Int = 3) throws -> ScriptedNode {
        var node = try ScriptedNode(members: 1)
        try node.lead()
        for number in 0..<rounds {
            for revision in 1...2 {
                var payload: [UInt8] = []
                Submit.begin(batch: UInt64(2 * number + revision), in: &payload)
                for application in Self.applications {
                    Submit.appendItem(expected: nil, to: &payload)
                    payload += draft("\(number)-\(application)", of: application, note: revision)
                }
                try node.replica.submit(
                    0..<payload.count, in: payload.span, from: ScriptedNode.gateway, &node.current)
                node.turn()
                try node.write()
            }
        }
        _ = try node.answers()
        return node
    }

    private func page(
        _ reach: EventReach, _ node: inout ScriptedNode,
        _ change: (inout EventFilter) -> Void = { _ in }
    ) throws -> [String] {
        var filter = EventFilter()
        filter.reach = reach
        change(&filter)
        node.query(
            1,
            .slice(
                SliceRequest(from: .zero, until: nil, form: .rows, byteLimit: .max, filter: filter))
        )
        node.turn()
        return try #require(try node.sliceLines().first)
    }

    private func event(
        _ id: String, _ reach: EventReach, history: Bool = false, _ node: inout ScriptedNode
    ) throws -> [String] {
        node.query(
            1, .event(uniqueID: Array(id.utf8), revision: nil, history: history, reach: reach))
        node.turn()
        return try #require(try node.texts().first).lines
    }

    @Test(arguments: applications)
    func `no way of reading shows an event of others`(application: String) throws {
        var node = try node()
        let reach = Self.reach(of: application)
        let other = try #require(Self.applications.first { $0 != application })
        let ways: [(inout EventFilter) -> Void] = [
            { _ in }, { $0.resources = .all }, { $0.newestBefore = Sequence(12) },
            { $0.search = TextCondition(term: "SCRIPT", in: .all) },
        ]
        for way in ways {
            let all = try page(.all, &node, way)
            let rows = try page(reach, &node, way)
            #expect(rows == all.filter { $0.contains("\"application\":\"\(application)\"") })
            #expect(!rows.isEmpty && rows.count == all.count { !$0.contains(other) })
        }
        #expect(try page(reach, &node) { $0.uniqueID = Array("0-\(other)".utf8) }.isEmpty)
        #expect(try event("0-\(application)", reach, &node).count == 1)
        #expect(try event("0-\(application)", reach, history: true, &node).count == 2)
        #expect(try event("0-\(other)", reach, &node).isEmpty)
        #expect(try event("0-\(other)", reach, history: true, &node).isEmpty)
    }

    @Test func `administrative events are shown to whom they are in reach of`() throws {
        var node = try node(rounds: 1)
        node.command(1, .look(at: []))
        node.turn()
        try node.write()
        let administration = { (filter: inout EventFilter) in filter.resources = .administration }
        #expect(try page(.all, &node, administration).count == 1)
        #expect(try page(Self.reach(of: "planox2"), &node, administration).isEmpty)
        #expect(try page(Self.reach(of: "t"), &node, administration).count == 1)
    }

    @Test func `compacted events are told to their application, erased ones to none`() throws {
        var node = try node(rounds: 2)
        let reach = Self.reach(of: "planox2")
        node.command(1, .erase(uniqueID: Array("0-planox2".utf8), reason: "asked for"))
        node.turn()
        try node.write()
        func erased(_ rows: [String]) -> Int { rows.count { $0.contains("\"erased\":true") } }
        for _ in 0..<2 {
            #expect(erased(try page(.all, &node)) == 2)
            #expect(erased(try page(reach, &node)) == 0)
            #expect(try event("0-planox2", .all, &node).count == 1)
            #expect(try event("0-planox2", reach, &node).isEmpty)
            // The second time they are gone from the files.
            node.command(
                2, .compact(CompactionOrder(policy: .latest, sealsFirst: true)))
            node.turn()
            try node.write()
        }
        #expect(try event("1-planox2", .all, history: true, &node).count == 2)
        let own = try event("1-planox2", reach, history: true, &node)
        #expect(own.map { $0.contains("\"compacted\":true") } == [true, false])
        let other = Self.reach(of: "planoorder")
        #expect(try event("1-planox2", other, history: true, &node).isEmpty)
    }
}
