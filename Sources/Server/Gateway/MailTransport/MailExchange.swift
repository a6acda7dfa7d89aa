import Delivery
import Gateway
import HTTPWire
import Linux

/// One request to Mandrill on a connection of its own, within a time; it waits, so it runs on a
/// thread of its own.
enum MailExchange {
    /// From the look-up of the endpoint's name to the last byte of the request. What was not sent is soon tried
    /// again.
    private static let sendingNanoseconds: UInt64 = 10_000_000_000

    enum Outcome: Equatable, Sendable {
        case answered(status: Int, body: [UInt8])
        case failed(MailFailure)
    }

    /// Posts `body` and waits so many `nanoseconds` for the answer; one of more than `answerBytes` is a
    /// failure.
    static func post(
        _ body: [UInt8], by delivery: MailDelivery, nanoseconds: UInt64, answerBytes: Int
    ) -> Outcome {
        // Whether the request was sent whole, so that it may be carried out.
        var isSent = false
        do {
            var connection = try OutgoingConnection.open(
                delivery.endpoint, by: delivery.security, delivery.names,
                until: Clock.monotonicNanoseconds() + sendingNanoseconds)
            defer { connection.close() }
            try connection.send(request(body, to: delivery.endpoint))
            isSent = true
            connection.deadline = Clock.monotonicNanoseconds() + nanoseconds
            let response = try connection.response(limit: answerBytes)
            return .answered(status: response.head.status, body: response.body)
        } catch {
            return .failed(
                MailFailure(
                    isSent ? .unanswered : .passing, OutgoingConnection.Failure.reason(error)))
        }
    }

    private static func request(_ body: [UInt8], to endpoint: ServiceAddress) -> [UInt8] {
        var path = endpoint.target[...]
        while path.hasSuffix("/") { path = path.dropLast() }
        let head =
            "POST \(path)/messages/send HTTP/1.1\r\nHost: \(endpoint.named)\r\n"
            + "User-Agent: daybook\r\nContent-Type: application/json\r\n"
            + "Content-Length: \(body.count)\r\nConnection: close\r\n\r\n"
        return Array(head.utf8) + body
    }
}
