import ExportFormat
import PeerWire

extension EventExport {
    /// The schema of the format `json`.
    static let schema: Schema = .object([
        .required(
            "events",
            .array(
                .named(
                    "ExportRow",
                    .either([EventJSON.schema, EventJSON.administration, EventJSON.expired])))),
        .required(
            "export",
            .named(
                "ExportTotals",
                .object([
                    .required("rows", .integer()), .optional("first_sequence", .integer()),
                    .optional("last_sequence", .integer()), .optional("left_out", LeftOut.schema),
                    .optional("erasures_counted", .flag),
                    .optional("expired", ExpiryHorizon.schema),
                    .optional("may_lack", MissingEvents.schema),
                    .optional("query", .text()), .optional("query_time", .time),
                ]))),
    ])
}

extension LeftOut {
    static let schema: Schema = .object([
        .required("compacted", .integer()), .required("erased", .integer()),
        .optional("expired", .integer()),
    ])
}
