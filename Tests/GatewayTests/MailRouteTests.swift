import Bytes
import JSON
import Records
import Testing

@testable import Gateway
@testable import Ledger

@Suite struct MailRouteTests {
    @Test func `rules are set and shown by administrators alone, and faults have a place`() throws {
        var gateway = TestGateway()
        let source = "from = a@b.c\\nalert = notes contains \\\"x\\\" -> d@e.f"
        let set = try TestAnswer(
            gateway.answer(.post("alerts/update", ["rules": "\"\(source)\""])))
        #expect(set.code == 200 && set.text.contains("\"recipients\":[\"d@e.f\"]"), "\(set.text)")
        let shown = try TestAnswer(
            gateway.answer(.post("alerts/read", ["application_view": "\"none\""])))
        #expect(
            shown.text.contains(source.replacing("\\n", with: "\\u000a")),
            "\(shown.text)")
        let wrong = try TestAnswer(
            gateway.answer(.post("alerts/update", ["rules": "\"from = nobody\""])))
        #expect(wrong.errors == ["rules unrecognized"])
        #expect(wrong.text.contains("line 1, column 8: nobody is no address"), "\(wrong.text)")
        for route in ["alerts/update", "alerts/read", "notifications/index", "notifications/read"] {
            let refused = try TestAnswer(
                gateway.answer(
                    .post(
                        route, ["rules": "\"# none\"", "id": "\"1\""],
                        token: TestGateway.application.text)))
            #expect(refused.string("status") == "permission-denied", "\(route)")
        }
    }

    @Test(arguments: [("no stop_time after 1 h", true), ("longer than 1 h", false)])
    func `an older notification says that runs may be unwatched`(
        condition: String, mayBeLimit: Bool
    ) throws {
        var gateway = TestGateway()
        let rule: String = "\(condition) -> a@b.c"
        gateway.make(.mail(.heldBack(rule: rule, until: gateway.wall)), at: gateway.wall)
        let read = try TestAnswer(
            gateway.answer(.post("notifications/read", ["id": "\"1\""])))
        for words in ["runs are not watched", "\"reason\":\"the limit of 10000 watches"] {
            #expect(read.text.contains(words) == mayBeLimit, "\(read.text)")
        }
    }

    @Test func `notifications are listed, searched and read once`() throws {
        var gateway = TestGateway()
        gateway.make(
            .mail(.owe([MailOrder(recipient: "a@b.c", subject: .welcome(UserID(11)))])),
            at: gateway.wall)
        gateway.make(
            .mail(.reports([.failed(1, attempt: 1, reason: "HTTP 502")])), at: gateway.wall)
        let list = try TestAnswer(
            gateway.answer(.post("notifications/index", ["filters": "[\"read:false\"]"])))
        #expect(list.text.contains("\"reason\":\"HTTP 502\""), "\(list.text)")
        #expect(list.text.contains("\"user_id\":\"000000000000000b\""), "\(list.text)")
        let read = try TestAnswer(gateway.answer(.post("notifications/read", ["id": "\"1\""])))
        #expect(read.code == 200 && read.text.contains("\"read_at\":"), "\(read.text)")
        let version = gateway.core.state.directory?.version
        let again = try TestAnswer(gateway.answer(.post("notifications/read", ["id": "\"1\""])))
        #expect(again.code == 200 && gateway.core.state.directory?.version == version)
        let left = try TestAnswer(
            gateway.answer(.post("notifications/index", ["filters": "[\"read:false\"]"])))
        #expect(left.text.contains("\"results\":[]"), "\(left.text)")
        let unknown = try TestAnswer(gateway.answer(.post("notifications/read", ["id": "\"2\""])))
        #expect(unknown.errors == ["id unknown id"])
    }
}
