import Records
import Testing

@testable import Gateway

struct CaseHoldRouteTests {
    @Test(arguments: ["since", "before"], [LogRules.v5, .v6])
    func `a hold by start time needs a finished upgrade`(bound: String, rules: LogRules) {
        var gateway = TestGateway()
        gateway.core.state.logRules = rules
        let request = TestRequest(
            target: "/v1/case-holds",
            headers: [("Authorization", "Bearer \(TestGateway.administrator.text)")],
            body: Array(#"{"name":"a","reason":"r","\#(bound)":"2026-03-01"}"#.utf8))
        var refusal: Int?
        if case .respond(let response) = gateway.admit(request).admission {
            refusal = response.status
        }
        #expect(refusal == (rules == .v5 ? 400 : nil))
    }
}
