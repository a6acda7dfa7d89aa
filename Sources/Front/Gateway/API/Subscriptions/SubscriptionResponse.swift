import Diagnosis
import Ledger
package import Records

/// Responses that subscriptions and sinks share.
package enum SubscriptionResponse {
    static let deleted: Response = .json(Array("{\"deleted\":true}".utf8))
    static let deletedSchema: Schema = .object([.required("deleted", .constant(true))])

    /// The subscription or sink as the directory has it now.
    package static func current(
        _ name: String, of application: String, hint: String?, at time: Timestamp,
        requestID: String,
        _ state: GatewayState
    ) -> Response {
        guard let row = state.directory?.subscription(name, of: application) else {
            return .problem(404, "no-such-subscription", "It was deleted meanwhile.", requestID)
        }
        var body: [UInt8] = []
        if row.sink == nil {
            SubscriptionJSON.append(row, hint: hint, at: time, to: &body)
        } else {
            var view = SinkJSON.view(
                row, logEnd: state.logEnd, at: time, state.targetSite, state.directory)
            view?.hint = hint
            view?.appendJSON(to: &body)
        }
        return .json(body)
    }
}
