import Bytes
import Queries
import Testing
import Times

@testable import Records

/// Tests of the whole words by which an erasure selects.
@Suite struct WordEndsTests {
    private static func expression(_ query: String) throws -> QueryExpression {
        let typed = try TypedQuery(query, now: nil, times: TimeReading(), isErasure: true)
        #expect(typed.hint == nil && !typed.isTranslated)
        return typed.query.expression
    }

    @Test(arguments: [
        ("ann@ex.org", "to <Ann@ex.org>.", true), ("ann@ex.org", "joann@ex.org", false),
        ("ann@ex.org", "jo.ann@ex.org", false), ("ann@ex.org", "ann@ex.org.uk", false),
        ("ann@ex.org", "joann@ex.org, ann@ex.org", true), ("ann@ex.org", "...ann@ex.org", true),
        ("@ex.org", "ann@ex.org", true), ("*ann", "Joann", true), ("*ann", "Anna", false),
        ("ann*", "Anna", true), ("ann*", "Joann", false), ("*ann*", "Joanna", true),
        ("ller", "Müller", false), ("ller", "Mu\u{0308}ller", false), ("47", "4711", false),
        ("a*b", "a*b", true), ("a*b", "axb", false), ("**a**", "a", false),
    ])
    func `a term matches whole words, except at an end with a star`(
        term: String, text: String, isFound: Bool
    ) {
        #expect(TextCondition(erasing: term)?.isFound(in: Array(text.utf8)) == isFound)
    }

    @Test(arguments: ["", " ", "*", "**", "* *", "\u{A0}\n"])
    func `a blank term is refused`(term: String) {
        #expect(TextCondition(erasing: term) == nil)
    }

    @Test func `a term is found exactly where it is one of the text's words`() {
        var random = RandomSource(seed: 14)
        let (letters, gaps) = (["a", "b", "ü", "1", "a.a", "b-1"], [" ", ", ", "\\n", "..", "/"])
        func word() -> String {
            (0...random.below(2)).map { _ in letters[random.below(letters.count)] }.joined()
        }
        for _ in 0..<2_000 {
            let (term, words) = (word(), (0..<4).map { _ in word() })
            let json = Array(words.map { $0 + gaps[random.below(gaps.count)] }.joined().utf8)
            let sought = SoughtText(Array(term.utf8), wordEnds: .both)
            let isFound = sought.isFound(inJSON: 0..<json.count, of: json.span)
            #expect(isFound == words.contains(term), "\(term) in \(words)")
        }
    }

    @Test(arguments: [
        ("ann", #""ann""#), ("*ann", #"*"ann""#), (#""a b"*"#, #""a b"*"#),
        (#"*"a OR host:b"*"#, #"*"a or host:b"*"#), ("notes:ann*", #"notes:"ann"*"#),
        ("ann -bob", #""ann" AND NOT *"bob"*"#),
        ("NOT (ann AND NOT bob)", #"NOT (*"ann"* AND NOT "bob")"#),
    ])
    func `a query keeps its stars in text and in frames`(query: String, understood: String) throws {
        let expression = try Self.expression(query)
        #expect(expression.text(TimeReading(), wordEnds: \.wordEnds) == understood)
        #expect(try Self.expression(understood) == expression)
        let bytes = expression.encoded
        var cursor = ByteCursor(0..<bytes.count)
        let decoded = try QueryExpression(&cursor, bytes.span)
        #expect(decoded == expression)
    }

    @Test func `whole words are asked only of nodes that know them`() throws {
        var (words, parts, term) = (EventFilter(), EventFilter(), EventFilter())
        words.require(try Self.expression("host:a OR ann"))
        parts.require(try Self.expression("*ann*"))
        term.search = TextCondition(erasing: "ann*")
        #expect([words.spoken, parts.spoken, term.spoken] == [.v11, .v10, .v11])
    }
}
