import PeerWire
import Records
import Testing

@testable import Replica

/// Which gateways get `outcome` in their rows.
struct OutcomeRowTests {
    /// The rows of one running event, by every way of reading that has rows.
    private func rows(speaking version: PeerVersion) throws -> [String] {
        var node = try ScriptedNode(members: 1)
        try node.lead()
        node.replica.clientConnected(ScriptedNode.gateway, speaking: version, &node.current)
        try node.submit(1, [.init(id: "a", note: 1)])
        node.turn()
        try node.write()
        let page = PageRequest(
            from: .zero, until: nil, filter: EventFilter(), byteLimit: .max, waits: false)
        node.query(1, .event(uniqueID: Array("a".utf8), revision: nil, history: true))
        node.query(2, .page(page))
        node.turn()
        let rows: [String] = try node.texts().flatMap(\.lines)
        for form in [SliceRequest.Form.rows, .summaries, .listings] {
            let slice = SliceRequest(
                from: .zero, until: nil, form: form, byteLimit: .max, filter: EventFilter())
            node.query(10 + UInt64(form.rawValue), .slice(slice))
        }
        node.turn()
        return try rows + node.slices().map { String(decoding: $0.rows, as: UTF8.self) }
    }

    @Test func `a gateway of protocol 5 gets the same rows without the outcome`() throws {
        let member: String = ",\"outcome\":\"running\""
        let new: [String] = try rows(speaking: .v6)
        #expect(new.count == 5 && new.allSatisfy { $0.contains(member) }, "\(new)")
        #expect(try rows(speaking: .v5) == new.map { $0.replacing(member, with: "") })
    }
}
