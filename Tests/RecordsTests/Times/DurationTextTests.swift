import Bytes
import Queries
import Records
import Testing
import Times

struct DurationTextTests {
    /// The console's tests read the same file: microseconds, and their text.
    @Test func `durations are written as in the shared table`() throws {
        let table = String(decoding: try TextFile.read("../../durations.txt"), as: UTF8.self)
        for row in table.split(separator: "\n").map({ $0.split(separator: " ", maxSplits: 1) }) {
            #expect(DurationText.text(microseconds: try #require(UInt64(row[0]))) == row[1])
        }
        #expect(DurationText.text(microseconds: .max) == "213503982 d 8 h")
    }

    @Test(arguments: ["90m", "90min", "5400s", "1h30m", "1.5h", "1 h 30 min", "1 hour 30 minutes"])
    func `ninety minutes have many spellings`(text: String) throws {
        #expect(try DurationText.parse(text) == 5_400_000_000)
    }

    @Test(arguments: ["", "5", "h", "-1h", "30m1h", "1h1h", "1..5h", ".5h", "1w", "9999999999999d"])
    func `anything else is refused`(text: String) {
        #expect(throws: DurationText.Defect.self) { try DurationText.parse(text) }
    }

    @Test func `what is written is read back, and no text traps`() throws {
        var random = RandomSource(seed: 63)
        let alphabet = Array("0123456789. dhminsec")
        for _ in 0..<5_000 {
            let seconds = random.next() >> (24 + random.next() % 40)
            #expect(
                try DurationText.parse(DurationText.text(seconds: seconds)) == seconds * 1_000_000)
            let text = String(
                (0..<random.next() % 24).map { _ in alphabet[Int(random.next() % 20)] })
            #expect((try? DurationText.parse(text)) ?? 0 <= Int64.max)
        }
    }

    @Test(arguments: [
        "duration:>10min", "duration:(>1h30m <2h)", "started:>=-1h30m note", "-duration:<=1.5min",
    ])
    func `a query means the same in the spellings of older releases`(text: String) throws {
        let portable = EventQuery.portable(text)
        let now = Timestamp(microseconds: 1_800_000_000_000_000)
        #expect(!portable.contains("min") && !portable.contains("h30"))
        #expect(
            try EventQuery(parsing: portable, now: now, times: TimeReading())
                == EventQuery(parsing: text, now: now, times: TimeReading()))
    }

    @Test(arguments: ["1 h 30 min", "90 min", "1 h  30 minutes"])
    func `a duration in a query may have spaces, as it has when written`(text: String) throws {
        func query(_ length: String) throws -> EventQuery {
            try EventQuery(
                parsing: "(duration:>\(length)) started:>-\(length) 30 days",
                now: Timestamp(microseconds: 1 << 50),
                times: TimeReading())
        }
        #expect(try query(text) == query("90m"))
        #expect(EventQuery.portable("duration:>\(text) x") == "duration:>90m x")
    }

    @Test func `a day in a query is its date`() throws {
        let now = try #require(RFC3339.timestamp("2026-11-24T23:30:00.000000Z"))
        for (word, date) in [("today", "2026-11-24"), ("yesterday", "2026-11-23")] {
            let (named, dated) = try (
                EventQuery(parsing: "recorded:\(word)", now: now, times: TimeReading()),
                EventQuery(parsing: "recorded:\(date)", now: now, times: TimeReading())
            )
            #expect(named.expression == dated.expression && named.hasRelativeTime)
        }
    }
}
