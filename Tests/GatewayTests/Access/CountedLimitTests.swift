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

    @Test func `a token that is refused below the limit was refused by an older leader`() {
        var directory = Directory()
        for number in 0..<UInt64(DirectoryLimits.activeTokens) {
            directory.insert(
                TokenRow(
                    id: TokenID(number), kind: .application, application: "planox2", name: "",
                    permissions: [], secretDigest: [], createdAt: TestGateway.start,
                    revokedAt: TestGateway.start))
        }
        let change: DirectoryCommand.Change = .createToken(TestGateway.creator.row)
        let limit: CountedLimit? = CountedLimit.reached(by: change, in: directory)
        #expect(limit?.explanation == CountedLimit.allTokens.explanation)
    }
}
