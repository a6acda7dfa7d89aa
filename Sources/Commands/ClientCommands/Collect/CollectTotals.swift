import Bytes
import CommandLine
import FileMakerLogs
import JSON
import Linux

/// Counts of the runs that one or more reads have found and recorded.
struct CollectTotals {
    /// Names in the text about schedules without a run. The others are counted.
    private static let shownNames: Int = 10

    /// Runs that are new or have changed.
    var runs: Int = 0
    var failed: Int = 0
    var recorded: Int = 0
    var duplicates: Int = 0
    var expired: Int = 0
    var refused: Int = 0
    /// Counts from the last read only: all open runs, and those that wait for their names.
    var running: Int = 0
    var held: Int = 0
    var report: ReadReport = .init()
    /// The script of a run for each warning about due times.
    private(set) var dueWarnings: [RunEvent.DueWarning: String] = [:]

    mutating func count(_ event: RunEvent, _ options: CollectOptions) {
        runs += 1
        if event.hasFailed(options) { failed += 1 }
        if let warning = event.dueWarning { dueWarnings[warning] = event.scriptName }
    }

    /// Adds the counts of a later read.
    mutating func add(_ later: CollectTotals) {
        runs += later.runs - held
        failed += later.failed
        recorded += later.recorded
        duplicates += later.duplicates
        expired += later.expired
        refused += later.refused
        (running, held) = (later.running, later.held)
        report.add(later.report)
    }

    /// Fails if the logs gave nothing, so that an unknown format never looks like a quiet server.
    func requireSchedules(in path: String) throws(CommandFailure) {
        guard let reason = reasonForNoSchedules else { return }
        throw CommandFailure(.refused, Printable.text("\(path): \(reason)"))
    }

    var reasonForNoSchedules: String? {
        guard !report.knowsSchedules else { return nil }
        if report.lines.lines == 0 { return "the logs have no complete line" }
        return report.lines.notUnderstood == report.lines.lines
            ? "no line was understood as one of FileMaker Server's logs"
            : "no line about a schedule was found or understood"
    }

    func print(isJSON: Bool) {
        StandardStream.output.write(isJSON ? json : Array(text(isDryRun: false).utf8))
    }

    /// The counts, in one line.
    func line(isDryRun: Bool) -> String {
        var parts: [String] = isDryRun ? [] : ["\(recorded) recorded"]
        if duplicates > 0 { parts.append("\(duplicates) already there") }
        if expired > 0 { parts.append("\(expired) expired") }
        if refused > 0 { parts.append("\(refused) refused") }
        let state: [String] =
            (failed > 0 ? ["\(failed) failed"] : []) + (running > 0 ? ["\(running) running"] : [])
        let unknown: Int = report.lines.notUnderstood
        let errors = report.unmatched.serverErrors
        // A read that was interrupted has not counted its lines.
        let lines: String =
            report.lines.lines > 0 || runs == 0
            ? " in \(Counted.text(report.lines.lines, "line"))" : ""
        return "\(Counted.text(runs, "run"))\(lines)"
            + (unknown > 0 ? " (\(unknown) not understood)" : "")
            + (parts.isEmpty ? "" : ": " + parts.joined(separator: ", "))
            + (state.isEmpty ? "" : "; " + state.joined(separator: ", "))
            + (errors > 0 ? "; \(Counted.text(errors, "other error")) of the server" : "") + "\n"
    }

    func text(isDryRun: Bool) -> String {
        line(isDryRun: isDryRun) + remarks.map { Printable.text($0) + "\n" }.joined()
    }

    var neverRanRemark: String? {
        let names: [String] = report.neverRan
        guard !names.isEmpty else { return nil }
        let rest: Int = names.count - Self.shownNames
        return "scheduled, but without a run in the logs, so a missed first run is not noticed: "
            + names.prefix(Self.shownNames).joined(separator: ", ")
            + (rest > 0 ? " and \(rest) more" : "")
    }

    private var remarks: [String] {
        let unmatched: UnmatchedLines = report.unmatched
        let counts: [(count: Int, noun: String, rest: String)] = [
            (held, "run", "just started, left for the next read to learn script and file"),
            (unmatched.endsWithoutStart, "end", "without a start in the logs"),
            (unmatched.stepErrorsWithoutRun, "step error", "without a run in the logs"),
            (unmatched.sessionsWithoutRun, "script session", "without a run in the logs"),
        ]
        return counts.filter { $0.count > 0 }.map {
            "\(Counted.text($0.count, $0.noun)) \($0.rest)"
        }
            + report.lines.unfinishedFiles.map {
                "the last line of \($0) has no line end yet, and is left for the next read"
            } + (neverRanRemark.map { [$0] } ?? [])
    }

    var json: [UInt8] {
        let (lines, unmatched) = (report.lines, report.unmatched)
        return JSONObject([
            "runs": runs, "recorded": recorded, "duplicates": duplicates, "expired": expired,
            "refused": refused, "failed": failed, "running": running, "held": held,
            "lines": lines.lines, "not_understood": lines.notUnderstood, "too_long": lines.tooLong,
            "gaps": lines.gaps.count, "unfinished_lines": lines.unfinishedFiles.count,
            "ends_without_start": unmatched.endsWithoutStart,
            "step_errors_without_run": unmatched.stepErrorsWithoutRun,
            "sessions_without_run": unmatched.sessionsWithoutRun,
            "forgotten": unmatched.forgottenRuns, "server_errors": unmatched.serverErrors,
            "never_ran": report.neverRan,
        ]).jsonLine
    }
}
