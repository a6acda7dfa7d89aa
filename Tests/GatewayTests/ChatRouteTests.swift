import Ledger
import Records
import Testing

@testable import Gateway

@Suite struct ChatRouteTests {
    @Test func `rules with a chat target need rules 4, and the refusal says so`() throws {
        var gateway = TestGateway()
        let rules: String = "\"alert = longer than 1 s -> slack:ops\""
        gateway.core.state.logRules = .v3
        let refused = try TestAnswer(gateway.answer(.post("alerts/update", ["rules": rules])))
        #expect(refused.code == 400 && refused.text.contains("daybook upgrade finish"))
        gateway.core.state.logRules = .v4
        let taken = try TestAnswer(gateway.answer(.post("alerts/update", ["rules": rules])))
        #expect(taken.code == 200 && taken.text.contains("[\"slack:ops\"]"), "\(taken.text)")
    }
}
