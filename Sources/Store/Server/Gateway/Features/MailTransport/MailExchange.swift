import Delivery
import HTTPWire
import Linux

/// One request to Mandrill; it waits, so it runs on a thread of its own.
enum MailExchange {
    /// From the look-up of the endpoint's name to the last byte of the request. What was not sent is
    /// soon tried again.
    private static let sendingNanoseconds: UInt64 = 10_000_000_000

    enum Outcome: Equatable, Sendable {
        case answered(status: Int, body: [UInt8], isComplete: Bool)
        case failed(MailFailure)
    }

    /// Posts `body` and waits so many `nanoseconds` for the response, of which `answerBytes` are read.
    static func post(
        _ body: [UInt8], by delivery: MailDelivery, nanoseconds: UInt64, answerBytes: Int
    ) -> Outcome {
        var path: Substring = delivery.endpoint.target[...]
        while path.hasSuffix("/") { path = path.dropLast() }
        let request = CurlPost(
            target: "\(path)/messages/send",
            headers: [
                "User-Agent: daybook", "Content-Type: application/json", "Connection: close",
            ],
            body: body, responseLimit: answerBytes)
        let timeouts = CurlTimeouts(
            sendNanoseconds: sendingNanoseconds, responseNanoseconds: nanoseconds)
        do throws(CurlError) {
            // A new client: on a kept connection libcurl may repeat a request, and so the mail.
            let response: OutboundClient.Response = try OutboundClient(delivery.outbound).post(
                request, to: delivery.endpoint, timeouts: timeouts)
            return .answered(
                status: response.head.status, body: response.body,
                isComplete: response.bodyEnd == .complete)
        } catch {
            return .failed(MailFailure(error.wasSent ? .unanswered : .passing, error.description))
        }
    }
}
