import JSON
import Records

/// The ranges of events that a sink has skipped, as JSON.
enum SkippedEventsJSON {
    static let schema: Schema = .object([.required("skipped", .array(range))])

    private static let range: Schema = .object([
        .required("first_sequence", .integer()), .required("last_sequence", .integer()),
        .required("count", .integer()),
        .required("cause", .words(SkippedRange.Cause.allCases.map(\.slug))),
        .required("reason", .text()), .required("skipped_at", .time), .required("resending", .flag),
    ])

    static func list(_ skipped: [SkippedRange]) -> JSONObject { ["skipped": skipped.map(json)] }

    private static func json(_ range: SkippedRange) -> JSONObject {
        [
            "first_sequence": range.sequences.lowerBound.value, "last_sequence": range.last.value,
            "count": range.count, "cause": range.cause.slug, "reason": range.reason,
            "skipped_at": range.skippedAt, "resending": range.isResending,
        ]
    }
}
