import Bytes
package import CommandLine
import HTTPWire
package import JSON
import Linux
import Records

/// Erases many unique_ids, in batches, and keeps count.
package struct ErasureRun {
    /// Bytes of the unique_ids of a batch. Even if JSON escapes all of them, the body has under 1 MiB.
    private static let batchBytes: Int = 128 * 1_024

    private let ids: [String]
    private let reason: String
    private let client: HTTPClient

    package private(set) var erasedCount: Int = 0
    private(set) var eventCount: UInt64 = 0
    package private(set) var refused: [String] = []
    /// An entry at or after the last erasure; 0 if there was none.
    private(set) var logIndex: UInt64 = 0
    /// The newest event of each erased unique_id, where the response named it.
    private(set) var newestEvents: [UInt64] = []
    /// The other erased unique_ids, in the order of their erasure.
    private(set) var unlocatedIDs: [String] = []

    /// Until the gateway refuses one.
    private(set) var usesBatches: Bool = true
    private var progress: ProgressLine = .init(
        total: nil, isShown: StandardStream.error.isTerminal, now: Clock.monotonicNanoseconds())

    /// `ids` has each unique_id once.
    package init(_ ids: [String], reason: String, _ client: HTTPClient) {
        self.ids = ids
        self.reason = reason
        self.client = client
    }

    static func request(_ id: String, _ reason: String) -> HTTPRequest {
        IdempotentRequest.post("/v1/erasures", ["unique_id": id, "reason": reason])
    }

    /// The unique_ids that are erased or refused.
    private var doneCount: Int { erasedCount + refused.count }

    /// Names each unique_id that is refused on standard error, and continues with the others.
    package mutating func run() throws(CommandFailure) {
        while doneCount < ids.count {
            let next: [String] = usesBatches ? nextBatch() : [ids[doneCount]]
            do throws(CommandFailure) {
                if usesBatches { try erase(batch: next) } else { try erase(single: next[0]) }
            } catch {
                progress.clear()
                throw CommandFailure(
                    error.code,
                    "\(error); \(erasedCount) of \(ids.count) unique_ids were erased, and up to "
                        + "\(next.count) more may be: run the command again to continue")
            }
            progress.say("erasing: \(erasedCount) of \(ids.count) unique_ids")
        }
        progress.clear()
    }

    private func nextBatch() -> [String] {
        var batch: [String] = []
        var byteCount: Int = 0
        for id in ids[doneCount...].prefix(ErasureBatch.limit) where byteCount < Self.batchBytes {
            batch.append(id)
            byteCount += id.utf8.count
        }
        return batch
    }

    private mutating func erase(batch: [String]) throws(CommandFailure) {
        let body: JSONObject = ["unique_ids": batch, "reason": reason]
        let response: JSONAnswer
        do throws(CommandFailure) {
            response = try send(IdempotentRequest.post("/v1/erasures/batch", body))
        } catch {
            // Single erasures report what is wrong for each unique_id.
            guard error.code == .refused else { throw error }
            usesBatches = false
            return
        }
        let results: [Int] = response.elements("results", response.document.root)
        guard results.count == batch.count else {
            throw CommandFailure(.notReady, "the response lacks a result for some unique_ids")
        }
        for (id, result) in zip(batch, results) {
            let outcome: String = response.text("outcome", result)
            if outcome == "erased" {
                count(id, response, result)
            } else {
                refuse(id, "\(response.text("detail", result)) (\(outcome))")
            }
        }
    }

    private mutating func erase(single id: String) throws(CommandFailure) {
        do throws(CommandFailure) {
            let response: JSONAnswer = try send(Self.request(id, reason))
            count(id, response, response.document.root)
        } catch {
            guard error.code == .refused else { throw error }
            refuse(id, "\(error)")
        }
    }

    /// Once the run has begun it outlasts a change of leader: repeating an erasure is safe.
    private func send(_ request: HTTPRequest) throws(CommandFailure) -> JSONAnswer {
        try Self.send(request, retries: doneCount > 0, client)
    }

    /// With `retries`, repeats the request for a minute while the cluster is not ready.
    package static func send(
        _ request: HTTPRequest, retries: Bool, _ client: HTTPClient
    ) throws(CommandFailure) -> JSONAnswer {
        var timeout = Patience(seconds: retries ? Patience.standardSeconds : 0)
        while true {
            do throws(CommandFailure) {
                return try JSONAnswer(try client.answer(to: request))
            } catch {
                guard error.code == .notReady,
                    let pause = timeout.pause(now: Clock.monotonicNanoseconds())
                else { throw error }
                client.drop()
                client.pause(nanoseconds: pause)
            }
        }
    }

    private mutating func count(_ id: String, _ response: JSONAnswer, _ result: Int) {
        erasedCount += 1
        eventCount = eventCount.saturatingAdd(UInt64(response.text("events", result)) ?? 0)
        logIndex = max(logIndex, UInt64(response.text("log_index", response.document.root)) ?? 0)
        if let sequence = UInt64(response.text("sequence", result)) {
            newestEvents.append(sequence)
        } else {
            unlocatedIDs.append(id)
        }
    }

    private mutating func refuse(_ id: String, _ cause: String) {
        refused.append(id)
        progress.clear()
        StandardStream.error.write(Printable.text("\(id): \(cause)") + "\n")
    }
}
