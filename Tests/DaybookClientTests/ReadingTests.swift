import Sampling
import Testing

@testable import DaybookClient

struct ReadingTests {
    @Test func `lines are the same however the stream is cut`() {
        for seed in 0..<sampleSize(2_000) {
            var random = SeededGenerator(seed: seed)
            let stream = Array((0..<20).map { _ in random.text() }.joined().utf8)
            var splitter = LineSplitter()
            var lines: [[UInt8]] = []
            var unread = stream[...]
            while !unread.isEmpty {
                let count = random.below(12)
                lines += splitter.lines(adding: Array(unread.prefix(count)))
                unread = unread.dropFirst(count)
            }
            let whole = stream.split(separator: 0x0A, omittingEmptySubsequences: false).map(
                Array.init)
            #expect(lines == whole.dropLast().filter { !$0.isEmpty }, "seed \(seed)")
            #expect(splitter.rest == whole.last, "seed \(seed)")
        }
    }

    @Test func `a cursor survives as text`() throws {
        #expect(try Cursor(parsing: "") == Cursor())
        #expect(try Cursor(parsing: "00ff:12:7") == Cursor(log: "00ff", next: 12, seen: 7))
        for seed in 0..<sampleSize(1_000) {
            var random = SeededGenerator(seed: seed)
            let cursor = Cursor(
                log: String(random.next(), radix: 16), next: random.below(.max),
                seen: random.below(9))
            #expect(try Cursor(parsing: cursor.description) == cursor, "seed \(seed)")
        }
    }

    @Test(arguments: [
        "12", "ab:1", ":1:0", "ab:-1:0", "ab:1:x", "ab:1:0:0", "ab::1:0", "a\r\nb:1:0",
    ])
    func `other text is no cursor`(text: String) {
        #expect(throws: DaybookError.self) { try Cursor(parsing: text) }
    }

    @Test func `a restart points to the beginning, and is skipped when it comes again`() throws {
        let restart: JSONValue = ["sequence": 9, "restart": ["reason": "damaged"]]
        var cursor = Cursor(log: "ab", next: 5)
        #expect(try cursor.advance(over: restart)?.cursor == "ab:0:10")
        #expect(try cursor.advance(over: ["sequence": 3, "unique_id": "a"])?.cursor == "ab:4:10")
        #expect(try cursor.advance(over: restart) == nil)
        #expect(cursor == Cursor(log: "ab", next: 10, seen: 10))
    }

    @Test func `rows that a copy must ignore only move the cursor`() throws {
        var cursor = Cursor(log: "ab")
        #expect(try cursor.advance(over: ["sequence": 1, "unique_id": "a", "erased": true]) == nil)
        #expect(try cursor.advance(over: ["sequence": 2, "of_a_later_release": true]) == nil)
        #expect(cursor.next == 3)
    }

    @Test func `a removal with a wrong range is an error, and is not passed over`() {
        var cursor = Cursor(log: "ab")
        #expect(throws: DaybookError.self) {
            try cursor.advance(over: ["sequence": 4, "removal": ["sequences": [[3, 1]]]])
        }
        #expect(cursor.next == 0)
    }
}
