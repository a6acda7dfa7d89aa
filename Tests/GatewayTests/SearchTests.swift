import Bytes
import JSON
import PeerWire
import Records
import Testing

@testable import Gateway

/// The index of events against a log that is a list: every way to page through it finds what a naive
/// search finds, whatever is appended meanwhile and however little a page or a request may read.
struct SearchTests {
    // MARK: Pages

    private struct Way: Sendable {
        var sort = "sequence"
        var order = "asc"
        var filters: [String] = []
        var term: String?
        var size = 50
        var counts = false
        /// Slices within the seconds that a request may take.
        var slicesInTime = Int.max
    }

    private static let ways: [Way] = {
        var ways: [Way] = []
        for sort in ["sequence", "recorded_at", "start_time"] {
            for order in ["asc", "desc"] {
                ways.append(Way(sort: sort, order: order, size: 40, counts: true))
                ways.append(
                    Way(sort: sort, order: order, filters: ["running"], term: "SCRIPT 3", size: 7))
                ways.append(
                    Way(
                        sort: sort, order: order,
                        filters: ["finished", "since:2026-11-24T00:10:00Z"], size: 1_000,
                        counts: true))
            }
        }
        return ways
    }()

    @Test(arguments: ways.indices)
    func `pages by cursor are the whole search, while events are appended`(place: Int) throws {
        let way = Self.ways[place]
        for seed in UInt64(0)..<2 {
            var log = ModelLog(seed: seed, count: 500)
            let expected = log.search(way.filters, way.term, way.sort, way.order)
            let answers = try ask(way, of: &log, appending: 3)
            #expect(answers.flatMap(\.sequences) == expected, "\(way), seed \(seed)")
            if way.counts {
                #expect(answers.allSatisfy { $0.count == expected.count }, "\(way)")
            }
            #expect(answers.allSatisfy { $0.isComplete && $0.sequences.count <= way.size })
            #expect(answers.dropLast().allSatisfy { $0.sequences.count == way.size })
        }
    }

    @Test(arguments: ["asc", "desc"])
    func `what is too much for one request is told, and cursors go on`(order: String) throws {
        for seed in UInt64(0)..<2 {
            var log = ModelLog(seed: seed, count: 3_000)
            log.pageSequences = 2
            let way = Way(
                order: order, filters: ["running"], size: 1_000, counts: true)
            let expected = log.search(way.filters, nil, "sequence", order)
            let answers = try ask(way, of: &log, appending: 2)
            #expect(answers.flatMap(\.sequences) == expected)
            #expect(answers.contains { !$0.isComplete })
            #expect(answers.allSatisfy { $0.slices <= SearchRun.sliceLimit })
            #expect(answers.last?.count == expected.count)
            #expect(answers.last?.isComplete == true)
            expectProgress(answers)
        }
    }

    /// Answers that are not complete say how much of the log was read: each more than the one before.
    private func expectProgress(_ answers: [IndexAnswer]) {
        let shares = answers.map(\.searched)
        #expect(answers.allSatisfy { $0.isComplete == ($0.searched == nil) })
        #expect(zip(shares, shares.dropFirst()).allSatisfy { ($0 ?? 0) < ($1 ?? 1) }, "\(shares)")
        #expect(shares.allSatisfy { $0.map { 0 < $0 && $0 < 1 } ?? true }, "\(shares)")
    }

    @Test(arguments: ["asc", "desc"], [false, true])
    func `a search that may take so many seconds tells then how far it is`(
        order: String, counts: Bool
    ) throws {
        var log = ModelLog(seed: 8, count: 1_000)
        var way = Way(order: order, term: "script 3", size: 1_000, counts: counts)
        way.slicesInTime = 9
        let expected = log.search([], way.term, way.sort, order)
        let answers = try ask(way, of: &log, appending: 1)
        #expect(answers.flatMap(\.sequences) == expected && answers.count > 2)
        #expect(answers.dropLast().allSatisfy { $0.slices == 9 && !$0.isComplete })
        expectProgress(answers)
        // What was sorted in parts would not be sorted.
        way.sort = "start_time"
        let sorted = try ask(way, of: &log, more: [:])
        #expect(sorted.sequences == log.search([], way.term, way.sort, order))
        #expect(sorted.isComplete)
    }

    @Test func `a count that takes more than one request is finished by its cursors`() throws {
        var log = ModelLog(seed: 4, count: 3_000)
        log.pageSequences = 2
        let answers = try ask(Way(size: 1, counts: true), of: &log, appending: 1, until: 40)
        let expected = log.search([], nil, "sequence", "asc", before: 3_000).count
        let counts = answers.map(\.count)
        #expect(counts == counts.sorted() && answers[0].count < expected)
        #expect(counts.last == expected)
    }

    @Test(arguments: ["asc", "desc"])
    func `a sort that is cut short is sorted stretch by stretch, and loses nothing`(order: String)
        throws
    {
        var log = ModelLog(seed: 6, count: 3_000)
        log.pageSequences = 2
        let way = Way(
            sort: "start_time", order: order, size: 30, counts: true)
        let expected = log.search([], nil, "start_time", order)
        let answers = try ask(way, of: &log, appending: 1)
        let found = answers.flatMap(\.sequences)
        #expect(found.sorted() == expected.sorted() && found != expected)
        #expect(answers.allSatisfy { !$0.isComplete })
        #expect(answers.last?.count == expected.count)
        let times = found.map { log.events[$0].started }
        let turns = zip(times, times.dropFirst()).count { order == "asc" ? $0 > $1 : $0 < $1 }
        #expect(turns <= 3_000 / SearchRun.sliceLimit, "\(turns) stretches")
    }

    @Test(arguments: ["sequence", "start_time"])
    func `an answer has no more bytes of rows than it may, and cursors go on`(sort: String) throws {
        var log = ModelLog(seed: 3, count: 330)
        log.pageSequences = 4
        log.noteBytes = 65_000
        let answers = try ask(Way(sort: sort, size: 1_000), of: &log, appending: 0)
        let expected = log.search([], nil, sort, "asc")
        #expect(answers.flatMap(\.sequences) == expected && answers.count > 1)
        #expect(answers.allSatisfy { $0.byteCount <= SearchRun.rowBytes })
        #expect(answers[0].byteCount > SearchRun.rowBytes - log.noteBytes - 200)
    }

    @Test(arguments: ways.indices)
    func `pages by number are parts of the whole`(place: Int) throws {
        let way = Self.ways[place]
        var log = ModelLog(seed: 9, count: 700)
        let expected = log.search(way.filters, way.term, way.sort, way.order)
        for number in [1, 2, 5, way.sort == "start_time" ? 9 : 400] {
            let answer = try ask(way, of: &log, more: ["page.number": "\(number)"])
            let start = min((number - 1) * way.size, expected.count)
            let end = min(start + way.size, expected.count)
            #expect(answer.sequences == Array(expected[start..<end]), "\(way), page \(number)")
            #expect((answer.next == nil) == (end == expected.count))
        }
    }

    @Test func `rows that page_number passes by stay passed by behind a cursor`() throws {
        var log = ModelLog(seed: 2, count: 3_000)
        log.pageSequences = 2
        for order in ["asc", "desc"] {
            let expected = log.search([], nil, "sequence", order)
            var answer = try ask(
                Way(order: order, size: 100), of: &log, more: ["page.number": "13"])
            #expect(answer.sequences.isEmpty && !answer.isComplete)
            while answer.sequences.isEmpty, let next = answer.next {
                answer = try ask(
                    Way(order: order, size: 100), of: &log, more: ["page.after": "\"\(next)\""])
            }
            #expect(answer.sequences.first == expected[1_200])
        }
    }

    @Test func `an empty log and a search without a match are answered`() throws {
        var log = ModelLog(seed: 1, count: 0)
        for order in ["asc", "desc"] {
            for sort in ["sequence", "start_time"] {
                let way = Way(sort: sort, order: order, counts: true)
                let answer = try ask(way, of: &log, more: [:])
                #expect(answer.sequences.isEmpty && answer.isComplete && answer.next == nil)
                #expect(answer.count == 0)
            }
        }
        log = ModelLog(seed: 1, count: 300)
        let answer = try ask(Way(filters: ["running", "finished"]), of: &log, more: [:])
        #expect(answer.sequences.isEmpty && answer.isComplete && answer.next == nil)
    }

    // MARK: Parameters

    @Test func `all faults are told together, in the order of the parameters`() throws {
        var gateway = TestGateway()
        let answer = try TestAnswer(
            gateway.answer(
                .post(
                    "audit_events_fmp/index",
                    [
                        "sort": "{\"by\":\"host\",\"order\":\"up\"}", "filters": "[\"ran\"]",
                        "page": "{\"after\":\"x\",\"number\":0,\"size\":1001,\"seconds\":0}",
                        "count": "\"perhaps\"", "session_view": "7",
                        "search": "{\"term\":7,\"attributes\":[\"salt\"]}",
                    ], token: TestGateway.application.text)))
        #expect(answer.code == 400)
        #expect(
            answer.errors == [
                "search.term wrong type", "search.attributes unrecognized", "filters unrecognized",
                "count wrong type", "page.size wrong type", "page.number wrong type",
                "page.after unrecognized", "sort.by unrecognized", "sort.order unrecognized",
                "page.seconds wrong type", "session_view wrong type",
            ])
    }

    @Test func `a cursor is good for its own search, order and log alone`() throws {
        var log = ModelLog(seed: 1, count: 300)
        let way = Way(filters: ["running"], size: 5)
        let next = try #require(try ask(way, of: &log, more: [:]).next)
        var others = [way, way, way, way]
        others[0].filters = ["finished"]
        others[1].order = "desc"
        others[2].sort = "recorded_at"
        others[3].term = "script"
        for other in others {
            let refused = try refusal(other, ["page.after": "\"\(next)\""])
            #expect(refused == ["page.after unrecognized"], "\(other)")
        }
        var counting = way
        counting.counts = true
        #expect(try refusal(counting, ["page.after": "\"\(next)\""]) == ["count not allowed"])
        for text in ["e1", "!", "ZTEvMC8w", next + "AAAA", String(next.dropLast(3))] {
            #expect(
                try refusal(way, ["page.after": "\"\(text)\""]) == ["page.after unrecognized"],
                "\(text)")
        }
        // A log that has less than the cursor says is another one.
        var gateway = TestGateway()
        guard
            case .readLog(var search as SearchRun) = gateway.admit(
                request(way, ["page.after": "\"\(next)\""])
            ).admission
        else { throw Unexpected() }
        var shorter = ModelLog(seed: 1, count: 200)
        let isItsLog = shorter.answer(&search)
        #expect(!isItsLog)
    }

    @Test func `cursors survive their text`() {
        let binding = SearchBinding(
            cluster: .max, search: 77, sort: .start, isFalling: true)
        var position = SearchPosition(
            end: Sequence(90), place: Sequence(5), skipped: 3, count: 8, counted: Sequence(6))
        position.stretchEnd = Sequence(70)
        position.shown = SearchKey(time: Timestamp(microseconds: -4), sequence: Sequence(9))
        let text = Base64.decode(binding.cursor(position)) ?? []
        #expect(binding.position(text) == position)
        #expect(
            SearchBinding(cluster: 1, search: 77, sort: .start, isFalling: true)
                .position(text) == nil)
    }

    @Test func `numbers of a cursor that no answer ever had are refused`() {
        let binding = SearchBinding(cluster: 1, search: 2, sort: .start, isFalling: false)
        let good = SearchPosition(
            end: Sequence(9), place: .zero, skipped: 3, count: 4, counted: Sequence(5))
        #expect(binding.position(Base64.decode(binding.cursor(good)) ?? []) == good)
        var positions = [good, good, good, good]
        positions[0].skipped = .max
        positions[1].count = .max
        positions[2].end = Sequence(.max)
        positions[3].counted = Sequence(10)
        for position in positions {
            let text = Base64.decode(binding.cursor(position)) ?? []
            #expect(binding.position(text) == nil, "\(position)")
        }
    }

    @Test(arguments: ["18446744073709551613", "18446744073709551615", "4611686018427387904"])
    func `a sequence that cannot be counted on from is no sequence`(number: String) throws {
        var gateway = TestGateway()
        for target in [
            "/v1/events?from=", "/v1/events?until=", "/v1/events?after=", "/v1/events/a?after=",
        ] {
            let answer = gateway.answer(.get(target + number))
            #expect(answer.status == 400, "\(target)\(number)")
        }
    }

    @Test func `a sort by start_time reaches so many rows by number, and the rest by cursor`()
        throws
    {
        let way = Way(sort: "start_time", size: 1_000)
        #expect(try refusal(way, ["page.number": "11"]) == ["page.number too long"])
        var log = ModelLog(seed: 1, count: 300)
        #expect(try ask(way, of: &log, more: ["page.number": "10"]).sequences.isEmpty)
    }

    // MARK: Asking

    private struct Unexpected: Error {}

    private func request(_ way: Way, _ more: KeyValuePairs<String, String>) -> TestRequest {
        var members = [
            "\"sort.by\":\"\(way.sort)\"", "\"sort.order\":\"\(way.order)\"",
            "\"page.size\":\(way.size)", "\"count\":\(way.counts)",
            "\"filters\":[\(way.filters.map { "\"\($0)\"" }.joined(separator: ","))]",
            "\"token\":\"\(TestGateway.application.text)\"",
        ]
        if way.slicesInTime < .max { members.append("\"page.seconds\":60") }
        if let term = way.term { members.append("\"search.term\":\"\(term)\"") }
        members += more.map { "\"\($0.key)\":\($0.value)" }
        var request = TestRequest(target: "/api/v1/audit_events_fmp/index")
        request.body = Array("{\(members.joined(separator: ","))}".utf8)
        return request
    }

    private func refusal(_ way: Way, _ more: KeyValuePairs<String, String>) throws -> [String] {
        var gateway = TestGateway()
        return try TestAnswer(gateway.answer(request(way, more))).errors
    }

    private func ask(
        _ way: Way, of log: inout ModelLog, more: KeyValuePairs<String, String>
    ) throws -> IndexAnswer {
        var gateway = TestGateway()
        guard case .readLog(var search as SearchRun) = gateway.admit(request(way, more)).admission
        else {
            throw Unexpected()
        }
        var sliceCount = 0
        while !search.isOver {
            let isItsLog = log.answer(&search)
            #expect(isItsLog)
            sliceCount += 1
            let minutes: UInt64 = sliceCount < way.slicesInTime ? 0 : 2
            search.end(by: Instant(nanoseconds: minutes * 60_000_000_000))
        }
        let answer = try TestAnswer(
            SearchResponse.response(search, requestID: "r-1", now: gateway.now, gateway.core.state))
        return try IndexAnswer(answer, slices: sliceCount)
    }

    /// All pages by cursor; so many events come between two of them.
    private func ask(
        _ way: Way, of log: inout ModelLog, appending count: Int, until limit: Int = 2_000
    ) throws -> [IndexAnswer] {
        var answers = [try ask(way, of: &log, more: [:])]
        while let next = answers.last?.next, answers.count < limit {
            for _ in 0..<count { log.append() }
            answers.append(try ask(way, of: &log, more: ["page.after": "\"\(next)\""]))
        }
        return answers
    }
}

/// An answer of the index, read.
private struct IndexAnswer {
    let sequences: [Int]
    let next: String?
    let count: Int
    let isComplete: Bool
    /// The share of the log that was read.
    let searched: Double?
    let slices: Int
    /// Of all rows together.
    let byteCount: Int

    init(_ answer: TestAnswer, slices: Int) throws {
        try #require(answer.code == 200, "\(answer.text)")
        let rows = answer.raw(try #require(answer.node("data", "results")))
        sequences = rows.split(separator: "\"sequence\":").dropFirst().compactMap {
            Int($0.prefix { $0.isNumber })
        }
        next = answer.node("data", "next").map { String(answer.raw($0).dropFirst().dropLast()) }
        count = answer.node("data", "count").flatMap { Int(answer.raw($0)) } ?? -1
        isComplete = answer.raw(try #require(answer.node("data", "complete"))) == "true"
        searched = try answer.node("data", "searched", "events").map {
            let all = try #require(answer.node("data", "searched", "of"))
            return try #require(Double(answer.raw($0))) / #require(Double(answer.raw(all)))
        }
        self.slices = slices
        byteCount = rows.utf8.count - sequences.count - 1
    }
}
