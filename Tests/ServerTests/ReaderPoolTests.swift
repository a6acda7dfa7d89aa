import Columns
import Crypto
import Glibc
import Linux
import Records
import Replica
import Testing

@testable import Server

struct ReaderPoolTests {
    private static let runCount: Int = 150

    @Test func `jobs pass a slow one, and a notice follows the earlier jobs on every reader`() {
        var queue = ReaderQueue<String>(readerCount: 2)
        for job in ["slow", "a", "b"] { queue.add(job, for: .one(bookmark: nil)) }
        queue.add("notice", for: .all)
        queue.add("c", for: .one(bookmark: nil))
        for _ in 0..<3 {
            _ = queue.assign(hasPosts: true)
            queue.finish(1, bookmarks: [])
        }
        #expect(queue.take(for: 0) == ["slow", "notice"])
        #expect(queue.take(for: 1) == ["a", "b", "notice", "c"])
    }

    @Test func `ordered jobs share one reader until the last has ended`() {
        var queue = ReaderQueue<Int>(readerCount: 2)
        for job in 0..<2 { queue.add(job, for: .ordered) }
        for job in 2..<4 { queue.add(job, for: .one(bookmark: nil)) }
        #expect(queue.assign(hasPosts: false) == [0, 0, 1])
        queue.finish(0, bookmarks: [])
        #expect(queue.assign(hasPosts: false) == [])
        queue.finish(0, bookmarks: [])
        #expect(queue.assign(hasPosts: false) == [0])
        #expect(queue.take(for: 0) == [0, 1, 3])
    }

    @Test func `half of the readers wait while events arrive`() {
        var queue = ReaderQueue<Int>(readerCount: 8)
        for job in 0..<20 { queue.add(job, for: .one(bookmark: nil)) }
        #expect(queue.assign(hasPosts: true) == [0, 1, 2, 3])
        #expect(queue.assign(hasPosts: false) == [4, 5, 6, 7])
    }

    @Test func `a slice goes to the reader with its bookmark unless that one is busy`() {
        var queue = ReaderQueue<Int>(readerCount: 3)
        for job in 0..<3 { queue.add(job, for: .one(bookmark: nil)) }
        for reader in queue.assign(hasPosts: false) {
            queue.finish(reader, bookmarks: [Sequence(UInt64(reader))])
        }
        for job in 0..<2 { queue.add(job, for: .one(bookmark: Sequence(1))) }
        #expect(queue.assign(hasPosts: false) == [1, 2])
    }

    /// `--long` also runs this under ThreadSanitizer.
    @Test func `concurrent reads stay exact while runs are revised, evicted and erased`() throws {
        let path = "/tmp/daybook-readers-\(Process.identifier)-\(UInt64.random(in: 0...UInt64.max))"
        defer { _ = unsafe system("rm -rf '\(path)'") }
        var columns = ColumnSettings()
        // The decoded notes are larger than this memory.
        (columns.memoryBytes, columns.blockRows, columns.tailBlockRows) = (200_000, 48, 20)
        columns.probedRecords = 0
        var settings = ReplicaSettings()
        (settings.readerCount, settings.columns) = (8, columns)
        let service = try EmbeddedService(
            directory: path, secret: RandomBytes.make(count: 32), settings: settings)
        defer { #expect(service.stop() == nil) }
        try revise(service, round: 0)
        let clients = try ReadingClients(service, Self.questions)
        defer { #expect(clients.stop() == []) }
        for round in 1...3 {
            try revise(service, round: round)
            let erased = try service.post(
                "/v1/erasures", #"{"unique_id":"doomed-\#(round - 1)","reason":"asked for"}"#)
            try #require(erased.hasPrefix("HTTP/1.1 20"), "\(erased)")
            let deadline = Clock.monotonicNanoseconds() + 300_000_000_000
            repeat {
                clients.awaitAnswers(Self.questions.count)
                try #require(Clock.monotonicNanoseconds() < deadline, "the erasure does not end")
            } while try !service.get("/v1/cluster").contains(#""pending_erasures":0"#)
        }
    }

    /// Revisions change none of these counts.
    private static var questions: [ReadingClients.Question] {
        [("kept", runCount), ("needle", runCount / 30)].flatMap { word, count in
            [
                ("counts", #"{"q":"\#(word)"}"#, count),
                ("counts", #"{"q":"\#(word)","by":["host_name"]}"#, count),
                ("index", #"{"q":"\#(word)","count":true,"page.size":5}"#, count),
            ]
        }
    }

    /// Posts an event to erase, and a new revision of each run.
    private func revise(_ service: EmbeddedService, round: Int) throws {
        let padding = String(repeating: "-", count: 600)
        let events =
            [EmbeddedService.event("doomed-\(round)")]
            + (0..<Self.runCount).map { run in
                let word = run % 30 == 0 ? "needle" : "hay"
                return EmbeddedService.event(
                    "run-\(run)", notes: #"["kept \#(word) \#(round) \#(padding)"]"#)
            }
        for first in stride(from: 0, to: events.count, by: 25) {
            let body = events[first...].prefix(25).joined(separator: "\n")
            let answer = try service.post("/v1/events", body, type: "application/x-ndjson")
            try #require(answer.hasPrefix("HTTP/1.1 200"), "\(answer)")
        }
    }
}

/// Threads that each repeat one question, and collect the wrong answers.
private final class ReadingClients: Sendable {
    typealias Question = (action: String, body: String, count: Int)

    private let state: Locked<(isStopped: Bool, running: Int, wrong: [String])>
    private let progress: Mailbox<Void>

    init(_ service: EmbeddedService, _ questions: [Question]) throws {
        state = Locked((false, questions.count, []))
        progress = try Mailbox(isBlocking: true)
        let port = service.port
        for question in questions {
            let request = service.postRequest(
                "/api/v1/audit_events_fmp/\(question.action)", question.body)
            let thread = try Thread.start(name: "client") {
                self.ask(request, port, question.count)
            }
            _ = consume thread
        }
    }

    private func ask(_ request: String, _ port: UInt16, _ count: Int) {
        while !state.withLock({ $0.isStopped }) {
            let text = (try? answer(to: request, at: port)) ?? "no connection"
            if !text.contains("\"count\":\(count),"), !text.contains("\"count\":\(count)}") {
                state.withLock { $0.wrong.append("not \(count): \(text.suffix(400))") }
            }
            progress.put(())
        }
        state.withLock { $0.running -= 1 }
        progress.put(())
    }

    func awaitAnswers(_ count: Int) {
        var left = count
        while left > 0 {
            var answers: [Void] = []
            progress.waitAndTake(into: &answers)
            left -= answers.count
        }
    }

    /// Returns the first wrong answers.
    func stop() -> [String] {
        state.withLock { $0.isStopped = true }
        while state.withLock({ $0.running > 0 }) { awaitAnswers(1) }
        return state.withLock { Array($0.wrong.prefix(3)) }
    }
}
