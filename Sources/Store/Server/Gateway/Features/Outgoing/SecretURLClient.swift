import Delivery
import HTTPWire
import Linux
import Records

/// Posts to the URL of a target. It blocks, and no error has the URL.
struct SecretURLClient: Sendable {
    /// Bytes that are read of a chat service's response. The rest is ignored.
    private static let responseBytes: Int = 4_096

    enum Outcome {
        case response(OutboundClient.Response)
        case failed(String)
        /// `shouldSend` said no.
        case withdrawn
    }

    let delivery: SinkDelivery
    let version: String

    /// Reads the file anew, so that a changed one needs no restart.
    func post(
        to name: String, kind: Sink.Kind, shouldSend: () -> Bool = { true },
        makeRequest: (SinkSecret) -> SinkRequest
    ) -> Outcome {
        let secret: SinkSecret
        do {
            secret = try delivery.secret(named: name, of: kind)
        } catch {
            return .failed("\(error)")
        }
        guard let url = secret.url else { return .failed("its secret has no URL") }
        let request: SinkRequest = makeRequest(secret)
        let hasAgent: Bool = request.headers.contains { $0.lowercased().hasPrefix("user-agent:") }
        let post = CurlPost(
            target: url.target.isEmpty ? "/" : url.target,
            headers: (hasAgent ? [] : ["User-Agent: daybook/\(version)"]) + request.headers,
            body: request.body, responseLimit: Self.responseBytes)
        let timeouts = CurlTimeouts(
            sendNanoseconds: ChatScheduler.sendNanoseconds,
            responseNanoseconds: ChatScheduler.responseNanoseconds)
        do throws(CurlError) {
            return .response(
                try OutboundClient(delivery.outbound).post(
                    post, to: url, timeouts: timeouts, shouldSend: shouldSend))
        } catch {
            return error.kind == .withdrawn
                ? .withdrawn : .failed(secret.redacted(error.description))
        }
    }
}
