import Records

/// The schemas of events. Nodes write the rows (`EventRow`), and `Envelope` writes receipts.
enum EventJSON {
    /// An audit event. One that was erased or compacted has only a few of the members.
    static let schema: Schema = .named(
        "Event",
        .object([
            .optional("unique_id", .text()), .optional("script_name", .text()),
            .optional("host_name", .text()), .optional("file_name", .text()),
            .optional("start_time", .text()), .optional("stop_time", .text()),
            .optional("notes", .array(.any)), .optional("notes_short", .text()),
            .optional("updated_in", .text()),
            .optional("start_time_utc", .time), .optional("stop_time_utc", .time),
            .optional("duration_seconds", .number), .optional("outcome", outcome),
            .optional("outcome_note", .integer()), .optional("outcome_rule", outcomeRule),
            .optional("alerts_suppressed", .constant(true)), .optional("current", .constant(false)),
            .optional("erased", .constant(true)), .optional("compacted", .constant(true)),
            .required("sequence", .integer()), .optional("revision", .integer()),
            .required("recorded_at", .time), .required("leaf_hash", .hexadecimal(64)),
            .optional("application", .text()), .optional("written_by", .text()),
            .optional("written_by_name", .text()),
        ]))

    private static let outcome: Schema = .words(EventOutcome.allCases.map(\.name))
    private static let outcomeRule: Schema = .words(["stated", "member", "text"])

    /// Consecutive expired events, from `first_sequence` through `sequence`.
    static let expired: Schema = .object([
        .required("expired", .constant(true)), .required("first_sequence", .integer()),
        .required("sequence", .integer()), .required("recorded_at", .time),
    ])

    /// An audit event in a search with `view: summary`.
    static let summary: Schema = .object([
        .required("unique_id", .text()), .required("script_name", .text()),
        .required("start_time", .text()), .optional("stop_time", .text()),
        .optional("start_time_utc", .time), .optional("stop_time_utc", .time),
        .optional("duration_seconds", .number), .optional("outcome", outcome),
        .optional("outcome_note", .integer()), .optional("outcome_rule", outcomeRule),
        .required("sequence", .integer()), .required("revision", .integer()),
        .optional("current", .constant(false)),
    ])

    /// An administrative event.
    static let administration: Schema = .object([
        .required("action", .text()), .required("subject", .text()),
        .required("details", .object([], isOpen: true)), .required("sequence", .integer()),
        .required("revision", .integer()), .required("recorded_at", .time),
        .required("leaf_hash", .hexadecimal(64)), .required("application", .text()),
        .required("written_by", .text()), .optional("written_by_name", .text()),
    ])

    static let receipt: Schema = .named(
        "Receipt",
        .object([
            .required("unique_id", .text()), .optional("sequence", .integer()),
            .optional("revision", .integer()), .optional("recorded_at", .time),
            .required("duplicate", .flag), .optional("erased", .constant(true)),
            .optional("leaf_hash", .hexadecimal(64)), .optional("salt", .hexadecimal(32)),
            .optional("proof", .text()), .optional("current", .constant(false)),
            .optional("current_revision", .integer()), .optional("compacted", .constant(true)),
        ]))
}
