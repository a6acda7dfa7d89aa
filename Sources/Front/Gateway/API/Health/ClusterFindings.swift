import Diagnosis
package import JSON
package import Records

/// The diagnosis that `daybook doctor` makes of `GET /v1/cluster`, for that response and for metrics.
package struct ClusterFindings {
    static let schemaMembers: [Schema.Member] = [
        .optional("findings", .array(findingSchema)), .optional("warnings", .array(.text())),
        .optional("retention_paused", .flag),
    ]

    private static let findingSchema: Schema = .object([
        .required("finding", .text()), .optional("node", .integer()), .required("problem", .text()),
        .required("meaning", .text()), .optional("host", .text()), .required("command", .text()),
        .required("severity", .words(["critical", "warning"])), .optional("runbook", .text()),
    ])

    private let examination: ClusterExamination

    package init(_ status: JSONAnswer, now: Timestamp) {
        examination = ClusterExamination(status, now: now)
    }

    /// The status with the members `findings`, `warnings` and `retention_paused`.
    package var status: [UInt8] {
        var body = Array(examination.answer.bytes.dropLast()) + ",\"findings\":".utf8
        examination.findings.append(to: &body)
        body += ",\"warnings\":".utf8
        var array = JSONArrayWriter(to: &body)
        for warning in examination.warnings {
            array.element(to: &body)
            JSONWriter.append(warning, to: &body)
        }
        array.close(to: &body)
        let isPaused = CompactionObstacles(status: examination.answer).isRetentionPaused
        return body + ",\"retention_paused\":\(isPaused)}".utf8
    }

    package func appendMetric(to output: inout [UInt8]) {
        var text = Exposition()
        text.metric(
            "daybook_findings", "gauge", "Findings of this kind that `daybook doctor` reports.")
        for kind in FindingKind.allCases.map(\.rawValue) {
            text.sample("{finding=\"\(kind)\"}", examination.findings.count { $0.name == kind })
        }
        output += text.text.utf8
    }
}
