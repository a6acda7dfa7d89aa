/// Schemas of the objects that `MailRow` writes.
enum MailSchemas {
    static let rules = Schema.object([
        .required("rules", .text()), .required("from", .text()), .required("welcome", .flag),
        .required("alerts", .array(alert)),
    ])

    private static let alert = Schema.object([
        .required("alert", .text()), .required("recipients", .array(.text())),
    ])

    static let notification = Schema.object([
        .required("id", .text()), .required("state", .text()), .required("message", .text()),
        .optional("mail", .integer()), .required("recipient", .text()),
        .optional("user_id", .text()), .optional("alert", .text()), .optional("sink", .text()),
        .optional("subscription", .text()),
        .optional("sequence", .integer()), .required("attempts", .integer()),
        .required("reason", .text()), .required("created_at", .time),
        .required("updated_at", .time), .optional("read_at", .time),
    ])
}
