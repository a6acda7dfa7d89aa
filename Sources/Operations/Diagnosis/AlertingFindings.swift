import Bytes

/// Finds monitors that cannot work, and targets that take no messages.
enum AlertingFindings {
    static func warnings(_ view: ClusterView) -> [String] {
        (view.alerting?.spanningMonitors ?? []).map { name in
            "The monitor \(name) counts all its scripts as one job, so a good run of one ends "
                + "another's failure. Run `daybook monitor update \(name) --per script`. If that is "
                + "intended, use `--per all` once the upgrade is finished."
        }
    }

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
        for target in alerting.failingTargets where target.name == alerting.heartbeat {
            findings.append(
                Finding(
                    .targetFailing, subject: target.name,
                    problem: "The last heartbeat to \(target.name) failed: \(target.error).",
                    meaning:
                        "Nobody may notice when Daybook is down. Compare the target's URL with "
                        + "that of the check. This ends with the next heartbeat that is delivered.",
                    command: examination.daybook("target update \(target.name)")))
        }
        for target in alerting.failingTargets where target.name != alerting.heartbeat {
            findings.append(
                Finding(
                    .targetFailing, subject: target.name,
                    problem:
                        "The last message to the target \(target.name) failed: \(target.error).",
                    meaning:
                        "Alerts may not arrive there. If its URL or key has changed, run `daybook "
                        + "target update \(target.name)`. A delivered message or test clears this.",
                    command: examination.daybook("target test \(target.name)")))
        }
        for address in alerting.failingAddresses {
            findings.append(
                Finding(
                    .targetFailing, subject: address.name,
                    problem: "The last mail to \(address.name) failed: \(address.error).",
                    meaning:
                        "Alerts may not arrive there. A test shows the mail server's own reason. If the "
                        + "mailbox is closed, remove the address from monitors, alert rules and the setting notify.",
                    command: examination.daybook("mail test \(ShellWord.quoted(address.name))")))
        }
        for target in alerting.refusingTargets {
            findings.append(
                Finding(
                    .messageRefused, subject: target.name,
                    problem:
                        "A message about a job may not have reached \(target.name): \(target.error).",
                    meaning:
                        "Look at the incidents, because you may have missed one. Later messages pass "
                        + "this one. It is retried hourly, and at once after `daybook monitor test NAME`.",
                    command: examination.daybook("incidents --all")))
        }
        return findings
    }
}
