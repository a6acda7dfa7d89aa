package import Diagnosis

/// The diagnosis that `daybook doctor` makes of `GET /v1/cluster`, for that response and for metrics.
package enum ClusterFindings {
    package static func appendMetric(_ findings: [Finding], to output: inout [UInt8]) {
        var text = Exposition()
        text.metric(
            "daybook_findings", "gauge", "Problems of this kind that `daybook doctor` reports.")
        for kind in FindingKind.allCases.map(\.rawValue) {
            text.sample("{finding=\"\(kind)\"}", findings.count { $0.name == kind })
        }
        output += text.text.utf8
    }
}
