import BugZoo
import Bytes
import HTTPWire
import Records

/// The result of sending events to a sink.
package enum SinkOutcome: Equatable, Sendable {
    case taken
    /// All were taken but `rejected` of them, and the receiver does not say which. `message` is its
    /// own explanation.
    case takenInPart(String, rejected: UInt64, message: String = "")
    /// Not now. `seconds`: how long the receiver asks to wait.
    case later(String, seconds: UInt64? = nil)
    /// One of the events will never be taken: this one, or nobody says which.
    case refused(String, event: Int? = nil)
    /// Somebody has to look first: the address or the secret is not good any more.
    case paused(String)

    /// Interprets the HTTP statuses that mean the same for all receivers. Only statuses that blame
    /// the content skip an event. Redirects are not followed: where events go is for administrators
    /// to say.
    init(_ head: HTTPResponseHead) {
        let status: String = "HTTP \(head.status)"
        switch head.status {
        case 200..<300: self = .taken
        case 300..<400 where PlantedBug.redirectCountsAsDelivered.isPlanted: self = .taken
        case 300..<400: self = .later("\(status): redirects are not followed")
        case 400, 413, 422: self = .refused(status)
        case 401, 403, 410: self = .paused(status)
        case 400..<500 where PlantedBug.anyClientErrorSkips.isPlanted: self = .refused(status)
        default: self = .later(status, seconds: head.value("retry-after").flatMap(UInt64.init))
        }
    }

    /// Why not all events were taken; nil if they were.
    package var reason: String? {
        switch self {
        case .taken: nil
        case .takenInPart(let reason, _, _), .later(let reason, _), .refused(let reason, _),
            .paused(let reason):
            reason
        }
    }

    /// The receiver's own words. They may quote an event, so they stay out of the cluster's log.
    package var receiverMessage: String? {
        guard case .takenInPart(_, _, let message) = self, !message.isEmpty else { return nil }
        return message
    }

    /// The same, with the wait of a `Retry-After` that is a date. That counts from the response's
    /// `Date`, so that the two clocks need not agree, or else from `time`.
    func waiting(forDateIn head: HTTPResponseHead, at time: Timestamp) -> SinkOutcome {
        guard case .later(let reason, nil) = self,
            let end = head.value("retry-after").flatMap(HTTPDate.timestamp)
        else { return self }
        let start: Timestamp = head.value("date").flatMap(HTTPDate.timestamp) ?? time
        guard start != .absent, start < end else { return self }
        let microseconds = UInt64(end.microseconds - start.microseconds)
        return .later(reason, seconds: (microseconds + 999_999) / 1_000_000)
    }

    /// The failure that a success with a web page is, for protocols that never respond with one: the
    /// request has reached a login page or the wrong port.
    static func webPage(_ head: HTTPResponseHead, _ body: [UInt8]) -> SinkOutcome? {
        let start: String = String(decoding: body.prefix(256), as: UTF8.self).lowercased()
        let markup: Substring = start.drop { $0.isWhitespace || $0 == "\u{FEFF}" }
        let isHTML: Bool = head.value("content-type")?.lowercased().hasPrefix("text/html") ?? false
        let isPage: Bool =
            markup.hasPrefix("<!doctype") || markup.hasPrefix("<html")
            || isHTML && markup.hasPrefix("<")
        return isPage ? .later("HTTP \(head.status) with a web page: check the address") : nil
    }
}
