import Bytes
import Ledger
import PeerWire
import Records
import Testing

@testable import Replica

/// Tests of commands that no gateway should send, and a leader must keep out of its log.
@Suite struct CommandLimitsTests {
    private func leader() throws -> ScriptedNode {
        var node = try ScriptedNode(members: 1)
        try node.lead()
        return node
    }

    private func subscription(filters: Int = 0, sink: Sink? = nil) -> SubscriptionRow {
        SubscriptionRow(
            name: "s", application: sink == nil ? "t" : Sink.application, reach: .all,
            filters: Array(repeating: "not_host_name:a", count: filters), term: "", maker: "1",
            position: .zero, sink: sink)
    }

    private func outcome(
        _ change: DirectoryCommand.Change, recordBytes: Int = 200, on node: inout ScriptedNode
    ) throws -> CommandReply.Outcome? {
        func record(padding: Int) -> [UInt8] {
            var record: [UInt8] = []
            RecordEncoder.appendAdministration(
                action: "a", subject: "",
                details: Array("{\(String(repeating: " ", count: padding))}".utf8),
                application: "t", writtenBy: ScriptedNode.administrator.description, to: &record)
            return record
        }
        node.posts += 1
        let request = CommandRequest(
            id: node.posts, record: record(padding: recordBytes - record(padding: 0).count),
            command: DirectoryCommand(
                request: Identifier(high: 1, low: node.posts), author: ScriptedNode.administrator,
                change: change))
        node.replica.command(request, from: ScriptedNode.gateway, &node.current)
        node.turn()
        try node.write()
        return try node.replies().last?.outcome
    }

    @Test func `a record without room for the mark of its unique_id is refused`() throws {
        var node = try leader()
        _ = try node.post("x", of: "a", by: .administrator)
        let id = Array("a".utf8)
        let fitting = Limits.recordBytes - 2 * Digest.byteCount
        let hold = DirectoryCommand.Change.addHold(NamedID(uniqueID: id), reason: "r")
        #expect(try outcome(.look(at: id), recordBytes: fitting, on: &node) == .done(.changed))
        #expect(try outcome(.look(at: id), recordBytes: fitting + 1, on: &node) == .refused)
        #expect(try outcome(hold, recordBytes: fitting + 1, on: &node) == .refused)
        // The record of an erasure also lists sequences.
        let erasure = DirectoryCommand.Change.erase(uniqueID: id, reason: "r")
        #expect(try outcome(erasure, recordBytes: fitting, on: &node) == .refused)
        #expect(try outcome(erasure, on: &node) == .done(.erased(1)))
    }

    @Test func `a run of the erasure policy, which could never end, is refused`() throws {
        var node = try leader()
        let order = CompactionOrder(policy: .erasures, sealsFirst: true)
        #expect(try outcome(.compact(order), on: &node) == .refused)
    }

    @Test func `a subscription has no more filters than a query can carry`() throws {
        var node = try leader()
        let many = DirectoryChange.createSubscription(subscription(filters: 256))
        #expect(try outcome(.directory(many), on: &node) == .refused)
        let fewer = DirectoryChange.createSubscription(subscription(filters: 255))
        #expect(try outcome(.directory(fewer), on: &node) == .done(.changed))
    }

    @Test func `a sink in its last round can be resumed`() throws {
        var node = try leader()
        var sink = Sink(.otlp, address: "http://127.0.0.1")
        sink.round = .max
        let row = subscription(sink: sink)
        try node.carryOut([
            .directory(.createSubscription(row)), .directory(.pauseSink(row.id, false)),
        ])
        #expect(node.replica.ledger.directory.sink("s")?.sink?.round == 0)
    }

    @Test func `an event that could not be compacted or counted is malformed`() throws {
        let longest = [UInt8](repeating: 0x61, count: Limits.shortStringBytes)
        func submit(_ id: [UInt8], startedAt: Int64 = 0) throws {
            var node = try leader()
            var parameters = EventParameters()
            parameters.uniqueID = 0..<id.count
            parameters.startedAt = Timestamp(microseconds: startedAt)
            var payload: [UInt8] = []
            Submit.begin(batch: 1, in: &payload)
            Submit.appendItem(expected: nil, to: &payload)
            RecordEncoder.append(
                parameters, values: id, application: [], writtenBy: [], hash: node.hash,
                to: &payload)
            try node.replica.submit(
                0..<payload.count, in: payload.span, from: ScriptedNode.gateway, &node.current)
        }
        #expect(throws: ByteDefect.self) { try submit(longest + [0x61]) }
        #expect(throws: ByteDefect.self) { try submit([0xFF]) }
        #expect(throws: ByteDefect.self) { try submit([0x61], startedAt: .min + 1) }
        #expect(throws: Never.self) { try submit(longest) }
    }
}
