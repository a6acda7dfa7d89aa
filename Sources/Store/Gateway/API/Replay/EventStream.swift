package import HTTPWire
import Records

/// The messages that a client of Server-Sent Events needs to reconnect.
///
/// An EventSource reconnects after every 200 with the last id that it saw, and gives up for good at
/// any other status: https://html.spec.whatwg.org/multipage/server-sent-events.html
package enum EventStream {
    /// The body that replaces a 503. It has no empty line, which would make a client that follows the
    /// standard to the letter forget its last id.
    private static let retry: [UInt8] = Array(": not-ready\nretry: 1000\n".utf8)

    /// A block without data: it sets the client's last id, and is no event.
    static func id(_ sequence: Sequence, suffix: String) -> [UInt8] {
        Array("id: \(sequence.value)\(suffix)\n\n".utf8)
    }

    static func isAccepted(_ head: HTTPHead, _ bytes: Span<UInt8>) -> Bool {
        let accepted = head.list("accept", in: bytes).first {
            $0.hasPrefix("text/event-stream") || $0.hasPrefix("application/x-ndjson")
        }
        return accepted?.hasPrefix("text") ?? false
    }

    /// Replaces a 503, at which an EventSource would give up, by a stream that is aborted at once, so
    /// that no other client takes it for complete. nil if the request gets the 503.
    package static func retryActions(
        _ head: HTTPHead, _ bytes: Span<UInt8>, _ router: Router
    ) -> [ExchangeAction]? {
        guard canRetry(head, bytes, router) else { return nil }
        let stream = StreamHead(uncompressed: "text/event-stream")
        return [.begin(stream), .write(retry), .cancelReads, .abort]
    }

    /// Whether the request is for such a stream, and misses no event if it is repeated later. One with
    /// `newest` and without an id would, so its client has to learn that the stream has not begun.
    private static func canRetry(_ head: HTTPHead, _ bytes: Span<UInt8>, _ router: Router) -> Bool {
        guard head.method == .get, isAccepted(head, bytes),
            case .route(let route) = router.match(head.method, path: head.path, in: bytes),
            route === ReplayRoutes.replay
        else { return false }
        if let id = head.value("last-event-id", in: bytes), !id.isEmpty { return true }
        guard let query = try? NativeQuery(head.query, bytes, of: route) else { return false }
        return query.word("follow") == "true" && query.text("newest") == nil
    }
}
