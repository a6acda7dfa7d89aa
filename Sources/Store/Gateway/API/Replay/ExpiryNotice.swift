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
    static let schema: Schema = .named(
        "ExpiryHorizon",
        .object([
            .required("before_sequence", .integer()), .required("recorded_through", .time),
            .optional("in_period", .flag),
        ]))

    func headers(_ missing: MissingEvents) -> [(StaticString, String)] {
        let outside: (StaticString, String) = ("Daybook-Expired-In-Period", "false")
        return [
            ("Daybook-Expired-Before", "\(before.value)"),
            ("Daybook-Expired-Through", RFC3339.text(recordedThrough)),
        ] + (missing.contains(.expired) ? [] : [outside])
    }
}
