import Diagnosis
import JSON
import Ledger
package import Records

/// Responses that subscriptions and sinks share.
package enum SubscriptionResponse {
    static let deleted: Response = .json(["deleted": true])
    static let deletedSchema: Schema = .named(
        "Deleted", .object([.required("deleted", .constant(true))]))

    /// The subscription or sink as the directory has it now.
    package static func current(
        _ name: String, of application: String, hint: String?, at time: Timestamp,
        requestID: String,
        _ state: GatewayState
    ) -> Response {
        guard let row = state.directory?.subscription(name, of: application) else {
            return .problem(404, "no-such-subscription", "It was deleted meanwhile.", requestID)
        }
        guard
            var view = SinkJSON.view(
                row, logEnd: state.logEnd, at: time, state.targetSite, state.directory)
        else { return .json(SubscriptionJSON.json(row, hint: hint, at: time)) }
        view.hint = hint
        return .json(view.jsonBytes)
    }
}
