import HTTPWire
import PeerWire
import Records
import Testing

@testable import Gateway

/// Tests of the stream formats of a replay's rows.
@Suite struct StreamFormTests {
    private static let cluster = Identifier(high: 0x0706_0504_0302_0100, low: 0x0f0e_0d0c_0b0a_0908)
    private static let row =
        #"{"unique_id":"CASE-a1","notes":[{"a":1,"sequence":7,"written_by":"x"}],"sequence":1,"#
        + #""revision":2,"recorded_at":"2026-11-24T10:12:25.410000Z","leaf_hash":"00","#
        + #""application":"planox2","written_by":"00112233445566aa"}"#

    private func written(_ rows: [String], _ form: StreamForm) -> String {
        var form = form
        let lines = rows.map { $0 + "\n" }.joined()
        return String(
            decoding: form.written(Array(lines.utf8), cluster: Self.cluster), as: UTF8.self)
    }

    @Test func `a row within a CloudEvent is these bytes`() {
        #expect(
            written([Self.row], StreamForm(isCloudEvents: true))
                == #"{"specversion":"1.0","id":"1","source":"urn:daybook:cluster:"#
                + #"000102030405060708090a0b0c0d0e0f","type":"dev.daybook.event.recorded.v1","#
                + #""subject":"CASE-a1","time":"2026-11-24T10:12:25.410000Z","#
                + #""datacontenttype":"application/json","sequence":"0000000000000000001","#
                + #""partitionkey":"CASE-a1","authtype":"api_key","authid":"00112233445566aa","#
                + #""data":"# + Self.row + "}\n")
    }

    @Test func `what is gone, and what administrators did, says so in its type`() {
        let rows = [
            #"{"erased":true,"sequence":5,"recorded_at":"2026-11-24T10:12:25Z","leaf_hash":"00"}"#,
            #"{"unique_id":"u","compacted":true,"sequence":6,"revision":1}"#,
            #"{"action":"tokens/create","subject":"","details":{},"sequence":7,"#
                + #""written_by":"0000000000000014/000000000000000a"}"#,
            // Nobody can read it, and it is passed on all the same.
            #"{"unique_id":"u","notes":"# + String(repeating: "[", count: 70)
                + String(repeating: "]", count: 70) + #","sequence":8}"#,
        ]
        let events = written(rows, StreamForm(isCloudEvents: true)).split(separator: "\n")
        #expect(
            zip(events, rows).allSatisfy { $0.hasSuffix(#","data":"# + $1 + "}") }
                && events.count == rows.count)
        #expect(events[0].contains(#""type":"dev.daybook.event.erased.v1","time":"#))
        #expect(events[1].contains(#""type":"dev.daybook.event.compacted.v1","subject":"u","#))
        #expect(events[2].contains(#""type":"dev.daybook.administration.recorded.v1","data"#))
        #expect(events[2].contains(#""authtype":"app_user","authid":"0000000000000014/"#))
        #expect(events[3].hasPrefix(#"{"specversion":"1.0","id":"8","source":"#))
    }

    @Test func `Server-Sent Events have the sequence as their id`() {
        let rows = [Self.row, #"{"erased":true,"sequence":12,"leaf_hash":"00"}"#]
        #expect(
            written(rows, StreamForm(isEventStream: true))
                == "id: 1\ndata: \(rows[0])\n\nid: 12\ndata: \(rows[1])\n\n")
        #expect(written(rows, StreamForm()) == rows[0] + "\n" + rows[1] + "\n")
    }

    // MARK: What is asked for

    private func replay(
        _ query: String, _ headers: [(String, String)] = []
    ) throws -> ReplayPlan? {
        var gateway = TestGateway()
        var request = TestRequest.get("/v1/events?" + query)
        request.headers += headers
        guard case .readLog(let replay as ReplayPlan) = gateway.admit(request).admission else {
            return nil
        }
        return replay
    }

    @Test func `a reader that lost its connection goes on behind the last event`() throws {
        let accept = ("Accept", "text/event-stream")
        let first = try #require(try replay("newest=20&from=3", [accept]))
        #expect(first.newest == 20 && first.slice.from == Sequence(3) && first.form.isEventStream)
        let again = try #require(
            try replay("newest=20&from=3", [accept, ("Last-Event-ID", "41")]))
        #expect(again.newest == nil && again.slice.from == Sequence(42))
        for wrong in ["x", "-1", "99999999999999999999"] {
            #expect(try replay("", [accept, ("Last-Event-ID", wrong)]) == nil)
        }
        #expect(try replay("format=xml") == nil && replay("newest=x") == nil)
    }

    @Test func `lines stay what released clients read, unless more is asked for`() throws {
        let plain = try #require(try replay("follow=true"))
        #expect(plain.form.signOfLife == nil && !plain.form.isEventStream)
        let alive = try #require(try replay("follow=true&keep_alive=true"))
        #expect(alive.form.signOfLife == [10])
    }
}
