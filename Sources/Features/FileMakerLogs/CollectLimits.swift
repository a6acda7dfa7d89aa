/// The bounds of the collector, with what happens beyond each.
package enum CollectLimits {
    /// Bytes of a line, or code units in UTF-16. A longer line is counted and skipped.
    package static let lineBytes: Int = 64 * 1_024
    /// Lines without a time that continue one message. Further ones are not understood.
    package static let continuationLines: Int = 50
    /// Schedules that are remembered. Beyond it, the quarter that was idle longest is forgotten, and its runs
    /// stay running.
    package static let schedules: Int = 10_000
    /// Open sessions of Perform Script on Server. Beyond it, the oldest quarter is forgotten, and its runs stay
    /// running.
    package static let sessions: Int = 10_000
    /// Schedules of one script and file that share their due times. Further ones keep their own.
    package static let schedulesOfScript: Int = 64
    /// Different step errors of a run. Further ones are counted in `steps_omitted`.
    package static let steps: Int = 20
    /// Bytes of a step error's file, script and step, and of an error's text. Longer texts are cut.
    package static let stepTextBytes: Int = 300
    /// The newest lines, among which a late line is still sorted in. An older line is applied as it arrives,
    /// and may add no details to its run.
    package static let recentEntries: Int = 2_000
    /// Lines that are not understood and are shown, in each read. Further ones are only counted.
    package static let shownLines: Int = 10

    /// Milliseconds by which lines about one moment may be out of order.
    static let disorderMilliseconds: Int = 2_000
}

/// The message ids of FileMaker Server that the collector reads.
///
/// - 148 starts a scheduled run; 689 names its script, and the first 94 its file and account.
/// - 150 ends it as ok, and 644 as failed unless `--ignore-errors` has the code. 152, 691, 732 and other
///   errors about a schedule or backup fail it, even if it completed in the minute before.
/// - Another 148, or 486, 490 or 760, shows that an open run is lost.
/// - 645 adds a step error. 126 sets the due time, and 675 removes it.
/// - 638, 22 and 30 start, end and lose a run of Perform Script on Server.
enum MessageID {
    static let disconnected: Int = 22
    static let notResponding: Int = 30
    static let fileOpened: Int = 94
    static let scheduledFor: Int = 126
    static let runNow: Int = 146
    static let running: Int = 148
    static let completed: Int = 150
    static let abortedByUser: Int = 152
    static let logContinued: Int = 228
    static let serverStarted: Int = 486
    static let serverStopped: Int = 490
    static let connected: Int = 638
    static let completedWithCode: Int = 644
    static let stepError: Int = 645
    static let disabled: Int = 675
    static let scriptStarted: Int = 689
    static let overLimit: Int = 690
    static let abortedByLimit: Int = 691
    static let processCrashed: Int = 701
    static let abortedByLogin: Int = 732
    static let enabled: Int = 736
    static let engineCrashed: Int = 760
    static let skipped: Int = 1_216

    /// Not FileMaker's: any other line. It matters only if it shows a change of the clock.
    static let other: Int = -1
    /// Not FileMaker's: lines before this one were missed.
    static let gap: Int = -2
    /// Not FileMaker's: a line of the level Error with no id that says more. `code` has its id, `subject`
    /// its text, and `name` the schedule that it begins with, if any.
    static let error: Int = -3
}
