/// A line that was not understood.
package struct RefusedLine: Equatable, Sendable {
    package let file: String
    package let number: Int
    package let reason: String
    /// Its beginning; empty if it is too long.
    package let excerpt: String
}

/// A time of which a log's lines may have been missed.
package struct LogGap: Equatable, Sendable, CustomStringConvertible {
    let log: LogKind
    let from: Int
    let to: Int

    package var description: String {
        "lines of \(log.stem).log between \(EventTime.text(from)) and \(EventTime.text(to))"
    }
}

/// Statistics about the new lines of one read.
package struct LineReport: Equatable, Sendable {
    /// Without empty lines and headers.
    package var lines: Int = 0
    package var notUnderstood: Int = 0
    /// Those of `notUnderstood` that are beyond `CollectLimits.lineBytes`.
    package var tooLong: Int = 0
    /// The first of `notUnderstood`.
    package var refusedLines: [RefusedLine] = []
    package var gaps: [LogGap] = []
    /// Files that end inside a line, which is left for the next read.
    package var unfinishedFiles: [String] = []
    /// Files that are shorter than at an earlier read, and have nothing new.
    package var shorterFiles: [String] = []

    mutating func add(_ other: LineReport) {
        lines += other.lines
        notUnderstood += other.notUnderstood
        tooLong += other.tooLong
        refusedLines = Array((refusedLines + other.refusedLines).prefix(CollectLimits.shownLines))
        gaps += other.gaps
        unfinishedFiles += other.unfinishedFiles
        shorterFiles += other.shorterFiles
    }
}

/// Counts of new lines that were understood, but gave no run.
package struct UnmatchedLines: Equatable, Sendable {
    package var endsWithoutStart: Int = 0
    package var stepErrorsWithoutRun: Int = 0
    /// Script sessions of no schedule whose names are not those of Perform Script on Server.
    package var sessionsWithoutRun: Int = 0
    /// Open runs that were dropped at `CollectLimits.schedules` or `CollectLimits.sessions`.
    package var forgottenRuns: Int = 0
    /// Lines of the level Error that are about no run, and the first of them.
    package var serverErrors: Int = 0
    package var shownServerErrors: [String] = []
}

/// The results of one read of the logs, apart from runs.
package struct ReadReport: Equatable, Sendable {
    package var lines: LineReport = .init()
    package var unmatched: UnmatchedLines = .init()
    /// Whether this or an earlier read has understood a line about a schedule or a run.
    package var knowsSchedules: Bool = false
    /// Names of schedules that have a due time, but no run to announce it. Sorted.
    package var neverRan: [String] = []

    package init() {}

    /// Adds the counts of a later read.
    package mutating func add(_ later: ReadReport) {
        lines.add(later.lines)
        lines.unfinishedFiles = later.lines.unfinishedFiles
        lines.shorterFiles = later.lines.shorterFiles
        unmatched.endsWithoutStart += later.unmatched.endsWithoutStart
        unmatched.stepErrorsWithoutRun += later.unmatched.stepErrorsWithoutRun
        unmatched.sessionsWithoutRun += later.unmatched.sessionsWithoutRun
        unmatched.forgottenRuns += later.unmatched.forgottenRuns
        unmatched.serverErrors += later.unmatched.serverErrors
        unmatched.shownServerErrors = later.unmatched.shownServerErrors
        (knowsSchedules, neverRan) = (later.knowsSchedules, later.neverRan)
    }
}
