import Foundation
import Synchronization

/// A job that is being recorded. Its notes are posted with its stop.
public final class Run: Sendable, Identifiable {
    /// The `unique_id` of the job's event.
    public let id: String
    fileprivate let notes: Mutex<[JSONValue]> = .init([])

    fileprivate init(id: String) { self.id = id }

    /// Adds a note. `["outcome": "failed"]` marks a job as failed although it returns.
    public func note(_ note: JSONValue) { notes.withLock { $0.append(note) } }
}

extension Client {
    /// Runs a job, and records its start, and its stop with the outcome.
    ///
    /// ```swift
    /// try await daybook.run("Import orders", file: "Orders.fmp12") { run in
    ///     run.note(["rows": try await importOrders()])
    /// }
    /// ```
    ///
    /// An error of the job is recorded as its outcome, and thrown. The stop is also posted if the
    /// task was cancelled.
    ///
    /// - Parameters:
    ///   - script: The job's name.
    ///   - file: What the job belongs to; by default this program's name.
    ///   - id: The event's id; by default a random one.
    ///   - application: The event's application. Only an administrator's token needs it.
    ///   - required: Whether a failure to record is thrown, so that the job does not begin without
    ///     a record. By default it goes to the error handler. The job's own error always comes first.
    ///   - isolation: The actor on which the job runs; by default the caller's.
    ///   - job: The work. Its result is returned.
    @discardableResult
    public func run<Value>(
        _ script: String, file: String? = nil, id: String? = nil, application: String? = nil,
        required: Bool = false, isolation: isolated (any Actor)? = #isolation,
        _ job: (Run) async throws -> Value
    ) async throws -> Value {
        let file = file ?? ProcessInfo.processInfo.processName
        let event = Event(id: id, script: script, file: file, application: application)
        let run = Run(id: event.id)
        try Task.checkCancellation()
        try await record("start", of: run, required: required) { try await post(event) }
        let value: Value
        do {
            value = try await job(run)
        } catch {
            // Notes are limited, and a long message must not cost the stop.
            let message = String(String(describing: error).unicodeScalars.prefix(2_000))
            let outcome: JSONValue = [
                "outcome": "failed", "error": "\(type(of: error))", "message": message,
            ]
            try? await record("stop or a note", of: run, required: false) {
                try await stop(event, run, outcome)
            }
            throw error
        }
        let stated = run.notes.withLock { $0 }.compactMap { $0["outcome"]?.string?.lowercased() }
        let outcome = stated.last { $0 == "ok" || $0 == "failed" } ?? "ok"
        try await record("stop or a note", of: run, required: required) {
            try await stop(event, run, ["outcome": outcome])
        }
        return value
    }

    private func stop(_ start: Event, _ run: Run, _ outcome: JSONValue) async throws {
        var event = start
        event.stop = max(Date(), start.start)
        event.notes = run.notes.withLock { $0 } + [outcome]
        do {
            // The server's limit is checked here, because a spooled stop would be refused too late.
            guard event.notes.jsonValue.bytes.count <= 65_536 else {
                throw DaybookError(.refused, "the notes are larger than 64 KiB")
            }
            try await post(event)
        } catch let error as DaybookError where error.kind == .refused && event.notes.count > 1 {
            // Without a stop, the job would seem to run for ever.
            event.notes = [["notes_refused": error.description], outcome]
            try await post(event)
            throw error.prefixed("the stop was posted without its notes")
        }
    }

    private func record(
        _ part: String, of run: Run, required: Bool,
        _ post: @escaping @Sendable () async throws -> Void
    ) async throws {
        do {
            // A task of its own does not inherit the job's cancellation.
            try await Task(operation: post).value
        } catch let error as DaybookError where !required {
            let fate = error.kind == .unavailable ? "may be lost" : "is lost"
            gateways.report(error.prefixed("the \(part) of the run \(run.id) \(fate)"))
        }
    }
}
