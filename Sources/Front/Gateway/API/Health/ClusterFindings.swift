package import Diagnosis

/// The diagnosis that `daybook doctor` makes of `GET /v1/cluster`, for that response and for metrics.
package enum ClusterFindings {
    static let schemaMembers: [Schema.Member] = [
        .optional("findings", .array(findingSchema)), .optional("warnings", .array(.text())),
        .optional("retention_paused", .flag), .optional("findings_of_hosts", .array(findingSchema)),
        .optional("open_problems", .array(findingSchema)),
    ]

    private static let findingSchema: Schema = .object([
        .required("finding", .text()), .optional("node", .integer()), .required("problem", .text()),
        .required("meaning", .text()), .optional("host", .text()), .required("command", .text()),
        .required("severity", .words(["critical", "warning"])), .optional("runbook", .text()),
        .optional("subject", .text()),
    ])

    package static func appendMetric(_ findings: [Finding], to output: inout [UInt8]) {
        var text = Exposition()
        text.metric(
            "daybook_findings", "gauge", "Findings of this kind that `daybook doctor` reports.")
        for kind in FindingKind.allCases.map(\.rawValue) {
            text.sample("{finding=\"\(kind)\"}", findings.count { $0.name == kind })
        }
        output += text.text.utf8
    }
}
