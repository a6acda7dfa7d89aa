// How posts use the spool, together with other tasks and programs:
// 1. A post first sends what waits, unless somebody else holds the sender's lock.
// 2. If nothing waits then, it goes to the cluster directly. Otherwise, or if that request
//    fails, it is appended to the spool.
// 3. A writer tries the lock after appending, and a sender looks at the folder after unlocking.
//    So one of them sees a file that arrives while the sender finishes.
// 4. A file is removed only when each of its events is recorded, or kept in `refused/`.
// 5. After a failure, posts go straight to the spool for a growing time.
// 6. A sender leaves the files of a token that is known to be another application's. It sends all
//    others, so that a token can be corrected or replaced.

import Foundation
import Synchronization

final class Outbox: Sendable {
    private struct Pause {
        var length: Duration = .zero
        var end: ContinuousClock.Instant = .now
    }

    private let spool: Spool
    private let pause: Mutex<Pause> = .init(Pause())
    /// The ids of the tokens whose files are another application's.
    private let foreign: Mutex<Set<String>> = .init([])
    private let hasPosted: Atomic<Bool> = .init(false)
    /// The token's application, once it is known.
    private let ownApplication: Mutex<String?> = .init(nil)

    init(_ spool: Spool) { self.spool = spool }

    private var isPaused: Bool { pause.withLock { .now < $0.end } }

    func post(_ batch: Batch, to gateways: Gateways) async throws -> [Result<Receipt, DaybookError>]
    {
        if try await sendWaitingUnlessPaused(to: gateways) {
            do {
                let results = try await send(batch, to: gateways, timeout: .zero)
                pause.withLock { $0 = Pause() }
                return results
            } catch let error as DaybookError {
                beginPause(after: error, gateways)
            }
        }
        let answered = hasPosted.load(ordering: .relaxed)
        let own = ownApplication.withLock { $0 }
        try await spool.perform { try $0.append(batch.body, answered: answered, application: own) }
        // The events are safe now, so a cancellation must not hide their receipts.
        _ = try? await sendWaitingUnlessPaused(to: gateways)
        return batch.ids.map { .success(Receipt(id: $0, data: nil)) }
    }

    func flush(to gateways: Gateways, timeout: Duration) async throws {
        guard try await sendWaiting(to: gateways, timeout: timeout) else {
            throw DaybookError(.unavailable, "events still wait: another sender has the spool")
        }
        pause.withLock { $0 = Pause() }
    }

    /// Returns whether a direct post may follow. Failures are reported, and leave the files waiting.
    private func sendWaitingUnlessPaused(to gateways: Gateways) async throws -> Bool {
        guard !isPaused else { return false }
        do {
            return try await sendWaiting(to: gateways, timeout: .zero)
        } catch let error as DaybookError {
            beginPause(after: error, gateways)
            return false
        }
    }

    private func beginPause(after error: DaybookError, _ gateways: Gateways) {
        pause.withLock {
            $0.length = min(max($0.length * 2, .milliseconds(500)), .seconds(5))
            $0.end = .now + $0.length
        }
        gateways.report(error.prefixed("events wait in \(spool.folder)"))
    }

    /// Returns true when nothing waits, and false if somebody else is sending.
    private func sendWaiting(to gateways: Gateways, timeout: Duration) async throws -> Bool {
        // Even a post waits briefly, because steady posts would never let the other sender finish.
        let patience = max(timeout, .milliseconds(100))
        var deadline = ContinuousClock.now + patience
        while try await !isEmpty() {
            guard let lock = try await spool.perform({ try $0.lockForSending() }) else {
                guard .now < deadline else { return false }
                try await Task.sleep(for: .milliseconds(10))
                continue
            }
            defer {
                try? lock.close()
                deadline = .now + patience
            }
            var files = try await sendable(to: gateways, timeout: timeout)[...]
            while !files.isEmpty {
                var bytes = 0
                let fitting = files.prefix(Batch.countLimit).prefix {
                    bytes += $0.bytes
                    return bytes <= Batch.byteLimit
                }
                let group = Array(files.prefix(max(1, fitting.count)))
                try await send(group, to: gateways, timeout: timeout)
                files = files.dropFirst(group.count)
            }
        }
        return true
    }

    private func isEmpty() async throws -> Bool {
        let writers = foreign.withLock { $0 }
        return try await spool.perform { try $0.isEmpty(ignoring: writers) }
    }

    /// The waiting files, without those of other applications, which are reported once.
    private func sendable(to gateways: Gateways, timeout: Duration) async throws -> [Spool.File] {
        let (files, known) = try await spool.perform { try ($0.claimWaiting(), $0.applications()) }
        for writer in Set(files.map(\.writer)) where writer != spool.tokenID {
            guard let other = known[writer],
                try await other != application(at: gateways, timeout: timeout),
                foreign.withLock({ $0.insert(writer).inserted })
            else { continue }
            let message =
                "events in \(spool.folder) wait for a token of the application \"\(other)\". "
                + "If they are this program's, delete spool.json there"
            gateways.report(DaybookError(.spool, message))
        }
        return foreign.withLock { writers in files.filter { !writers.contains($0.writer) } }
    }

    /// The token's application, which the cluster is asked for unless the spool has it.
    private func application(at gateways: Gateways, timeout: Duration) async throws -> String {
        if let own = try await spool.perform({ try $0.applications()[$0.tokenID] }) {
            ownApplication.withLock { $0 = own }
            return own
        }
        var request = Request(["v1", "self"])
        request.hurry(for: timeout)
        let own = try await gateways.call(request, for: timeout) { response in
            try await response.check()
            return try await response.json()["application"]?.string ?? ""
        }
        ownApplication.withLock { $0 = own }
        _ = try await spool.perform { try $0.applications(storing: own) }
        return own
    }

    private func send(_ batch: Batch, to gateways: Gateways, timeout: Duration) async throws
        -> [Result<Receipt, DaybookError>]
    {
        try await batch.halving { part in
            let results = try await part.send(to: gateways, for: timeout)
            // The events are recorded, so a failure to note that in the spool must not hide their receipts.
            if !hasPosted.exchange(true, ordering: .relaxed) {
                try? await spool.perform { try $0.bind() }
            }
            if ownApplication.withLock({ $0 == nil }) {
                _ = try? await application(at: gateways, timeout: .zero)
            }
            return results
        }
    }

    private func send(_ files: [Spool.File], to gateways: Gateways, timeout: Duration) async throws
    {
        let contents = try await spool.perform { try files.map($0.lines(of:)) }
        var batches = [Batch()]
        for line in contents.joined() {
            if !batches[batches.count - 1].hasRoom(for: line) { batches.append(Batch()) }
            batches[batches.count - 1].append(line, id: "")
        }
        var results: ArraySlice<Result<Receipt, DaybookError>> = []
        for batch in batches where !batch.lines.isEmpty {
            do {
                results += try await send(batch, to: gateways, timeout: timeout)
            } catch let error as DaybookError {
                throw error.prefixed("the first waiting file is \(files[0].name)")
            }
        }
        for (file, lines) in zip(files, contents) {
            var refusals: [(line: [UInt8], error: DaybookError)] = []
            for case (let line, .failure(let error)) in zip(lines, results) {
                refusals.append((line, error))
            }
            results = results.dropFirst(lines.count)
            try await spool.perform { [refusals] in try $0.remove(file, keeping: refusals) }
            let context = "a waiting event is kept in \(spool.folder)/refused/\(file.name)"
            for (_, error) in refusals { gateways.report(error.prefixed(context)) }
        }
    }
}
