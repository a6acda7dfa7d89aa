import CommandLine
import Linux

/// Fetches pieces of nodes' files, several at once. A gateway handles one request of a connection at a
/// time, so each request in flight has a connection and a thread.
final class PieceQueue {
    /// Pieces that are asked for beyond the oldest one that was not taken. Further ones wait.
    private static let lookahead: Int = 256

    struct Response: Sendable {
        /// The request's number, counted from 0 in the order of `add`.
        let number: Int
        let result: Result<[UInt8], any Error>
        let nanoseconds: UInt64
        fileprivate let worker: Int
    }

    private typealias Job = (number: Int, query: String)

    private final class Worker {
        let jobs: Mailbox<Job?>
        var thread: Thread?
        var responseCount: Int = 0

        init(jobs: Mailbox<Job?>, thread: consuming Thread) {
            self.jobs = jobs
            self.thread = consume thread
        }
    }

    private final class Cancellation: Sendable {
        let wakeup: Wakeup

        init() throws(SystemError) { wakeup = try Wakeup() }
    }

    private let template: HTTPClient.Template
    private let patienceSeconds: UInt64
    private let responses: Mailbox<Response>
    private let cancellation: Cancellation
    private var workers: [Worker] = []
    /// The one that finished last is used first: its connection is up to speed.
    private var idle: [Int] = []
    private var window: RequestWindow = .init()
    private var unsent: ArraySlice<String> = []
    private var sentCount: Int = 0
    private var takenCount: Int = 0
    private var arrived: [Int: Response] = [:]

    init(_ source: BackupSource) throws(SystemError) {
        template = source.client.template
        patienceSeconds = source.patienceSeconds
        responses = try Mailbox(isBlocking: true)
        cancellation = try Cancellation()
    }

    /// Ends the requests in flight.
    deinit {
        cancellation.wakeup.signal()
        for worker in workers { worker.jobs.put(nil) }
        for worker in workers { worker.thread.take()?.join() }
    }

    func add(_ query: String) { unsent.append(query) }

    /// The piece that was added first of those not taken yet.
    func next() throws -> [UInt8] {
        precondition(takenCount < sentCount + unsent.count, "piece \(takenCount) was not added")
        while true {
            collect(waitingMilliseconds: 0)
            while workers.count - idle.count < window.size,
                sentCount - takenCount < Self.lookahead, let query = unsent.popFirst()
            {
                try send(query)
            }
            if let response = arrived.removeValue(forKey: takenCount) {
                takenCount += 1
                return try response.result.get()
            }
            collect(waitingMilliseconds: 1_000)
        }
    }

    /// Sends all queries at once. Returns the numbers of those that succeeded about as quickly as the
    /// quickest, and does not wait for the others.
    static func quickest(of queries: [String], from source: BackupSource) throws -> [Int] {
        let queue = try PieceQueue(source)
        let start: UInt64 = Clock.monotonicNanoseconds()
        for query in queries { try queue.send(query) }
        var end: UInt64 = .max
        var found: [Int] = []
        while queue.arrived.count < queries.count, Clock.monotonicNanoseconds() < end {
            queue.collect(waitingMilliseconds: 10)
            found = queries.indices.filter { (try? queue.arrived[$0]?.result.get()) != nil }
            if end == .max, !found.isEmpty {
                let now: UInt64 = Clock.monotonicNanoseconds()
                end = now + (now - start) / 2 + 30_000_000
            }
        }
        return found
    }

    private func collect(waitingMilliseconds: Int32) {
        var new: [Response] = []
        responses.waitAndTake(into: &new, milliseconds: waitingMilliseconds)
        for response in new {
            arrived[response.number] = response
            idle.append(response.worker)
            let worker: Worker = workers[response.worker]
            worker.responseCount += 1
            guard case .success = response.result else { continue }
            window.completed(
                afterNanoseconds: response.nanoseconds, isWarm: worker.responseCount > 1)
        }
    }

    private func send(_ query: String) throws(SystemError) {
        if idle.isEmpty { try startWorker() }
        workers[idle.removeLast()].jobs.put((sentCount, query))
        sentCount += 1
    }

    private func startWorker() throws(SystemError) {
        let index: Int = workers.count
        let jobs: Mailbox<Job?> = try Mailbox(isBlocking: true)
        let body: @Sendable () -> Void = { [template, patienceSeconds, cancellation, responses] in
            let source: Result<BackupSource, any Error> = Result {
                BackupSource(
                    client: try HTTPClient(template, cancellation: cancellation.wakeup),
                    patienceSeconds: patienceSeconds)
            }
            while true {
                var taken: [Job?] = []
                jobs.waitAndTake(into: &taken)
                for job in taken {
                    guard let job else { return }
                    responses.put(PieceQueue.fetch(job, from: source, worker: index))
                }
            }
        }
        let thread: Thread = try Thread.start(name: "backup-\(index + 1)", body)
        workers.append(Worker(jobs: jobs, thread: thread))
        idle.append(index)
    }

    private static func fetch(
        _ job: Job, from source: Result<BackupSource, any Error>, worker: Int
    ) -> Response {
        let start: UInt64 = Clock.monotonicNanoseconds()
        let result: Result<[UInt8], any Error> = Result { try source.get().piece(job.query) }
        return Response(
            number: job.number, result: result, nanoseconds: Clock.monotonicNanoseconds() - start,
            worker: worker)
    }
}
