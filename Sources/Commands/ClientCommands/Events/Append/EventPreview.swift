package import CommandLine
import HTTPWire
import JSON
import Linux
import Records

/// Asks the gateway how it would read events. Nothing is recorded.
package struct EventPreview {
    /// The gateway's result for one event.
    enum Result {
        /// The response line, and the event's node in it.
        case event(JSONAnswer, Int)
        /// The reason for people, and for `--json`.
        case refused(String, coded: String)
    }

    /// The gateway refused the whole request, and would do so again.
    package struct Refused: Error {
        package let failure: CommandFailure
        let isNotFound: Bool
    }

    let client: HTTPClient
    /// How long to retry a request.
    let waitSeconds: UInt64
    /// Whether events are checked as ones that raise no alerts.
    var suppressesAlerts: Bool
    var stated: StatedTimes = .init()

    package init(client: HTTPClient, waitSeconds: UInt64, suppressesAlerts: Bool = false) {
        (self.client, self.waitSeconds) = (client, waitSeconds)
        self.suppressesAlerts = suppressesAlerts
    }

    /// One result for each event, and the response's head.
    func results(
        of events: [[UInt8]], dateOrder: DateOrder?
    ) throws -> (results: [Result], head: HTTPResponseHead) {
        let request = HTTPRequest.events(
            "/v1/events/dry-run", body: events.flatMap { $0 + [0x0A] }, dateOrder: dateOrder,
            suppressesAlerts: suppressesAlerts, query: stated.query)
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
        let refusal = ServiceRefusal(code: 400, response)
        return .refused(refusal.description, coded: refusal.coded)
    }

    /// Repeats a request that changes nothing until it gets the status 200, or is `Refused`.
    func exchange(_ request: HTTPRequest) throws -> (head: HTTPResponseHead, body: [UInt8]) {
        var progress = ProgressLine(
            total: nil, isShown: StandardStream.error.isTerminal, now: Clock.monotonicNanoseconds())
        defer { progress.clear() }
        let response = try EventPoster(client, waitSeconds: waitSeconds).exchange(request) {
            progress.say("waiting: \(Printable.text($0))")
        }
        guard let refusal = response.refusal else { return (response.head, response.body) }
        throw Refused(failure: refusal.failure, isNotFound: refusal.code == 404)
    }
}

extension HTTPRequest {
    /// A post of events, one a line.
    package static func events(
        _ path: String, body: [UInt8], dateOrder: DateOrder?, suppressesAlerts: Bool = false,
        query others: [String] = []
    ) -> HTTPRequest {
        var query: [String] = dateOrder.map { ["date_order=\($0.slug)"] } ?? []
        query += others
        if suppressesAlerts { query.append("alerts=false") }
        return HTTPRequest(
            method: "POST",
            target: path + (query.isEmpty ? "" : "?") + query.joined(separator: "&"),
            contentType: "application/x-ndjson", body: body)
    }
}
