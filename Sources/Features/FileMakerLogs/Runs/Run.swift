/// The logged facts about one run, apart from its names and the next due time.
struct Run: Equatable, Sendable {
    enum Ending: String, CaseIterable, Sendable {
        case completed
        /// A session of Perform Script on Server closed.
        case ended
        case aborted
        /// The run cannot be going on, but its end was not logged.
        case lost

        /// The end that a schedule's line logs; nil for other lines.
        init?(of entry: LogEntry) {
            switch entry.id {
            case MessageID.completed, MessageID.completedWithCode: self = .completed
            case MessageID.abortedByUser, MessageID.abortedByLimit, MessageID.abortedByLogin,
                MessageID.error:
                self = .aborted
            default: return nil
            }
        }
    }

    var start: Int = 0
    /// nil while it runs.
    var ending: Ending?
    /// nil unless it has a logged end that is not before its start.
    var stop: Int?
    /// The line that aborted the run, or showed that it is lost.
    var messageID: Int?
    var lastCode: Int?
    /// Set by the run's first 94 line.
    var account: String?
    /// The time of that line.
    var openedAt: Int?
    var steps: [StepError] = []
    var stepsOmitted: Int = 0
    var isOverLimit: Bool = false
    var skipped: Int = 0
    var startedBy: String?
    /// Whether a line of the run names its script.
    var hasScript: Bool = false
    /// The time of the line that set `ending`.
    var endedAt: Int?
    /// The text of a line of the level Error that is about the run.
    var loggedError: String?

    var isOpen: Bool { ending == nil }

    /// Whether a line of another log with this time can be about the run.
    func covers(_ time: Int) -> Bool {
        let slack: Int = CollectLimits.disorderMilliseconds
        return time >= start - slack && (endedAt.map { time <= $0 + slack } ?? true)
    }

    mutating func end(_ ending: Ending, by entry: LogEntry) {
        self.ending = ending
        endedAt = entry.time
        let isAfterStart: Bool = entry.time >= start - CollectLimits.disorderMilliseconds
        stop = ending != .lost && isAfterStart ? max(entry.time, start) : nil
        let hasReason: Bool = ending == .aborted || ending == .lost && entry.id != MessageID.gap
        messageID = hasReason ? (entry.id == MessageID.error ? entry.code : entry.id) : nil
        if entry.id == MessageID.error { loggedError = entry.subject }
        lastCode = entry.id == MessageID.completedWithCode ? entry.code : nil
    }

    mutating func add(_ step: StepError) {
        if let index = steps.firstIndex(where: step.isSameError) {
            steps[index].count = min(steps[index].count + step.count, StateCoder.largestNumber)
        } else if steps.count < CollectLimits.steps {
            steps.append(step)
        } else {
            stepsOmitted = min(stepsOmitted + step.count, StateCoder.largestNumber)
        }
    }
}

/// A schedule or session of one server.
struct RunKey: Hashable, Comparable, Sendable {
    var host: String = ""
    var name: String = ""

    static func < (left: RunKey, right: RunKey) -> Bool {
        (left.host, left.name) < (right.host, right.name)
    }
}

extension Run: StateValue {
    static var blank: Run { Run() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&start)
        coder.code(case: &ending)
        coder.code(&stop)
        coder.code(&messageID)
        coder.code(&lastCode)
        coder.code(&account)
        coder.code(&openedAt)
        coder.code(&steps)
        coder.code(count: &stepsOmitted)
        coder.code(&isOverLimit)
        coder.code(count: &skipped)
        coder.code(&startedBy)
        coder.code(&hasScript)
        coder.code(&endedAt)
        if coder.version >= 2 { coder.code(&loggedError) }
    }
}

extension RunKey: StateValue {
    static var blank: RunKey { RunKey() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&host)
        coder.code(&name)
    }
}
