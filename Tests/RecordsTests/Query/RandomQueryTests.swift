import Bytes
import Sampling
import Testing

@testable import Records

@Suite struct RandomQueryTests {
    @Test(arguments: 0..<3 as Range<UInt64>)
    func `a query parses to its tree, matches as a naive test does, and is found by the index`(
        seed: UInt64
    ) throws {
        var random = RandomSource(seed: seed)
        var index = FilterIndex()
        let queries: [DrawnQuery] = (0..<80).map { _ in DrawnQuery.draw(&random) }
        let compiled: [CompiledFilter] = queries.map { CompiledFilter($0.expression) }
        for (id, query) in queries.enumerated() {
            #expect(try QueryExpression.parse(query.text) == query.expression, "\(query.text)")
            #expect(LanguageTrial.decode(query.expression.encoded) == query.expression)
            var filter = EventFilter()
            filter.require(query.expression)
            index.insert(filter, id: id)
        }
        var (acceptedCount, candidateCount): (Int, Int) = (0, 0)
        for _ in 0..<25 {
            let event = DrawnQuery.Event(&random)
            let stored: [UInt8] = try event.event.record()
            let record = try RecordView(decoding: stored.span, at: 0, end: stored.count)
            let candidates: [Int] = index.candidates(for: record, in: stored.span)
            #expect(Set(candidates).count == candidates.count)
            candidateCount += candidates.count
            for (id, query) in queries.enumerated() {
                let isAccepted: Bool = compiled[id].accepts(
                    record, in: stored.span, recordedAt: .absent)
                #expect(isAccepted == query.accepts(event), "\(query.text), \(event.event)")
                #expect(!isAccepted || candidates.contains(id), "\(query.text), \(event.event)")
                if isAccepted { acceptedCount += 1 }
            }
        }
        #expect(acceptedCount > 200 && candidateCount < 1_900)
    }

    @Test func `damaged texts and wire forms are read or refused`() {
        var random = RandomSource(seed: 4)
        let marks: [UInt8] = Array(#"():"*-. <=1\"#.utf8) + [0, 1, 3, 0xFF]
        var readCount: Int = 0
        for round in 0..<sampleSize(3_000) {
            let query: DrawnQuery = DrawnQuery.draw(&random, depth: 2)
            var input: [UInt8] = round % 2 == 0 ? Array(query.text.utf8) : query.expression.encoded
            for _ in 0...random.below(3) {
                input[random.below(input.count)] = marks[random.below(marks.count)]
            }
            readCount += LanguageTrial.run(input)
        }
        #expect((sampleSize(300)..<sampleSize(3_000)).contains(readCount))
    }

    @Test func `the wire form has fixed bytes`() throws {
        let query: QueryExpression = try .parse(
            "A OR -host:b* notes.c:>1 notes.d:e notes:f outcome:failed duration:<=1ms")
        let expected: [String] = [
            "020200", "043e0100000061", "010600", "03", "07030200010000006200000000",
            "0901000100000063030100000031", "080100010000006401000100000065", "05100100000066",
            "0d01", "0a0000000000000000e803000000000000",
        ]
        #expect(Hex.encode(query.encoded) == expected.joined())
    }

    @Test func `the largest queries fit the wire, and larger trees are refused`() throws {
        let deep: String = (0..<16).reduce(#"a OR b -"c":1"#) { text, _ in "a OR b -(\(text))" }
        let long: String = "\"a\":" + String(repeating: "b", count: 4_092)
        let wide = String(repeating: "-(-a -b) ", count: 128)
        for text in [deep, long, wide, "host:" + String(repeating: "*", count: 4_091)] {
            var filter = EventFilter()
            filter.require(try .parse(text))
            for outcome in EventOutcome.allCases { filter.require(.term(.outcome(outcome))) }
            #expect(filter.query.flatMap { LanguageTrial.decode($0.encoded) } == filter.query)
        }
        let leaf: QueryExpression = .term(.finished)
        let refused: [QueryExpression] = [
            .any(Array(repeating: leaf, count: 273)),
            .any(Array(repeating: .all([]), count: 2_000)),
            (0..<64).reduce(leaf) { tree, _ in .not(tree) },
            .word(String(repeating: "a", count: 16_384)),
        ]
        for tree in refused { #expect(LanguageTrial.decode(tree.encoded) == nil) }
    }
}
