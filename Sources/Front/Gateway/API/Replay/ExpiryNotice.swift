import ExportFormat
import PeerWire
import Records

// How responses say that events of the requested period may be missing.

extension MissingEvents {
    /// The schema of the member `may_lack`.
    static let schema: Schema = .array(.words(allNames))
}

extension ExpiryHorizon {
    /// The schema of the member `expired`.
    static let schema: Schema = .object([
        .required("before_sequence", .integer()), .required("recorded_through", .time),
    ])

    var headers: [(StaticString, String)] {
        [
            ("Daybook-Expired-Before", "\(before.value)"),
            ("Daybook-Expired-Through", RFC3339.text(recordedThrough)),
        ]
    }
}
