import Bytes
import Testing

@testable import Records

@Suite struct QueryMatchingTests {
    private static let event: TestEvent = .init(
        uniqueID: "AB-48213-CD", scriptName: "Nightly Import", hostName: "fm1",
        startTime: "2026-11-24T10:00:00Z", stopTime: "2026-11-24T10:10:00Z",
        notes: #"""
            ["record is locked", {"skip": {"order": 1, "x": "}\"]"}, "order": 7001, "rows": 1200,
             "customer": [[{"N\u0061me": "M\u00fcller"}]], "error": null, "list": [], "ok": true,
             "zip": "01234", "first name": "Ann", "big": 9007199254740993, "nested": {}}]
            """#)

    private func accepts(_ query: String) throws -> Bool {
        let stored: [UInt8] = try Self.event.record()
        let record = try RecordView(decoding: stored.span, at: 0, end: stored.count)
        return CompiledFilter(try QueryExpression.parse(query))
            .accepts(record, in: stored.span, recordedAt: QueryExpression.testNow)
    }

    @Test(arguments: [
        "import NIGHTLY", #""record is locked""#, "ab-48213-cd", "absent OR locked",
        "host:(fm2 OR FM1)", "script:*y*imp*", "id:*48213*", "application:planox2", "notes:locked",
        #""rows":1200"#, "notes.order:7001", #"notes.order:"7.001e3""#, "notes.order:70*",
        "notes.customer.name:müll*", "notes.rows:(>1000 <=1200)", "notes.error:null",
        "notes.ok:true", "notes.zip:01234", "notes.zip:>1233", #"notes."first name":ann"#,
        "notes.big:>9007199254740992", "notes.nested:*", "notes.skip.order:1", "duration:>=10m",
        "started:2026-11-24", "recorded:>-1s", "-duration:<0s",
    ])
    func `the event matches`(query: String) throws {
        #expect(try accepts(query))
        #expect(try !accepts("NOT (\(query))"))
    }

    @Test(arguments: [
        "48213", #""import nightly""#, "host:fm", #"script:"Nightly*""#, "updated_in:*",
        "notes:nightly", "notes.order:1", "notes.name:*", "notes.customer.name:mu*",
        "notes.customer:müller", "notes.error:*", "notes.list:*", "notes.zip:1234",
        "notes.big:9007199254740992", "notes.ok:>0", "notes.order.x:*", "duration:>10m",
        "started:>2026-11-24", "recorded:<-1s", "outcome:running",
    ])
    func `the event does not match`(query: String) throws {
        #expect(try !accepts(query))
        #expect(try accepts("NOT (\(query))"))
    }

    @Test func `tests of notes are not reached when a cheaper one decides`() throws {
        let stored: [UInt8] = try Self.event.record()
        let record = try RecordView(decoding: stored.span, at: 0, end: stored.count)
        var work: Int = 0
        let isAccepted: Bool = CompiledFilter(try QueryExpression.parse("locked rows host:fm2"))
            .accepts(record, in: stored.span, recordedAt: .absent, work: &work)
        #expect(!isAccepted && work < 20)
    }

    // MARK: Numbers

    private func order(_ left: String, _ right: String) -> Int? {
        let (first, second): ([UInt8], [UInt8]) = (Array(left.utf8), Array(right.utf8))
        guard let number = DecimalNumber(first.span, 0..<first.count),
            let other = DecimalNumber(second.span, 0..<second.count)
        else { return nil }
        return number.order(in: first.span, to: other, in: second.span).signum()
    }

    @Test func `numbers with huge exponents compare exactly`() {
        let nines = String(repeating: "9", count: 60)
        let power: String = "1" + String(repeating: "0", count: 60)
        let rising: [String] = [
            "-1e\(power)", "-1e\(nines)", "-1e-\(nines)", "0", "1e-\(power)", "1e-\(nines)", nines,
            power, "\(power).0001", "9e\(nines)", "1e\(power)", "11e\(nines)",
        ]
        for (left, first) in rising.enumerated() {
            for (right, second) in rising.enumerated() {
                #expect(order(first, second) == (left - right).signum(), "\(first), \(second)")
            }
        }
        #expect(order("10e\(nines)", "1e\(power)") == 0)
        #expect(order("-0.0e\(nines)", "0") == 0)
        for text in ["", "-", "+1", "1.", ".5", "1e", "1e+", "1e+-1", "0x1", "1 "] {
            #expect(order(text, "0") == nil)
        }
    }

    @Test func `numbers compare as the integers that they scale to`() {
        var random = RandomSource(seed: 1)
        func draw() -> (text: String, scaled: Int) {
            let digits: [Int] = (0..<4).map { _ in [0, 0, 0, 1, 9][random.below(5)] }
            let (point, exponent): (Int, Int) = (1 + random.below(4), random.below(5) - 2)
            let sign: Int = random.below(3) == 0 ? -1 : 1
            var text: String = sign < 0 ? "-" : ""
            for (place, digit) in digits.enumerated() {
                text += (place == point ? "." : "") + "\(digit)"
            }
            var scaled: Int = sign * digits.reduce(0) { $0 * 10 + $1 }
            for _ in 0..<(point + exponent + 1) { scaled *= 10 }
            return (exponent == 0 ? text : text + "e\(exponent)", scaled)
        }
        for _ in 0..<5_000 {
            let (left, right) = (draw(), draw())
            let expected: Int = (left.scaled - right.scaled).signum()
            #expect(order(left.text, right.text) == expected, "\(left), \(right)")
        }
    }

    // MARK: Patterns

    @Test func `patterns match what trying every split matches`() {
        var random = RandomSource(seed: 2)
        let pieces: [String] = ["a", "a", "A", "b", "ä", "\u{308}", "ß", "s"]
        func text(_ longest: Int) -> String {
            (0..<random.below(longest + 1)).map { _ in pieces[random.below(pieces.count)] }.joined()
        }
        var matchCount: Int = 0
        for _ in 0..<6_000 {
            let parts: [String] = (0...random.below(4)).map { _ in text(2) }
            let value: String = random.below(2) == 0 ? text(6) : parts.joined(separator: text(2))
            let bytes: [UInt8] = Array(value.utf8)
            let matches: Bool = TextPattern(parts: parts.map { Array($0.utf8) }).matches(bytes.span)
            #expect(matches == DrawnQuery.matches(parts, value), "\(parts), \(value)")
            if matches { matchCount += 1 }
        }
        #expect((1_000..<5_000).contains(matchCount))
    }

    /// A matcher that backtracks would never finish this.
    @Test func `many wildcards do not multiply the work`() {
        let value: [UInt8] = Array(repeating: 0x61, count: 20_000)
        let parts: [[UInt8]] = Array(repeating: [0x61], count: 2_000)
        let matches: [Bool] = [parts, parts + [[0x62]]].map {
            TextPattern(parts: $0).matches(value.span)
        }
        #expect(matches == [true, false])
    }
}
