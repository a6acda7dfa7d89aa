import Testing

@testable import Queries
@testable import Records
@testable import Times

extension QueryExpression {
    /// 2026-11-25, 00:00 UTC.
    static let testNow: Timestamp = .init(microseconds: 1_795_564_800_000_000)

    static func parse(
        _ text: String, times: TimeReading = TimeReading()
    ) throws(QueryError) -> QueryExpression {
        try EventQuery(parsing: text, now: testNow, times: times).expression
    }

    static func word(_ text: String) -> QueryExpression {
        let attributes: TextCondition.Attributes = [
            .scriptName, .hostName, .fileName, .updatedIn, .notes,
        ]
        return .term(.word(TextCondition(term: text, in: attributes)))
    }
}

@Suite struct QueryParserTests {
    private func error(_ text: String, now: Timestamp? = QueryExpression.testNow) -> QueryError? {
        do throws(QueryError) {
            _ = try EventQuery(parsing: text, now: now, times: TimeReading())
            return nil
        } catch { return error }
    }

    @Test(arguments: [
        ("a b OR c", "(a AND b) OR c"), ("NOT a b", "(-a) b"), ("NOT(a)OR(b)", "-a OR b"),
        ("NOT NOT a", "a"), ("-(-a)", "a"), ("a\u{3000}b\n", "a b"), ("*time*", "time"),
        (#""a b"*"#, #""a b""#), ("HOST_NAME:x", "host:x"),
        ("host:(a OR -b)", "host:a OR -host:b"), (#"script:a" "b*"#, #"script:"a b"*"#),
        ("host:(file:x)", #"host:"file:x""#), ("host:OR", #"host:"OR""#),
        ("duration:>1.5h", "duration:>5400000ms"), ("duration:>0.0000019s", "duration:>0.001ms"),
        ("started:>-1d", "started:>2026-11-24T00:00Z"),
        ("started:>2026-11-01", "started:>=2026-11-02"),
        ("recorded:<=2026-11-01", #"recorded:<"11/2/2026 12:00 AM""#),
        (#""rows": 1200"#, #""rows":1200"#), ("outcome:FAILED", "outcome:failed"),
    ])
    func `two spellings have one meaning`(first: String, second: String) throws {
        #expect(try QueryExpression.parse(first) == QueryExpression.parse(second))
    }

    @Test(arguments: [
        "12:30", #"C:\Data"#, "https://example.com/a?b=c", "file:///tmp", "Error:", "Error:301",
        "File:", "Orders::Total", "fm1:80", "example.com:443", "mailto:a@example.com", "notes.txt",
        "Get(LastError)", "-", "--force", "*", "a*b", "or", "ORDER", #"{"rows":1}"#, "aa:bb:cc",
    ])
    func `pasted text is a word`(text: String) throws {
        #expect(try QueryExpression.parse(text) == .word(text))
        #expect(try QueryExpression.parse("(\(text))") == .word(text))
        #expect(try QueryExpression.parse(EventQuery.quote(text)) == .word(text))
    }

    private static let mistakes: [(String, Int, String?)] = [
        ("ü hots:fm1", 3, "host:fm1"), ("note.order:5", 1, "notes.order:5"),
        ("status:failed", 1, "notes.status:failed"), ("host: fm1", 1, "host:fm1"),
        (#"a "b c"#, 3, #""b c""#), ("a (b", 3, nil), ("a) b", 2, #"")""#), ("()", 2, nil),
        ("a OR", 5, nil), ("AND a", 1, #""AND""#), ("NOT", 4, nil), (#""""#, 1, nil),
        ("outcome:faild", 9, "failed"), ("duration:10m", 10, ">=10m"), ("duration:>10", 11, "10s"),
        ("duration:>99999999999d", 11, nil), ("duration:>", 11, nil), ("duration:>.s", 11, nil),
        ("started:>24h", 10, "-24h"), ("started:-24h", 9, ">=-24h"),
        ("started:>2026-13-01", 10, nil), ("notes.rows:>many", 13, #"">many""#),
    ]

    @Test(arguments: mistakes)
    func `an error has its position and a suggestion`(
        text: String, position: Int, suggestion: String?
    ) throws {
        let error: QueryError = try #require(self.error(text))
        #expect(error.position == position)
        #expect(error.suggestion == suggestion)
    }

    @Test func `each limit allows its value and no more`() {
        let texts: [(limit: Int, text: (Int) -> String)] = [
            (4_096, { String(repeating: "a", count: $0 - 2) + "ü" }),
            (256, { String(repeating: "a ", count: $0) }),
            (256, { "host:(" + String(repeating: "a ", count: $0) + ")" }),
            (256, { String(repeating: "duration:<0s ", count: $0) }),
            (16, { String(repeating: "(", count: $0) + "a" + String(repeating: ")", count: $0) }),
            (16, { "notes" + String(repeating: ".a", count: $0) + ":1" }),
            (255, { "notes." + String(repeating: "a", count: $0) + ":1" }),
        ]
        for (limit, text) in texts {
            #expect(error(text(limit)) == nil)
            #expect(error(text(limit + 1))?.message.contains("at most") == true)
        }
        #expect(error(String(repeating: "NOT ", count: 1_000) + "a") == nil)
    }

    @Test func `a relative time is reported, and needs a moment`() throws {
        let now: Timestamp = QueryExpression.testNow
        for (text, isRelative) in [("recorded:>-1h", true), ("recorded:>2026-11-01", false)] {
            let query = try EventQuery(parsing: text, now: now, times: TimeReading())
            #expect(query.hasRelativeTime == isRelative)
            #expect((error(text, now: nil) != nil) == isRelative)
        }
    }

    @Test func `a date is its whole day, also when the clocks go back`() throws {
        let day: QueryExpression = try .parse(
            "started:25.10.2026", times: try .of("Europe/Vienna", .dayFirst))
        var filter = EventFilter()
        filter.require(day)
        var expected = EventFilter()
        expected.require(try .parse("started:(>=2026-10-24T22:00Z <2026-10-25T23:00Z)"))
        #expect(filter.since != nil && filter.since == expected.since)
        #expect(filter.untilTime != nil && filter.untilTime == expected.untilTime)
    }

    @Test func `only times that every match has narrow a filter`() throws {
        var filter = EventFilter()
        filter.require(try .parse(" "))
        #expect(filter == EventFilter())
        filter.require(try .parse("-recorded:>-1h (started:>-1h OR a)"))
        #expect(filter.recordedSince == nil && filter.since == nil && filter.query != nil)
        filter.require(try .parse("b (recorded:>=-0s c)"))
        #expect(filter.recordedSince == QueryExpression.testNow && filter.recordedUntil == nil)
    }
}
