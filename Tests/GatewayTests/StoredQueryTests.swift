import Bytes
import HTTPWire
import Ledger
import Records
import Testing

@testable import Gateway

/// The query of a subscription or sink.
@Suite struct StoredQueryTests {
    private static let sink: String = "\"kind\":\"webhook\",\"address\":\"https://example.com/\""

    private static func post(
        _ target: String, _ members: String, to gateway: inout TestGateway
    ) -> RequestPlan {
        let token: TestGateway.Token =
            target.hasPrefix("/v1/sinks") ? TestGateway.administrator : TestGateway.application
        let request = TestRequest(
            target: target, headers: [("Authorization", "Bearer \(token.text)")],
            body: Array("{\(members)}".utf8))
        return gateway.admit(request).admission
    }

    /// Applies the request's change as a node does, from its bytes.
    private static func apply(_ plan: RequestPlan, to gateway: inout TestGateway) throws {
        guard case .command(let planned) = plan else {
            Issue.record("no command: \(plan)")
            return
        }
        var bytes: [UInt8] = []
        planned.command.append(to: &bytes)
        var cursor = ByteCursor(0..<bytes.count)
        let command = try DirectoryCommand(&cursor, bytes.span)
        #expect(command == planned.command)
        let fits: Bool? = gateway.core.state.directory?.apply(command.change, at: gateway.wall)
        #expect(fits == true)
    }

    private static func refusal(_ plan: RequestPlan) -> (status: Int, body: String)? {
        guard case .respond(let response) = plan else { return nil }
        return (response.status, String(decoding: response.body, as: UTF8.self))
    }

    @Test(arguments: [
        ("\"q\":\"started:>-24h\"", "q"), ("\"q\":\"(a\"", "q"),
        ("\"filters\":[\"q:a\"]", "filters"), ("\"filters\":[\"=\"]", "filters"),
    ])
    func `relative times and reserved filters are refused`(members: String, name: String) throws {
        var gateway = TestGateway()
        for (target, more) in [("/v1/subscriptions", ""), ("/v1/sinks", ",\(Self.sink)")] {
            let plan: RequestPlan = Self.post(
                target, "\"name\":\"a\",\(members)\(more)", to: &gateway)
            let refusal: (status: Int, body: String) = try #require(Self.refusal(plan))
            #expect(refusal.status == 400 && refusal.body.contains("\"\(name)\""))
        }
    }

    @Test func `a habit is translated before it is stored, and a stored one keeps its meaning`()
        throws
    {
        var gateway = TestGateway()
        let members = "\"name\":\"a\",\"q\":\"host=fm1\",\(Self.sink)"
        try Self.apply(Self.post("/v1/sinks", members, to: &gateway), to: &gateway)
        var row = try #require(gateway.core.state.directory?.sink("a"))
        #expect(row.query == "host:fm1")
        row.query = "host=fm1"
        let terms = try SubscriptionFilter.filter(of: row, gateway.core.state).query?.terms
        guard case .word? = terms?.first else {
            Issue.record("\(terms ?? [])")
            return
        }
        let hinted = Self.post(
            "/v1/subscriptions", "\"name\":\"b\",\"q\":\"not found\"", to: &gateway)
        #expect(Self.refusal(hinted) != nil)
    }

    @Test func `updates that were planned from the same row keep each other's conditions`() throws {
        var gateway = TestGateway()
        let creation: RequestPlan = Self.post(
            "/v1/sinks", "\"name\":\"a\",\"q\":\"old\",\(Self.sink)", to: &gateway)
        try Self.apply(creation, to: &gateway)
        let steps: [(members: String, filters: [String], query: String)] = [
            ("\"q\":\"\u{301}new\"", [], "\u{301}new"),
            ("\"filters\":[\"running\"]", ["running"], "\u{301}new"),
            ("\"q\":\" \"", ["running"], ""), ("\"q\":\"b\",\"filters\":[]", [], "b"),
        ]
        let plans: [RequestPlan] = steps.map {
            Self.post("/v1/sinks/a/update", $0.members, to: &gateway)
        }
        for (plan, step) in zip(plans, steps) {
            try Self.apply(plan, to: &gateway)
            let row: SubscriptionRow = try #require(gateway.core.state.directory?.sink("a"))
            #expect(row.filters == step.filters && row.query == step.query)
        }
    }

    @Test func `the same name with another query is a conflict`() throws {
        var gateway = TestGateway()
        let target: String = "/v1/subscriptions"
        let creation: RequestPlan = Self.post(target, "\"name\":\"a\",\"q\":\"b\"", to: &gateway)
        try Self.apply(creation, to: &gateway)
        #expect(Self.refusal(Self.post(target, "\"name\":\"a\",\"q\":\"b\"", to: &gateway)) == nil)
        #expect(Self.refusal(Self.post(target, "\"name\":\"a\"", to: &gateway))?.status == 400)
    }

    @Test(arguments: [(["since:tomorrow"], ""), (["unknown:a"], ""), ([], "(secret")])
    func `a stored condition that cannot be parsed returns no events`(
        filters: [String], query: String
    ) throws {
        var gateway = TestGateway()
        let row = SubscriptionRow(
            name: "a", application: "planox2", reach: .own, filters: filters, term: "",
            query: query, maker: "1", position: .zero)
        gateway.make(.createSubscription(row), at: gateway.wall)
        let request: TestRequest = TestRequest.get(
            "/v1/subscriptions/a/events", bearer: TestGateway.application.text)
        let plan: RequestPlan = gateway.admit(request).admission
        let refusal: (status: Int, body: String) = try #require(Self.refusal(plan))
        #expect(refusal.status == 409 && refusal.body.contains("subscription-unreadable"))
        #expect(!refusal.body.contains("secret"))
    }

    @Test func `a stored query follows the application's time zone as a filter does`() throws {
        var gateway = TestGateway()
        var change = ApplicationChange(slug: "planox2")
        change.timeZone = "Europe/Vienna"
        gateway.make(.updateApplication(change), at: gateway.wall)
        var row = SubscriptionRow(
            name: "a", application: "planox2", reach: .own, filters: [], term: "",
            query: "started:>=2026-11-01", maker: "1", position: .zero)
        let byQuery: Timestamp? = try SubscriptionFilter.filter(of: row, gateway.core.state).since
        (row.filters, row.query) = (["since:2026-11-01"], "")
        let byFilter: Timestamp? = try SubscriptionFilter.filter(of: row, gateway.core.state).since
        #expect(byQuery == byFilter)
        #expect(byQuery.map { RFC3339.text($0).hasPrefix("2026-10-31T23:00:00") } == true)
    }
}
