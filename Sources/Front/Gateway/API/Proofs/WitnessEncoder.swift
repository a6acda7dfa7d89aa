import JSON

/// Witnesses in `GET /v1/cluster` and in the metrics.
package enum WitnessEncoder {
    /// Of one witness.
    static let schema: Schema = .object([
        .required("name", .text()), .required("signed_events", .integer()),
        .required("failures", .integer()), .optional("conflict_events", .integer()),
        .optional("error", .text()),
    ])

    /// `showsErrors`: they may name addresses.
    static func append(_ witnesses: [WitnessStatus], showsErrors: Bool, to output: inout [UInt8]) {
        var array = JSONArrayWriter(to: &output)
        for witness in witnesses {
            array.element(to: &output)
            var object = JSONObjectWriter(to: &output)
            object.member("name", witness.name, to: &output)
            object.member("signed_events", witness.signedSize, to: &output)
            object.member("failures", witness.failures, to: &output)
            if let size = witness.conflictSize {
                object.member("conflict_events", size, to: &output)
            }
            if showsErrors, let error = witness.error { object.member("error", error, to: &output) }
            object.close(to: &output)
        }
        array.close(to: &output)
    }

    package static func appendMetrics(_ witnesses: [WitnessStatus], to output: inout [UInt8]) {
        guard !witnesses.isEmpty else { return }
        var text = Exposition()
        func gauge(_ name: String, _ help: String, _ value: (WitnessStatus) -> UInt64) {
            text.metric(name, "gauge", help)
            for witness in witnesses {
                let label: String = witness.name.replacing("\\", with: "\\\\")
                    .replacing("\"", with: "\\\"")
                text.sample("{witness=\"\(label)\"}", value(witness))
            }
        }
        gauge("daybook_witness_signed_events", "Events in the checkpoint that it signed last.") {
            $0.signedSize
        }
        gauge("daybook_witness_failures", "Requests in a row that brought no cosignature.") {
            $0.failures
        }
        gauge("daybook_witness_conflict", "1 while the log does not continue its checkpoint.") {
            $0.conflictSize == nil ? 0 : 1
        }
        output.append(contentsOf: text.text.utf8)
    }
}
