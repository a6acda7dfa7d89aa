public import Foundation

/// A failure of a ``Client``, with the server's own words if it responded.
public struct DaybookError: LocalizedError, CustomStringConvertible, Sendable {
    /// What went wrong, and so what can be done about it.
    public enum Kind: Sendable, Equatable {
        /// An argument, a variable or a file that they name is wrong.
        case configuration
        /// No host answered, or the cluster is not ready. A post may have been recorded; posting
        /// the same ``Event`` again is safe.
        case unavailable
        /// A host's certificate could not be verified.
        case untrusted
        /// The request or the event was refused, and repeating it does not help.
        case refused
        /// The spool is full, or cannot be used.
        case spool
        /// A read may lack events, for reasons such as `compacted`. Only the error handler gets this.
        case mayLack([String])
    }

    /// The class of the failure.
    public let kind: Kind
    /// An explanation for people. Its wording may change.
    public internal(set) var message: String
    /// The HTTP status code.
    public internal(set) var code: Int?
    /// The server's whole response. Its member `errors` lists the faulty parameters.
    public internal(set) var response: JSONValue?
    /// After a post of several events that failed: the result of each, in order. Events beyond
    /// the end of this list were not confirmed.
    public internal(set) var results: [Result<Receipt, DaybookError>] = []

    /// The response's `Daybook-Log` and `Retry-After`.
    var log: String?
    var retryAfter: Duration?

    /// The API's status, such as `invalid-token`.
    public var status: String? { (response?["title"] ?? response?["status"])?.string }
    /// The cause, where a status has several, such as `disks-full`.
    public var reason: String? { response?["reason"]?.string }
    /// The message, followed by the status.
    public var description: String { message + (status.map { " (\($0))" } ?? "") }
    /// The same as ``description``.
    public var errorDescription: String? { description }

    init(_ kind: Kind, _ message: String) {
        self.kind = kind
        self.message = message
    }

    /// Reads an RFC 9457 problem, or a compatible response. A proxy's error has neither.
    /// It is never final, because another host may serve the request.
    init(code: Int, body: JSONValue?, isFromProxy: Bool = false) {
        let status = (body?["title"] ?? body?["status"])?.string
        let isFinal =
            body?["reason"] == "upgrade-unfinished"
            || status == "application-crash" && body?["errors"] != nil
        let isTemporary =
            code == 408 || code == 429 || code >= 500
            || status == "service-not-found" || status == "route-not-found"
        let summary = body?["detail"]?.string ?? body?["message"]?.string ?? "HTTP status \(code)"
        let faults = (body?["errors"]?.array ?? []).map {
            "\($0["attr"]?.string ?? "?"): \(($0["detail"] ?? $0["message"])?.string ?? "?")"
        }
        self.init(
            isFromProxy || isTemporary && !isFinal ? .unavailable : .refused,
            faults.isEmpty ? summary : "\(summary) \(faults.joined(separator: "; "))")
        self.code = code
        response = body
    }

    /// A response that is not what the API promises. Another attempt may get a sound one.
    static func unexpected(_ what: String) -> DaybookError {
        DaybookError(.unavailable, "unexpected response: \(what)")
    }

    /// The same error, with `context` before its message.
    func prefixed(_ context: String) -> DaybookError {
        var error = self
        error.message = "\(context): \(message)"
        return error
    }

    func writeToStandardError() {
        try? FileHandle.standardError.write(contentsOf: Data("daybook: \(self)\n".utf8))
    }
}
