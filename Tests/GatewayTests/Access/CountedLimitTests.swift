import Ledger
import Records
import Testing

@testable import Gateway

/// Refusals say which limit was reached.
struct CountedLimitTests {
    @Test func `a refusal keeps its code and first words, and names the limit`() throws {
        var gateway = TestGateway()
        for number in 3..<DirectoryLimits.applications {
            gateway.make(
                .createApplication(
                    slug: "a\(number)", name: "", roles: [], times: TimeConventions()),
                at: TestGateway.start)
        }
        let response = try TestAnswer(
            gateway.answer(.post("applications/create", ["slug": "\"more\""])))
        #expect(response.string("status") == "invalid-param")
        #expect(response.errors == ["id not allowed"])
        let detail: String = "there are as many as there may be: the limit is 100 applications; "
        #expect(response.text.contains(detail), "\(response.text)")
    }
}
