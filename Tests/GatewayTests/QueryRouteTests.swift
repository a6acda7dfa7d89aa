import Bytes
import PeerWire
import Queries
import Records
import Testing

@testable import ExportFormat
@testable import Gateway

/// `q` in searches, replays and exports: cursors, relative times, and what is stated and recorded.
struct QueryRouteTests {
    private struct NoSearch: Error {}

    private static let startText: String = RFC3339.text(TestGateway.start)

    /// A gateway whose wall clock has advanced by a day.
    private static var later: TestGateway {
        var gateway = TestGateway()
        gateway.wall = TestGateway.start.advanced(byMicroseconds: 86_400_000_000)
        return gateway
    }

    // MARK: Search

    private func request(_ members: KeyValuePairs<String, String>) -> TestRequest {
        .post("audit_events_fmp/index", members, token: TestGateway.application.text)
    }

    private func search(
        _ members: KeyValuePairs<String, String>, at gateway: TestGateway = TestGateway()
    ) throws -> SearchRun {
        var gateway: TestGateway = gateway
        guard case .readLog(let search as SearchRun) = gateway.admit(request(members)).admission
        else {
            throw NoSearch()
        }
        return search
    }

    /// A cursor of the search, as JSON.
    private func cursor(of search: SearchRun) -> String {
        let position = SearchPosition(
            end: Sequence(9), place: Sequence(4), counted: Sequence(4))
        return "\"\(search.binding.cursor(position))\""
    }

    @Test func `a later page counts relative times from the first`() throws {
        let query: String = #""started:>-1h""#
        let first: SearchRun = try search(["q": query])
        let next: SearchRun = try search(
            ["q": query, "page.after": cursor(of: first)], at: Self.later)
        let fresh: SearchRun = try search(["q": query], at: Self.later)
        #expect(next.filter == first.filter && fresh.filter != first.filter)
        #expect(cursor(of: next) == cursor(of: first))
    }

    @Test func `a cursor belongs to its query and its outcome`() throws {
        let cursors: [String] = [
            cursor(of: try search(["q": #""a""#])),
            cursor(of: try search(["filters": #"["outcome:ok"]"#])),
            cursor(of: try search(["count": "false"])),
        ]
        var gateway = TestGateway()
        for cursor in cursors {
            let others: [TestRequest] = [
                request(["q": #""b""#, "page.after": cursor]),
                request(["filters": #"["outcome:failed"]"#, "page.after": cursor]),
            ]
            for other in others {
                let response = try TestAnswer(gateway.answer(other))
                #expect(response.errors == ["page.after unrecognized"])
            }
        }
    }

    @Test(arguments: ["soon", "2026-11-24", "1969-12-31T23:59:59Z", "9999-12-31T23:59:59-23:59"])
    func `query_time is an exact time since 1970`(text: String) throws {
        var gateway = TestGateway()
        let response = try TestAnswer(
            gateway.answer(request(["q": #""a""#, "query_time": "\"\(text)\""])))
        #expect(response.errors == ["query_time not a time"])
    }

    // MARK: Replay

    @Test func `an EventSource that reconnects keeps the moment of its relative times`() throws {
        let target: String = "/v1/events?q=started:%3E-1h"
        let accept: (String, String) = ("Accept", "text/event-stream")
        var first = try ReplayDriver(target, headers: [accept])
        first.start()
        first.reply([3], next: 4, end: 9)
        #expect(first.body.hasPrefix("id: 3@\(Self.startText)\n"))
        #expect(first.headers.contains("Daybook-Query-Time: \(Self.startText)"))
        var next = try ReplayDriver(
            target, headers: [accept, ("Last-Event-ID", "3@\(Self.startText)")], gateway: Self.later
        )
        next.start()
        #expect(next.query?.slice.from == Sequence(4))
        #expect(next.query?.slice.filter == first.query?.slice.filter)
    }

    @Test(arguments: ["q=a", "outcome=failed"])
    func `without a relative time an id is a sequence, and the query is confirmed`(
        parameter: String
    ) throws {
        var driver = try ReplayDriver(
            "/v1/events?\(parameter)", headers: [("Accept", "text/event-stream")])
        driver.start()
        driver.reply([3], next: 4, end: 9)
        #expect(driver.body.hasPrefix("id: 3\n"))
        #expect(driver.headers.contains("Daybook-Query-Time: \(Self.startText)"))
    }

    @Test func `a stream of new events learns before it begins that a node knows no queries`()
        throws
    {
        var driver = try ReplayDriver("/v1/events?follow=true&newest=0&q=a")
        driver.start()
        #expect(driver.query?.slice.filter.query != nil)
    }

    @Test func `streams that share a read get the events of their own queries`() throws {
        var driver = TailDriver()
        for query in ["host:a", "host:b", "-host:a", "host:a"] { try driver.follow("&q=\(query)") }
        for host in ["x", "a", "b", "a"] {
            driver.post(host: host)
            try driver.settle()
        }
        let found: [[UInt64]] = driver.readers.indices.map { driver.sequences(of: $0) }
        #expect(found == [[1, 3], [2], [0, 2], [1, 3]])
    }

    // MARK: Exports and records

    @Test func `a time of recording in a query does not choose the newest revisions`() throws {
        var driver = try ReplayDriver(
            "/v1/export?revisions=newest&q=recorded:%3C2026-01-01")
        driver.start()
        #expect(driver.query?.slice.form == .export)
        #expect(driver.query?.slice.filter.newestBefore == .greatest)
    }

    @Test(arguments: EventExport.Format.allCases)
    func `an export states its query in one line, without the secret of a token`(
        format: EventExport.Format
    ) {
        let token: String = TestGateway.application.text
        var export: EventExport =
            format == .parquet ? .init(parquetOf: .all) : .init(format, ofAdministration: false)
        export.query = RequestedQuery("a\nb \(token)", time: TestGateway.start)
        var output: [UInt8] = []
        export.finish(&output)
        let text = String(decoding: output, as: UTF8.self)
        #expect(text.contains(#"a\u000ab dbk_"#) && text.contains(Self.startText))
        #expect(!text.contains(token))
    }

    @Test(arguments: [#"Ann "Nan" Lee"#, #""Nan""#, #"a""b"#, #"DOMAIN\ann"#])
    func `a text is found in a query that has it as a phrase`(text: String) {
        let query: String = "host:a OR notes:\(EventQuery.quote(text))"
        #expect(Self.quotes(query, text))
        #expect(query.contains(QuotingRecord.unescapedPart(of: text)))
    }

    @Test(arguments: ["Art", "Ed", "shop", "2026", "OR", "host"])
    func `the syntax of a recorded query quotes nothing`(text: String) {
        let query = "started:>2026-01-01 (outcome:failed OR application:shop) -host:fm1"
        #expect(!Self.quotes(query, text) && Self.quotes(query, "fm1"))
    }

    private static func quotes(_ query: String, _ term: String) -> Bool {
        let text = QuotedText(term: TextCondition(term: term, in: .all))
        return text.selects(QuotingRecord.quotations(inQuery: query, for: text, ["shop"]))
    }
}
