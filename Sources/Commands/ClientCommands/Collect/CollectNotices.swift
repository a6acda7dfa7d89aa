import Bytes
import CommandLine
import FileMakerLogs
import Linux

/// The collector's warnings on standard error, limited so that `--follow` never floods a journal.
struct CollectNotices {
    /// Lines that are not understood are shown so often in an hour, and so are refused runs and the
    /// server's errors together.
    private static let hourlyLimit: Int = CollectLimits.shownLines
    private static let hourNanoseconds: UInt64 = 3_600_000_000_000
    /// Different warnings that are shown in a day, each once.
    private static let dailyLimit: Int = 100

    private var warnings: Set<String> = []
    private var shownLines: [RefusedLine] = []
    private var shownRefusals: Int = 0
    private var hour: UInt64 = 0
    private let start: UInt64 = Clock.monotonicNanoseconds()

    mutating func warn(_ text: String) {
        renewLimits()
        guard warnings.count < Self.dailyLimit, warnings.insert(text).inserted else { return }
        Warnings.print("warning: \(text)")
    }

    mutating func showRefusal(_ text: String) {
        renewLimits()
        guard shownRefusals < Self.hourlyLimit else { return }
        shownRefusals += 1
        Warnings.print(text)
    }

    /// Shows what a read has not understood, or may have got wrong.
    mutating func show(_ totals: CollectTotals) {
        renewLimits()
        let lines: LineReport = totals.report.lines
        for line in lines.refusedLines
        where shownLines.count < Self.hourlyLimit && !shownLines.contains(line) {
            shownLines.append(line)
            Warnings.print(
                "\(line.file):\(line.number): \(line.reason)"
                    + (line.excerpt.isEmpty ? "" : ": \(line.excerpt)"))
        }
        for error in totals.report.unmatched.shownServerErrors {
            showRefusal("the server logged an error: \(error)")
        }
        for gap in lines.gaps {
            warn(
                "\(gap) may have been missed: the log was rotated or emptied before they were read, "
                    + "or is copied only in part")
        }
        for name in lines.shorterFiles {
            warn("\(name) is shorter than when it was last read, and has no new lines")
        }
        if totals.report.unmatched.forgottenRuns > 0 {
            warn(
                "more than \(CollectLimits.schedules) runs are open at once: the oldest stay "
                    + "recorded as running")
        }
        showDueWarnings(totals.dueWarnings)
    }

    private mutating func showDueWarnings(_ found: [RunEvent.DueWarning: String]) {
        if let script = found[.ambiguousDate] {
            warn(
                "the date on which \(script) is due fits two orders of day and month, so its run "
                    + "has no next_due: give --date-order")
        }
        if found[.unknownZone] != nil {
            warn(
                "due times are read by the log's UTC offsets, which can be an hour off before a "
                    + "clock change: --time-zone is better")
        }
        if found[.otherZone] != nil {
            warn(
                "--time-zone disagrees with the log's UTC offsets, so due times are read without it"
            )
        }
    }

    private mutating func renewLimits() {
        let now: UInt64 = (Clock.monotonicNanoseconds() - start) / Self.hourNanoseconds
        guard now != hour else { return }
        if now / 24 != hour / 24 { warnings = [] }
        (hour, shownLines, shownRefusals) = (now, [], 0)
    }
}
