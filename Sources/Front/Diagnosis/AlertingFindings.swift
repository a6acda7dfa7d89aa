/// Finds monitors that cannot work, and targets that take no messages.
enum AlertingFindings {
    static func findings(_ examination: ClusterExamination) -> [Finding] {
        guard let alerting = examination.view.alerting else { return [] }
        var findings: [Finding] = []
        if let problem = alerting.monitorProblem {
            findings.append(
                Finding(
                    .monitorUnevaluated, problem: problem,
                    meaning: "Jobs can fail without an alert, so Daybook sends no heartbeat. "
                        + "Remove the cause that its log names, or change or delete the monitor.",
                    host: examination.gatewayHost("each"),
                    step: examination.installation.journal(.gateway, "-g monitor")))
        }
        for target in alerting.failingTargets {
            findings.append(
                Finding(
                    .targetFailing, subject: target.name,
                    problem:
                        "The last message to the target \(target.name) failed: \(target.error).",
                    meaning: "Alerts may not arrive there. If its URL has changed, run `daybook "
                        + "target update \(target.name)`. A delivered message or test clears this.",
                    command: examination.daybook("target test \(target.name)")))
        }
        return findings
    }
}
