import Bytes
import PeerWire
import Queries
import Records
import Testing
import Times

@Suite struct FilterQueryTests {
    @Test(arguments: [EventReach.all, EventReach(auditEvents: .own, administration: .all, of: nil)])
    func `a slice carries its query, and a truncated one is refused`(reach: EventReach) throws {
        var filter = EventFilter()
        (filter.state, filter.reach) = (.finished, reach)
        let text: String = "a OR -notes.b:>1 started:2026-11-01"
        filter.require(try EventQuery(parsing: text, now: nil, times: TimeReading()).expression)
        filter.require(.term(.writtenBy(TokenID(0x0123_4567_89AB_CDEF))))
        let slice = SliceRequest(
            from: .zero, until: nil, form: .rows, byteLimit: 1, filter: filter)
        let query = Query(id: 1, consistency: .stale, subject: .slice(slice))
        var payload: [UInt8] = []
        query.append(to: &payload)
        let decoded = try Query(0..<payload.count, payload.span)
        #expect(decoded == query)
        // The reach is optional, and takes the last 8 bytes.
        for count in 0..<(payload.count - 8) {
            let part: Query? = try? Query(0..<count, payload.span)
            #expect(part == nil)
        }
    }
}
