import Bytes
package import HTTPWire
import Linux
import Records

/// Sends the HTTP requests of a command that posts events, and retries them during an outage.
package final class EventPoster {
    /// The maximum response size in bytes. A typical response is about 1 MiB, like its request.
    private static let responseLimit: Int = 16 * 1_024 * 1_024

    package struct Response: Sendable {
        package let head: HTTPResponseHead
        package var body: [UInt8] = []
        /// The error that cut the body short; nil if it is complete.
        package var failure: String?

        /// The gateway's error about the whole request; nil if the status is 200, or the body has a
        /// result for each event.
        package var refusal: ServiceRefusal? {
            head.status == 200 || head.value("daybook-events") != nil
                ? nil : ServiceRefusal(head, body)
        }

        package init(
            to request: HTTPRequest, from client: HTTPClient,
            idleNanoseconds: UInt64 = HTTPClient.idleNanoseconds
        ) throws(HTTPFailure) {
            head = try client.send(request, idleNanoseconds: idleNanoseconds)
            do throws(HTTPFailure) {
                while try client.readBody(into: &body, idleNanoseconds: idleNanoseconds) {
                    guard body.count <= EventPoster.responseLimit else {
                        client.drop()
                        throw .tooLong(EventPoster.responseLimit)
                    }
                }
            } catch {
                failure = error.description
            }
        }
    }

    /// A callback that gets the reason before each retry delay. It may throw to stop retrying.
    package typealias Notice = (String) throws -> Void

    package let client: HTTPClient
    private let waitSeconds: UInt64
    private let idleNanoseconds: UInt64
    private var patience: Patience
    /// The number of consecutive transient errors from gateways.
    private var refusalCount: Int = 0

    /// `waitSeconds`: how long to retry without progress. Each gateway is tried once in any case.
    package init(
        _ client: HTTPClient, waitSeconds: UInt64,
        idleNanoseconds: UInt64 = HTTPClient.idleNanoseconds
    ) {
        self.client = client
        self.waitSeconds = waitSeconds
        patience = Patience(seconds: waitSeconds)
        self.idleNanoseconds = idleNanoseconds
    }

    /// Retries `request` until the response is complete and is not a transient error.
    package func exchange(_ request: HTTPRequest, notice: Notice) throws -> Response {
        while true {
            let response = try attempt(request, notice: notice)
            guard let failure = response.failure else {
                noteProgress()
                if response.refusal == nil { try request.validateResponse(response.head) }
                return response
            }
            try pause(because: failure, notice: notice)
        }
    }

    /// Posts `lines`, retrying until each has a final result. After each attempt, passes the new
    /// final results to `settle`. Throws a `ServiceRefusal` on a permanent error. If the caller has
    /// already posted the lines once, `sent` is the response to that attempt.
    package func post(
        _ lines: inout PendingLines, as request: ([UInt8]) -> HTTPRequest,
        sent: Response? = nil,
        notice: Notice, settle: ([PendingLines.Settled], HTTPResponseHead) throws -> Void
    ) throws {
        var sent = sent
        while !lines.isEmpty {
            let post = request(lines.body)
            let response = try sent.take() ?? attempt(post, notice: notice)
            if let refusal = response.refusal { throw refusal }
            try post.validateResponse(response.head)
            let (settled, obstacle) = lines.take(response.body)
            if !settled.isEmpty { noteProgress() }
            try settle(settled, response.head)
            switch obstacle {
            case .refusal(let refusal)? where !refusal.isTransient: throw refusal
            case .refusal(let refusal)?: try pause(after: refusal, notice: notice)
            case .mismatch?:
                let reason =
                    response.failure ?? "the response does not match the events that were sent"
                try pause(because: reason, notice: notice)
            case nil: break
            }
        }
    }

    /// Waits before another attempt. Throws when it is time to give up.
    package func pause(because reason: String, retryAfterSeconds: UInt64? = nil, notice: Notice)
        throws
    {
        let now = Clock.monotonicNanoseconds()
        guard let pause = patience.pause(now: now, retryAfterSeconds: retryAfterSeconds) else {
            noteProgress()
            throw CommandFailure(
                .notReady,
                Printable.text(waitSeconds > 0 ? "no progress for too long (\(reason))" : reason))
        }
        try notice(reason)
        client.pause(nanoseconds: pause)
    }

    private func noteProgress() {
        patience.progress()
        refusalCount = 0
    }

    private func pause(after refusal: ServiceRefusal, notice: Notice) throws {
        refusalCount += 1
        client.turnToNext()
        guard refusalCount.isMultiple(of: client.addressCount) else { return }
        try pause(
            because: refusal.description, retryAfterSeconds: refusal.retryAfterSeconds,
            notice: notice)
    }

    private func attempt(_ request: HTTPRequest, notice: Notice) throws -> Response {
        while true {
            let response: Response
            do throws(HTTPFailure) {
                response = try Response(to: request, from: client, idleNanoseconds: idleNanoseconds)
            } catch {
                try pause(because: error.description, notice: notice)
                continue
            }
            // An unfinished upgrade needs an administrator, so retrying would not help.
            guard let refusal = response.refusal, refusal.isTransient,
                refusal.reason != .upgradeUnfinished
            else { return response }
            try pause(after: refusal, notice: notice)
        }
    }
}
