package import Delivery
import JSON

/// The outcome of sending a test event to a sink.
package enum SinkTestResponse {
    static let schema: Schema = .object([
        .required("taken", .constant(true)), .required("acknowledged", .flag),
    ])

    /// It has nothing of what the receiver said, because the address may be somebody else's.
    package static func response(
        _ outcome: SinkOutcome, isAcknowledged: Bool, requestID: String
    ) -> Response {
        switch outcome {
        case .taken: .json(["taken": true, "acknowledged": isAcknowledged])
        case .takenInPart(let reason, _, _), .later(let reason, _), .refused(let reason, _),
            .paused(let reason):
            .problem(502, "sink-not-reached", reason, requestID)
        }
    }
}
