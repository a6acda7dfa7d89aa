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

    static func list(_ skipped: [SkippedRange]) -> [UInt8] {
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        object.name("skipped", to: &output)
        var array = JSONArrayWriter(to: &output)
        for range in skipped {
            array.element(to: &output)
            var element = JSONObjectWriter(to: &output)
            element.member("first_sequence", range.sequences.lowerBound.value, to: &output)
            element.member("last_sequence", range.last.value, to: &output)
            element.member("count", range.count, to: &output)
            element.member("cause", range.cause.slug, to: &output)
            element.member("reason", range.reason, to: &output)
            element.member("skipped_at", RFC3339.text(range.skippedAt), to: &output)
            element.member("resending", range.isResending, to: &output)
            element.close(to: &output)
        }
        array.close(to: &output)
        object.close(to: &output)
        return output
    }
}
