import HTTPWire
import Ledger
import PeerWire
import Queries
import Records
import Testing
import Times

@testable import Gateway

/// Tests of how the gateway plans the query of an erasure.
@Suite struct ErasureQueryTests {
    private static func expression(_ text: String) throws -> QueryExpression {
        try EventQuery(parsing: text, now: TestGateway.start, times: TimeReading()).expression
    }

    /// Each part as its scope's first letter and its number of terms.
    private static func outline(_ step: ErasurePlan.Step, _ parts: [ErasurePlan.Part]) -> String {
        switch step {
        case .part(let index):
            let letter: String = parts[index].scope == .anyRevision ? "a" : "n"
            return "\(letter)\(parts[index].expression.terms.count)"
        case .all(let steps):
            return "(\(steps.map { outline($0, parts) }.joined(separator: " & ")))"
        case .any(let steps):
            return "(\(steps.map { outline($0, parts) }.joined(separator: " | ")))"
        }
    }

    @Test(arguments: [
        ("ada", "a1"), ("ada host:h", "(a1 & a1)"), ("ada OR notes.a:1 OR recorded:>-1h", "a3"),
        ("outcome:failed duration:>1s -ada started:>-1h", "n4"), ("-(ada bob)", "n2"),
        ("-bob ada outcome:ok", "(a1 & n2)"), ("ada OR outcome:ok OR bob", "(a2 | n1)"),
        ("(ada bob) OR -eve", "((a1 & a1) | n1)"),
    ])
    func `terms share a part only where one revision decides them`(
        query: String, expected: String
    ) throws {
        let plan = ErasurePlan(try Self.expression(query))
        #expect(Self.outline(plan.root, plan.parts) == expected)
    }

    @Test(arguments: [
        ("order 48213", "48213 of an ORDER", true), ("order 48213", "order 7", false),
        ("ada OR bob", "bob", true), ("ada -bob", "bob", false),
        ("id:run-17 error", "error", false),
        ("id:run-17 error", "error in run-17", true), ("ada outcome:failed", "ada", true),
        ("notes.rows:5", "order 512", false), ("notes.rows:5", "notes.rows:5", true),
    ])
    func `a record is erased if it quotes the texts as the query combines them`(
        query: String, quotation: String, isErased: Bool
    ) throws {
        let text = QuotedText(query: query, try Self.expression(query))
        #expect(text.selects([quotation]) == isErased)
    }

    @Test(arguments: [
        ("recorded:2027-01-10 id:x*", "recorded:(>=2027-01-10 <=2027-01-10) id:x*", true),
        ("id:x* started:(>=2027-01-10 <=2027-01-10)", "id:x* started:2027-01-10", true),
        ("recorded:2027-01-10 id:x*", "id:x*", false),
        ("recorded:2027-01-10 id:x*", "recorded:2027-01-10 id:y*", false),
    ])
    func `a recorded query is the same however its times are written`(
        query: String, recorded: String, isSame: Bool
    ) throws {
        let text = QuotedText(query: query, try Self.expression(query))
        #expect(text.query(like: try Self.expression(recorded)) == (isSame ? query : nil))
    }

    @Test(.timeLimit(.minutes(1))) func `deep nesting does not multiply the work`() throws {
        var expression = try Self.expression("ada")
        for _ in 0..<40 { expression = .all([expression, .term(.finished)]) }
        let text = QuotedText(query: "ada", expression)
        #expect(text.selects(["for ada"]) && !text.selects(["bob"]))
    }

    @Test(arguments: [
        (#""mail":"pia@ex.org""#, "pia@ex.org", true), (#""cust": 99001"#, "99001", true),
        (#"notes."ivy@ex.org":*"#, "ivy@ex.org", true), ("77123 script:S", "liaison", false),
        ("77123 li", "liaison", true), ("script:S", "liaison", true),
    ])
    func `a record is named for the telling texts of a query`(
        query: String, value: String, isNamed: Bool
    ) throws {
        let text = QuotedText(query: query, try Self.expression(query))
        #expect(text.isFound(in: Array(value.utf8)) == isNamed)
    }

    @Test func `a listing has its part and the plan's moment`() throws {
        var gateway = TestGateway()
        let moment: String = RFC3339.text(TestGateway.start)
        gateway.wall = gateway.wall.advanced(byMicroseconds: 5_000_000)
        let target: String =
            "/v1/erasures/matches?q=recorded:%3E%3D-1s+-bob&until=9&query_time=\(moment)&part="
        var filters: [EventFilter] = []
        for part in 0..<2 {
            let request: TestRequest = TestRequest.get(
                "\(target)\(part)", bearer: TestGateway.manager.text)
            guard case .readLog(let replay as ReplayPlan) = gateway.admit(request).admission else {
                break
            }
            #expect(replay.form.isErasureListing)
            filters.append(replay.slice.filter)
        }
        #expect(filters.map(\.newestBefore) == [nil, Sequence(9)])
        let since: Timestamp = TestGateway.start.advanced(byMicroseconds: -1_000_000)
        #expect(filters.first?.recordedSince == since)
    }

    @Test(arguments: ["", "q=+", "q=(a", "q=a&part=1"])
    func `a listing without a valid query or part is refused`(parameters: String) {
        var gateway = TestGateway()
        let request: TestRequest = TestRequest.get(
            "/v1/erasures/matches?\(parameters)", bearer: TestGateway.administrator.text)
        #expect(gateway.answer(request).status == 400)
    }
}
