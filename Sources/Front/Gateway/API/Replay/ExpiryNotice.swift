import JSON
import PeerWire
import Records

// How responses say that events of the requested period may have expired.

extension ExpiryHorizon {
    /// Of the member `expired`.
    static let schema: Schema = .object([
        .required("before_sequence", .integer()), .required("recorded_through", .time),
    ])

    /// For people.
    var warning: String {
        "events recorded through \(RFC3339.text(recordedThrough)) (before sequence \(before)) "
            + "may have expired"
    }

    var headers: [(StaticString, String)] {
        [
            ("Daybook-Expired-Before", "\(before.value)"),
            ("Daybook-Expired-Through", RFC3339.text(recordedThrough)),
        ]
    }

    /// Appends the member `expired`.
    func append(in object: inout JSONObjectWriter, to output: inout [UInt8]) {
        object.name("expired", to: &output)
        append(to: &output)
    }

    func append(to output: inout [UInt8]) {
        var object: JSONObjectWriter = JSONObjectWriter(to: &output)
        object.member("before_sequence", before.value, to: &output)
        object.member("recorded_through", RFC3339.text(recordedThrough), to: &output)
        object.close(to: &output)
    }
}
