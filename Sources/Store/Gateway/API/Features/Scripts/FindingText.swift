import Bytes
import Monitoring
import Records
import Times

/// Says what is wrong with a script. Clock times are left to clients, which know the reader's zone.
enum FindingText {
    /// `failureMessage`: of the latest failed run.
    static func sentence(_ finding: Finding, failureMessage: String?, now: Timestamp) -> String {
        let cause: IncidentCause = finding.cause
        let host: String =
            finding.hostName.isEmpty ? "" : " on \(ScriptJSON.text(finding.hostName))"
        let usual: String = DurationText.text(microseconds: cause.usualMicroseconds)
        switch finding.problem {
        case _ where finding.isOfMonitor:
            let what: String =
                switch finding.problem {
                case .failing: "failed" + (failureMessage.map { ": \($0)" } ?? ".")
                case .overdue: "did not start on time."
                case .hung: "did not finish in time."
                case .slower: "took too long."
                }
            let monitor: String = finding.incidents.first?.monitorName ?? ""
            return
                "The monitor \"\(monitor)\" has reported that a run\(finding.isShared ? "" : host) \(what)"
        case .overdue where finding.expectation == .loose:
            return
                "No run\(finding.isShared ? "" : host) has been recorded for much longer than usual. It has been overdue for "
                + "\(age(of: finding.since, now: now))."
        case .failing:
            let latest: String = host.isEmpty ? "" : ", the latest\(host)"
            let failed: String =
                switch (cause.count > 1, finding.hasLaterSuccess) {
                case (true, false): "\(cause.count) runs in a row failed\(latest)"
                case (true, true): "\(cause.count) runs failed\(latest)"
                case (false, false): "The last finished run\(host) failed"
                case (false, true):
                    "A run\(host) that started before the last good one failed"
                }
            guard let failureMessage, !failureMessage.isEmpty else { return "\(failed)." }
            return "\(failed): \(failureMessage)"
        case .overdue:
            let late: String = age(of: cause.dueAt ?? finding.since, now: now)
            let host: String = finding.isShared ? "" : host
            return cause.count > 1
                ? "\(cause.count) expected runs\(host) are missing. The earliest should have started \(late) ago."
                : "An expected run\(host) is missing. It should have started \(late) ago."
        case .hung:
            let open: String =
                "A run\(host) started \(age(of: finding.since, now: now)) ago and has not reported its end."
            return cause.usualMicroseconds > 0 ? "\(open) Runs usually take \(usual)." : open
        case .slower:
            let recent: String = DurationText.text(microseconds: cause.recentMicroseconds)
            return "Runs used to take about \(usual), and now take about \(recent)."
        }
    }

    /// Rounded down to the largest unit that fits twice, such as "90 minutes" or "2 days".
    private static func age(of time: Timestamp, now: Timestamp) -> String {
        let seconds = Int(
            clamping: max(0, Int128(now.microseconds) - Int128(time.microseconds)) / 1_000_000)
        let units: [(name: String, seconds: Int)] = [
            ("day", 86_400), ("hour", 3_600), ("minute", 60),
        ]
        let unit = units.first { seconds >= 2 * $0.seconds } ?? (name: "second", seconds: 1)
        return Counted.text(seconds / unit.seconds, unit.name)
    }
}
