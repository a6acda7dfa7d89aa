import Bytes
import Sampling
import Testing

@testable import Queries
@testable import Records
@testable import Times

@Suite struct HabitTests {
    private func typed(_ text: String) throws(QueryError) -> TypedQuery {
        try TypedQuery(text, now: QueryExpression.testNow, times: TimeReading())
    }

    /// Parentheses around a conjunction do not count.
    private func meaning(_ text: String?) throws -> [QueryExpression] {
        try QueryExpression.parse(try #require(text)).conjuncts
    }

    @Test func `the table is as long as promised`() { #expect(HabitTable.lines.count >= 150) }

    @Test(arguments: HabitTable.lines)
    func `a habit gives the meant result or a hint`(line: String) throws {
        let sign = try #require([" => ", " ?> ", " 0> "].first { line.contains($0) })
        let parts = line.split(separator: sign).map(String.init)
        let (text, meant) = (parts[0], try meaning(parts[1]))
        let query: TypedQuery
        do throws(QueryError) { query = try typed(text) } catch {
            #expect(sign == " ?> ", "\(error)")
            let suggestion = try #require(error.suggestion)
            let corrections = [suggestion, text.prefix(error.position - 1) + suggestion]
            #expect(corrections.contains { (try? QueryExpression.parse($0).conjuncts) == meant })
            return
        }
        if sign == " => " {
            #expect(query.hint == nil)
            #expect(query.query.expression.conjuncts == meant)
            #expect(try typed(query.text).isTranslated == false)
        } else {
            #expect(try query.query.expression == QueryExpression.parse(text))
            #expect((query.hint == nil) == (sign == " 0> "))
            #expect(try meaning(query.hint(isResultEmpty: true)?.query) == meant)
        }
    }

    @Test(arguments: [
        "12:30", #"C:\Data"#, #"file:C:\Data\x"#, "https://example.com/a?b=c&d=e", "Orders::Total",
        "Error: 301", "started:>-1h 5m", "error -test", "Get(LastError)", "--force", "+4312345",
        "or", "50%", "why?", "/var/log/",
        "O'Brien's", "record is locked", "script in progress", "a => b", "<b>x</b>", #""a or b""#,
        #"script:"a,b?""#, #""rows": 1200"#, "notes.x:-5",
        "notes.rate:50%", "file:Orders.*", "host:(fm1 OR fm2) -script:Test*",
        "duration:>1 h 30 min",
        #"started:<"1.11.2026 8:00""#, "host:a host:A", #"notes."first name":Ann"#, #""*""#,
    ])
    func `text and plain queries stay as they are`(text: String) throws {
        let query = try typed(text)
        #expect(!query.isTranslated && query.hint == nil)
    }

    @Test func `an error keeps its place after a translated term`() {
        let error = #expect(throws: QueryError.self) { try typed("started:>now-1h outcome:faild") }
        #expect(error?.position == 25 && error?.suggestion == "failed")
    }

    @Test(arguments: [
        ("a OR b c:1", #""a" OR ("b" AND "c:1")"#), ("-host=fm1", "NOT host:fm1"),
        ("since:1h", "started:>=2026-11-24T23:00:00+00:00"), ("duration>90s", "duration:>1min30s"),
        (
            "recorded:2026-11-02",
            "recorded:(>=2026-11-02T00:00:00+00:00 AND <2026-11-03T00:00:00+00:00)"
        ),
    ])
    func `a query is shown as it was understood`(text: String, shown: String) throws {
        #expect(try typed(text).query.expression.text(TimeReading()) == shown)
    }

    @Test(arguments: [
        ("11/01/2026", true), ("1.11.26", true), ("13/01/2026", false), ("1.11.2026", false),
        ("-6m", true), ("-6min", false), ("5/5/2026", false), ("2026-11-01", false),
    ])
    func `a date is ambiguous if another order reads it too`(date: String, isAmbiguous: Bool) throws
    {
        #expect((try typed("started:<\(date)").query.ambiguity != nil) == isAmbiguous)
    }

    @Test func `pieces of habits in any order keep the invariants`() {
        let pieces = HabitTable.lines.flatMap { $0.split(separator: " ").map(String.init) }
        var random = RandomSource(seed: 65)
        for _ in 0..<sampleSize(5_000) {
            let text = (0...random.below(5)).map { _ in
                let piece = pieces[random.below(pieces.count)]
                let cut = random.below(4) == 0 ? random.below(piece.count) + 1 : piece.count
                return piece.prefix(cut) + (random.below(5) == 0 ? "" : " ")
            }.joined()
            LanguageTrial.run(Array(text.utf8))
        }
    }
}
