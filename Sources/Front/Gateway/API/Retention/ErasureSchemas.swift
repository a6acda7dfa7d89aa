extension QuotePage {
    static let schema: Schema = .object([
        .required("dry_run", .flag), .required("can_erase", .flag),
        .required("records", .array(record)), .required("erased", .integer()),
        .required("notifications", .integer()), .required("remaining", .array(holder)),
        .optional("log_index", .integer()), .optional("next", .integer()),
    ])

    private static let record: Schema = .object([
        .required("sequence", .integer()), .required("action", .text()),
        .required("recorded_at", .time), .optional("written_by", .text()),
        .optional("application", .text()), .optional("subject", .text()),
        .optional("address", .text()),
    ])

    private static let holder: Schema = .object([
        .required(
            "kind",
            .words([
                "record", "subscription", "sink", "alert-rules", "notification", "role", "user",
            ])),
        .required("name", .text()), .optional("application", .text()),
        .optional("sequence", .integer()), .optional("awaits_upgrade", .flag),
    ])
}
