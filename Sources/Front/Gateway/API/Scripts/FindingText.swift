import Monitoring
import Records

/// Says what is wrong with a script. Clock times are left to clients, which know the reader's zone.
enum FindingText {
    /// `failureMessage`: of the finding's newest run.
    static func sentence(_ finding: Finding, failureMessage: String?, now: Timestamp) -> String {
        let cause: IncidentCause = finding.cause
        let host: String =
            finding.hostName.isEmpty ? "" : " on \(ScriptJSON.text(finding.hostName))"
        let usual: String = DurationText.text(microseconds: cause.usualMicroseconds)
        switch finding.problem {
        case .failing:
            let runs: String = cause.count > 1 ? "\(cause.count) finished runs" : "finished run"
            guard let failureMessage, !failureMessage.isEmpty else {
                return "The last \(runs) failed."
            }
            return cause.count > 1
                ? "The last \(runs) failed, the latest with: \(failureMessage)"
                : "The last \(runs) failed: \(failureMessage)"
        case .overdue:
            let late: String = age(of: cause.dueAt ?? finding.since, now: now)
            return "A run was due\(host) \(late) ago, and none has been recorded since."
        case .hung:
            let open: String = "A run\(host) has been open for \(age(of: finding.since, now: now))."
            return cause.usualMicroseconds > 0 ? "\(open) Runs usually take \(usual)." : open
        case .slower:
            let recent: String = DurationText.text(microseconds: cause.recentMicroseconds)
            return "The median duration has risen from \(usual) to \(recent)."
        }
    }

    private static func age(of time: Timestamp, now: Timestamp) -> String {
        let microseconds: UInt64 = UInt64(
            clamping: Int128(now.microseconds) - Int128(time.microseconds))
        return DurationText.text(microseconds: microseconds)
    }
}
