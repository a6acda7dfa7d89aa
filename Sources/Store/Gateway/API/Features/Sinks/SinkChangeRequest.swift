import JSON
import Records

/// A change to a sink, with the action and details of the administrative event that records it.
struct SinkChangeRequest {
    private let change: DirectoryChange
    private let action: String
    private let details: any JSONValue

    init(
        _ change: DirectoryChange, auditedAs action: String,
        details: any JSONValue = JSONObject([:])
    ) {
        self.change = change
        self.action = action
        self.details = details
    }

    /// Sends the command, then responds with the sink.
    func plan(for name: String, _ request: inout Request, _ bytes: Span<UInt8>, hint: String? = nil)
        -> RequestPlan
    {
        .command(
            request.command(
                .directory(change), auditedAs: action, subject: name, details: details, bytes,
                then: .subscription(name, of: Sink.application, hint: hint)))
    }
}
