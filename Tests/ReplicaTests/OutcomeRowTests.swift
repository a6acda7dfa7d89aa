import PeerWire
import Records
import Testing

@testable import Replica

/// Rows have the member `outcome`.
struct OutcomeRowTests {
    /// The rows of one running event, by every way of reading that has rows.
    private func rows() throws -> [String] {
        var node = try ScriptedNode(members: 1)
        try node.lead()
        try node.submit(1, [.init(id: "a", note: 1)])
        node.turn()
        try node.write()
        node.query(1, .event(uniqueID: Array("a".utf8), revision: nil, history: true))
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

    @Test func `every way of reading gives the outcome`() throws {
        let rows = try rows()
        #expect(rows.count == 4 && rows.allSatisfy { $0.contains(#""outcome":"running""#) })
    }
}
