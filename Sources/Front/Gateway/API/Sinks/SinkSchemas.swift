import Records

/// Schemas of the objects that `SinkAnswer` writes.
enum SinkSchemas {
    static let sink: Schema = Schema.object([
        .required("name", .text()), .required("kind", .words(Sink.Kind.allCases.map(\.slug))),
        .required("address", .text()), .required("filters", .array(.text())),
        .optional("search.term", .text()), .required("batch", .flag),
        .required("without_notes", .flag), .required("administration", .flag),
        .required("newline_framing", .flag),
        .required("made_by", .text()), .required("created_at", .time),
        .required("next_sequence", .integer()), .required("behind", .integer()),
        .required("state", .words(["delivering", "waiting", "failing", "paused"])),
        .optional("reason", .text()),
        .required("skipped", .integer()), .required("resending", .integer()),
        .optional("last_success_at", .time), .optional("last_error", .text()),
        .optional("last_error_at", .time),
    ])

    static let skipped: Schema = Schema.object([.required("skipped", .array(range))])

    private static let range: Schema = Schema.object([
        .required("first_sequence", .integer()), .required("last_sequence", .integer()),
        .required("count", .integer()),
        .required("cause", .words(SkippedRange.Cause.allCases.map(\.slug))),
        .required("reason", .text()), .required("skipped_at", .time), .required("resending", .flag),
    ])
}
