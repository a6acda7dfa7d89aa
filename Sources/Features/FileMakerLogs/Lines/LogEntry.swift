/// One parsed log line about a run. Times in this module are milliseconds since 1970 in UTC.
struct LogEntry {
    var log: LogKind = .event
    var time: Int = 0
    /// Seconds by which the server's clock was ahead of UTC.
    var offset: Int = 0
    /// Whether the log's times jump back before this line.
    var followsJump: Bool = false
    var id: Int = MessageID.other
    /// Empty in scriptEvent.log.
    var host: String = ""
    /// The name of the schedule or session.
    var name: String = ""
    /// The script of 689, the file of 94, or the administrator of 146 and 675.
    var subject: String = ""
    var account: String = ""
    var code: Int = 0
    var step: StepError?
    var due: WrittenDue?
    /// False once an earlier read has counted it. It is not stored.
    var isNew: Bool = false

    /// The order among lines of the same millisecond: a run opens before its other lines, and
    /// closes after them.
    var rank: Int {
        switch id {
        case MessageID.running: 0
        case MessageID.connected, MessageID.fileOpened: 1
        case MessageID.stepError, MessageID.scriptStarted: 2
        default: 3
        }
    }
}

/// A script step that reported an error, and how often.
struct StepError: Equatable, Sendable {
    var code: Int = 0
    var count: Int = 1
    var file: String = ""
    var script: String = ""
    /// Older servers log none.
    var line: Int?
    var step: String = ""

    func isSameError(as other: StepError) -> Bool {
        code == other.code && line == other.line && step == other.step && script == other.script
            && file == other.file
    }
}

extension LogEntry: StateValue {
    static var blank: LogEntry { LogEntry() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(case: &log)
        coder.code(&time)
        coder.code(offset: &offset)
        coder.code(&followsJump)
        coder.code(&id)
        coder.code(&host)
        coder.code(&name)
        coder.code(&subject)
        coder.code(&account)
        coder.code(&code)
        coder.code(&step)
        coder.code(&due)
    }
}

extension StepError: StateValue {
    static var blank: StepError { StepError() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&code)
        coder.code(count: &count)
        coder.code(&file)
        coder.code(&script)
        coder.code(&line)
        coder.code(&step)
    }
}
