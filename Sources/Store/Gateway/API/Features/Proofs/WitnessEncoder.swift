import Diagnosis

/// Witnesses in `GET /v1/cluster` and in the metrics.
package enum WitnessEncoder {
    /// `showsError`: it may name addresses.
    static func view(_ witness: WitnessStatus, showsError: Bool) -> WitnessView {
        var view = WitnessView()
        (view.name, view.signedEvents) = (witness.name, witness.signedSize)
        (view.failures, view.conflictEvents) = (witness.failures, witness.conflictSize)
        view.error = showsError ? witness.error : nil
        return view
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
