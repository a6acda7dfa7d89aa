/// A schedule's script and file, as far as lines have shown them.
struct ScheduleNames: Hashable {
    var script: String?
    /// The file named by a log line with message id 94.
    var openedFile: String?
    /// The file of the schedule's first step error. It counts only without `openedFile`.
    var stepFile: String?

    var file: String? { openedFile ?? stepFile }

    /// Takes the names that it lacks from `other`.
    mutating func complete(from other: ScheduleNames) {
        script = script ?? other.script
        openedFile = openedFile ?? other.openedFile
        stepFile = stepFile ?? other.stepFile
    }
}

/// One schedule, with its last run.
struct Schedule {
    var key: RunKey = .init()
    /// The latest names.
    var names: ScheduleNames = .init()
    /// The earliest names, which also go to the runs before their lines.
    var firstNames: ScheduleNames = .init()
    /// The names of its posted runs; nil before the first. A name that they lack stays missing,
    /// because monitors would take runs with it for another job.
    var postedNames: ScheduleNames?
    var run: Run?
    /// An open run from before `run`, whose lines came too late to be sorted in.
    var earlierRun: Run?
    /// Its own next due time.
    var announcement: Announcement?
    /// The due time that `run` states, which may be that of another schedule of the same script.
    var runDue: Announcement?
    /// The name of the schedule that announced `runDue`.
    var runDueSchedule: String?
    var disabledBy: String?
    /// When `runDue` or `disabledBy` changed after the run had one of them.
    var dueChangedAt: Int?
    /// A 146 line whose run has not started.
    var requestedBy: String?
    var requestedAt: Int = 0
    /// The time of its last line; 0 before the first.
    var lastSeen: Int = 0

    var isRunning: Bool { run?.isOpen == true }
    /// The names under which its runs are recorded.
    var jobNames: ScheduleNames { postedNames ?? names }
}

extension ScheduleNames: StateValue {
    static var blank: ScheduleNames { ScheduleNames() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&script)
        coder.code(&openedFile)
        coder.code(&stepFile)
    }
}

extension Schedule: StateValue {
    static var blank: Schedule { Schedule() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&key)
        coder.code(&names)
        coder.code(&firstNames)
        coder.code(&run)
        // This flag is ignored when read. It keeps the layout of earlier releases' state files.
        var hasRun = run != nil
        coder.code(&hasRun)
        coder.code(&announcement)
        coder.code(&runDue)
        coder.code(&runDueSchedule)
        coder.code(&disabledBy)
        coder.code(&dueChangedAt)
        coder.code(&requestedBy)
        coder.code(&requestedAt)
        coder.code(&lastSeen)
        guard coder.version >= 3 else { return }
        coder.code(&postedNames)
        coder.code(&earlierRun)
    }
}
