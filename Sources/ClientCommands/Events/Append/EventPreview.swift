import HTTPWire
import JSON
import Linux
import Records

/// Asks the gateway how it would read events. Nothing is recorded.
struct EventPreview {
    /// A response is about as long as its request, which is one window at most.
    private static let responseLimit = 16 * 1_024 * 1_024

    /// The gateway's result for one event.
    enum Result {
        /// The response line, and the event's node in it.
        case event(JSONAnswer, Int)
        case refused(String)
    }

    /// The gateway refused the whole request, and would do so again.
    struct Refused: Error { let failure: CommandFailure }

    let client: HTTPClient
    /// How long to retry a request.
    let waitSeconds: UInt64
    /// Whether events are checked as ones that raise no alerts.
    var suppressesAlerts: Bool = false

    /// One result for each event, and the response's head.
    func results(
        of events: [[UInt8]], dateOrder: DateOrder?
    ) throws -> (results: [Result], head: HTTPResponseHead) {
        let request = HTTPRequest.events(
            "/v1/events/dry-run", body: events.flatMap { $0 + [0x0A] }, dateOrder: dateOrder,
            suppressesAlerts: suppressesAlerts)
        let (head, body) = try exchange(request)
        let lines = body.split(separator: 0x0A)
        guard lines.count == events.count else {
            throw CommandFailure(.notReady, "the response does not match the events that were sent")
        }
        return (try lines.map { try Self.result(Array($0)) }, head)
    }

    private static func result(_ line: [UInt8]) throws(CommandFailure) -> Result {
        let response = try JSONAnswer(line)
        let root = response.document.root
        if let data = response.member("data", root), response.member("unique_id", data) != nil {
            return .event(response, data)
        }
        return .refused(ServiceRefusal(code: 400, response.document, root, line).description)
    }

    /// Repeats a request that changes nothing until it gets the status 200, or is `Refused`.
    func exchange(_ request: HTTPRequest) throws -> (head: HTTPResponseHead, body: [UInt8]) {
        let now = Clock.monotonicNanoseconds()
        var patience = Patience(seconds: waitSeconds, now: now)
        var progress = ProgressLine(total: nil, isShown: StandardStream.error.isTerminal, now: now)
        defer { progress.clear() }
        while true {
            var (reason, seconds): (String, UInt64?) = ("", nil)
            do {
                let head = try client.send(request)
                let body = try client.collectBody(limit: Self.responseLimit)
                if head.status == 200 { return (head, body) }
                let refusal = ServiceRefusal(head, body)
                // Nobody finishes an upgrade while this waits.
                guard refusal.isTransient, !refusal.message.contains("upgrade finish") else {
                    let older = CommandFailure(
                        .refused, "the gateway is too old for --dry-run: upgrade it")
                    throw Refused(failure: head.status == 405 ? older : refusal.failure)
                }
                (reason, seconds) = (refusal.description, refusal.retryAfterSeconds)
            } catch let error as HTTPFailure {
                reason = error.description
            }
            reason = Printable.text(reason)
            let now = Clock.monotonicNanoseconds()
            guard let pause = patience.pause(now: now, retryAfterSeconds: seconds) else {
                throw CommandFailure(.notReady, "no progress for too long (\(reason))")
            }
            progress.say("waiting: \(reason)")
            client.pause(nanoseconds: pause)
        }
    }
}

extension HTTPRequest {
    /// A post of events, one a line.
    static func events(
        _ path: String, body: [UInt8], dateOrder: DateOrder?, suppressesAlerts: Bool = false
    ) -> HTTPRequest {
        var query: [String] = dateOrder.map { ["date_order=\($0.slug)"] } ?? []
        if suppressesAlerts { query.append("alerts=false") }
        return HTTPRequest(
            method: "POST",
            target: path + (query.isEmpty ? "" : "?") + query.joined(separator: "&"),
            contentType: "application/x-ndjson", body: body)
    }
}

extension HTTPResponseHead {
    /// Whether the gateway used the request's `date_order`. Up to release 0.2 it is ignored.
    var confirmsDateOrder: Bool { value("daybook-date-order") != nil }

    /// Whether the gateway used the request's `alerts=false`. Up to release 0.2 it is ignored.
    var confirmsSuppressedAlerts: Bool { value("daybook-alerts") == "false" }
}
