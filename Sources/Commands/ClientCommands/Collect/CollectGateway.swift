import Bytes
import CommandLine
import HTTPWire
import Linux

/// The collector's requests, repeated through an outage: for `--wait`, or with `--follow` until it is stopped.
final class CollectGateway {
    /// Longer than any process runs.
    private static let endlessSeconds: UInt64 = 1 << 32
    /// Least time between two messages about one outage.
    private static let reminderNanoseconds: UInt64 = 600_000_000_000

    /// Refusals in a row at which the cluster raises the finding `events-refused`.
    private static let refusalsForFinding: Int = 10

    /// The gateway serves another log than earlier requests went to.
    struct OtherLog: Error {}

    typealias Response = EventPoster.Response

    private let poster: EventPoster
    private let stop: StopRequest?
    /// When the present outage was last reported.
    private var reportedAt: UInt64?
    private var refusalCount: Int = 0

    init(_ client: HTTPClient, waitSeconds: UInt64, stop: StopRequest?) throws {
        if let stop {
            let stoppable = try HTTPClient(client.template, cancellation: stop.wakeup)
            poster = EventPoster(stoppable, waitSeconds: Self.endlessSeconds)
        } else {
            poster = EventPoster(client, waitSeconds: waitSeconds)
        }
        self.stop = stop
    }

    var client: HTTPClient { poster.client }

    /// Makes one attempt on a thread and connection of its own. Its result is nil unless it succeeds.
    func begin(_ request: HTTPRequest) throws -> BackgroundTask<Response?> {
        let (template, stop): (HTTPClient.Template, StopRequest?) = (client.template, stop)
        return try BackgroundTask(name: "post") {
            func attempt(_ cancellation: borrowing Wakeup) throws -> Response? {
                let response = try Response(
                    to: request, from: try HTTPClient(template, cancellation: cancellation))
                return response.refusal == nil ? response : nil
            }
            if let stop { return try? attempt(stop.wakeup) }
            return try? attempt(try Wakeup())
        }
    }

    /// The first response that is not transient.
    func exchange(_ request: HTTPRequest) throws -> Response {
        let response = try outlasting { try poster.exchange(request, notice: report) }
        if response.refusal?.isOtherLog == true { throw OtherLog() }
        noteProgress()
        return response
    }

    /// See `EventPoster.post`.
    func post(
        _ lines: [[UInt8]], as request: ([UInt8]) -> HTTPRequest, sent: Response?,
        settle: (PendingLines.Settled) -> Void
    ) throws {
        try outlasting {
            var pending = PendingLines(lines, keepsOrder: false)
            try poster.post(&pending, as: request, sent: sent, notice: report) { settled, _ in
                if !settled.isEmpty { noteProgress() }
                for line in settled { settle(line) }
            }
        }
    }

    /// Shows the cluster that text which is not UTF-8 keeps runs from being recorded. Such text is
    /// posted and refused, which raises the finding `events-refused` with its remedy, or prolongs it.
    /// An outage is not waited out: the next read calls this again.
    func reportUndecodableText() {
        let request = HTTPRequest(
            method: "POST", target: "/api/v1/audit_events_fmp/create",
            contentType: "application/json",
            body: Array("{\"script_name\":\"".utf8) + [0xFF] + Array("\"}".utf8))
        repeat {
            guard (try? Response(to: request, from: client))?.head.status == 400 else { return }
            refusalCount += 1
        } while refusalCount < Self.refusalsForFinding
    }

    func pause(because reason: String) throws {
        try outlasting { try poster.pause(because: reason, notice: report) }
    }

    private func outlasting<Result>(_ work: () throws -> Result) throws -> Result {
        do { return try work() } catch let timeout as CommandFailure {
            throw CommandFailure(.notReady, "\(timeout); run the command again to continue")
        } catch let refusal as ServiceRefusal where refusal.isOtherLog {
            throw OtherLog()
        }
    }

    private func noteProgress() {
        if reportedAt.take() != nil { Warnings.print("the gateway responds again") }
    }

    private func report(_ reason: String) throws {
        try stop?.check()
        let now = Clock.monotonicNanoseconds()
        guard reportedAt.map({ now - $0 >= Self.reminderNanoseconds }) ?? true else { return }
        Warnings.print("waiting for the gateway: \(reason)")
        reportedAt = now
    }
}
