import Bytes
import HTTPWire
import Linux

/// The collector's requests, repeated through an outage: for `--wait`, or with `--follow` until it is stopped.
final class CollectGateway {
    private static let responseLimit: Int = 16 * 1_024 * 1_024
    /// Longer than any process runs.
    private static let endlessSeconds: UInt64 = 1 << 32
    /// Least time between two messages about one outage.
    private static let reminderNanoseconds: UInt64 = 600_000_000_000

    /// The gateway serves another log than earlier requests went to.
    struct OtherLog: Error {}

    struct Response: Sendable {
        let head: HTTPResponseHead
        let body: [UInt8]

        var lines: [[UInt8]] {
            var (lines, start): ([[UInt8]], Int) = ([], 0)
            while start < body.count {
                let end: Int = body.span.lineFeed(from: start, end: body.count)
                lines.append(Array(body[start..<end]))
                start = end + 1
            }
            return lines
        }

        /// nil for a success.
        var refusal: ServiceRefusal? { head.status == 200 ? nil : ServiceRefusal(head, body) }
    }

    let client: HTTPClient
    private let waitSeconds: UInt64
    private let stop: StopRequest?
    /// Set during an outage.
    private var patience: Patience?
    private var reportedAt: UInt64?

    init(_ client: HTTPClient, waitSeconds: UInt64, stop: StopRequest?) throws {
        if let stop {
            self.client = try HTTPClient(client.template, cancellation: stop.wakeup)
        } else {
            self.client = client
        }
        self.waitSeconds = stop == nil ? waitSeconds : Self.endlessSeconds
        self.stop = stop
    }

    /// Makes one attempt on a thread and connection of its own. Its result is nil unless it succeeds.
    func begin(_ request: HTTPRequest) throws -> BackgroundTask<Response?> {
        let (template, stop): (HTTPClient.Template, StopRequest?) = (client.template, stop)
        return try BackgroundTask(name: "post") {
            func attempt(_ cancellation: borrowing Wakeup) throws -> Response? {
                let client = try HTTPClient(template, cancellation: cancellation)
                let head: HTTPResponseHead = try client.send(request)
                guard head.status == 200 else { return nil }
                return Response(head: head, body: try client.collectBody(limit: Self.responseLimit))
            }
            if let stop { return try? attempt(stop.wakeup) }
            return try? attempt(try Wakeup())
        }
    }

    /// The first response that is not transient. Call `noteProgress` once it has proved useful.
    func exchange(_ request: HTTPRequest) throws -> Response {
        while true {
            let response: Response
            do throws(HTTPFailure) {
                let head: HTTPResponseHead = try client.send(request)
                response = Response(
                    head: head, body: try client.collectBody(limit: Self.responseLimit))
            } catch {
                try pause(because: error.description)
                continue
            }
            guard let refusal = response.refusal else { return response }
            if refusal.isOtherLog { throw OtherLog() }
            // Nobody finishes an upgrade while this waits.
            guard refusal.isTransient, !refusal.message.contains("upgrade finish") else {
                return response
            }
            try pause(because: refusal.description, retryAfterSeconds: refusal.retryAfterSeconds)
        }
    }

    func noteProgress() {
        if reportedAt != nil { Warnings.print("the gateway responds again") }
        (patience, reportedAt) = (nil, nil)
    }

    /// Waits before another attempt. Throws when it is time to give up.
    func pause(because reason: String, retryAfterSeconds: UInt64? = nil) throws {
        try stop?.check()
        let now: UInt64 = Clock.monotonicNanoseconds()
        var waiting: Patience = patience ?? Patience(seconds: waitSeconds, now: now)
        guard let pause = waiting.pause(now: now, retryAfterSeconds: retryAfterSeconds) else {
            throw CommandFailure(
                .notReady,
                Printable.text(
                    "no progress for too long (\(reason)); run the command again to continue"))
        }
        patience = waiting
        if reportedAt.map({ now - $0 >= Self.reminderNanoseconds }) ?? true {
            Warnings.print("waiting for the gateway: \(reason)")
            reportedAt = now
        }
        client.pause(nanoseconds: pause)
        try stop?.check()
    }
}
