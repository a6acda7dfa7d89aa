/// Reads the text of a message by its id, which is the same in every language.
enum MessageParser {
    enum Result {
        /// The entry has what the message says.
        case understood
        /// It says nothing about runs.
        case unrelated
        case notUnderstood(reason: String)
    }

    private static let scheduleWord: [UInt8] = Array("Schedule \"".utf8)
    private static let scriptEngine: [UInt8] = Array("FileMaker Script".utf8)
    private static let sessionSuffix: [UInt8] = Array(" (FileMaker Script)".utf8)
    private static let started: [UInt8] = Array(" has started FileMaker script ".utf8)
    private static let runNow: [UInt8] = Array(" run now by ".utf8)
    private static let disabled: [UInt8] = Array(" disabled by ".utf8)
    private static let enabled: [UInt8] = Array(" enabled by ".utf8)
    private static let scriptingError: [UInt8] = Array(" scripting error (".utf8)
    private static let connecting: [UInt8] = Array(" opening a connection from ".utf8)
    private static let using: [UInt8] = Array(" using ".utf8)
    private static let opening: [UInt8] = Array(" opening database ".utf8)
    private static let asAccount: [UInt8] = Array(" as ".utf8)
    private static let colon: [UInt8] = Array(" : ".utf8)

    static func parse(_ text: TextScanner, into entry: inout LogEntry) -> Result {
        switch entry.id {
        case MessageID.serverStarted, MessageID.serverStopped, MessageID.engineCrashed:
            return .understood
        case MessageID.connected, MessageID.fileOpened, MessageID.disconnected,
            MessageID.notResponding:
            guard text.firstIndex(of: scriptEngine) != nil else { return .unrelated }
            return parseSession(text, into: &entry) ?? unexpectedForm(of: entry)
        case MessageID.running, MessageID.completed, MessageID.abortedByUser, MessageID.overLimit,
            MessageID.abortedByLimit, MessageID.abortedByLogin, MessageID.skipped,
            MessageID.completedWithCode, MessageID.scheduledFor:
            return parseOneName(text, into: &entry) ?? unexpectedForm(of: entry)
        case MessageID.scriptStarted: return parseTwoNames(text, around: started, into: &entry)
        case MessageID.runNow: return parseTwoNames(text, around: runNow, into: &entry)
        case MessageID.disabled: return parseTwoNames(text, around: disabled, into: &entry)
        case MessageID.enabled: return parseTwoNames(text, around: enabled, into: &entry)
        case MessageID.stepError:
            return parseStepError(text, into: &entry) ?? unexpectedForm(of: entry)
        default:
            guard text.has(scheduleWord, at: text.start) else { return .unrelated }
            return .notUnderstood(reason: "unknown schedule message \(entry.id)")
        }
    }

    /// Reads a line of the level Error, of which `parse` has made `result`.
    static func parseError(_ text: TextScanner, after result: Result, into entry: inout LogEntry)
        -> Result
    {
        if case .understood = result, entry.id != MessageID.overLimit,
            entry.id != MessageID.completed
        {
            return result
        }
        let message = text.text(cutTo: CollectLimits.stepTextBytes)
        entry.name = ""
        if text.has(scheduleWord, at: text.start) {
            let rest = text.part((text.start + scheduleWord.count)..<text.end)
            let end = rest.firstIndex(of: Array("\" ".utf8)) ?? rest.firstIndex(of: [0x22])
            entry.name = name(end.map { rest.part(rest.start..<$0) }) ?? ""
        }
        (entry.code, entry.id, entry.subject) = (entry.id, MessageID.error, message)
        return .understood
    }

    private static func unexpectedForm(of entry: LogEntry) -> Result {
        let message: String = entry.log == .script ? "a step error" : "message \(entry.id)"
        return .notUnderstood(reason: "not the form of \(message), or a name is too long")
    }

    private static func name(_ text: TextScanner?) -> String? {
        text?.isEmpty == false ? text?.text() : nil
    }

    private static func parseOneName(_ text: TextScanner, into entry: inout LogEntry) -> Result? {
        guard var quoted = QuotedText(text), let name = name(quoted.lastName()) else { return nil }
        entry.name = name
        if entry.id == MessageID.completedWithCode {
            var rest: TextScanner = quoted.rest
            guard let code = code(taking: &rest) else { return nil }
            entry.code = code
        } else if entry.id == MessageID.scheduledFor {
            entry.due = WrittenDue(quoted.rest)
            if entry.due == nil { return .notUnderstood(reason: "unknown form of a due time") }
        }
        return .understood
    }

    private static func parseTwoNames(
        _ text: TextScanner, around words: [UInt8], into entry: inout LogEntry
    ) -> Result {
        guard var quoted = QuotedText(text),
            let schedule = name(quoted.name(before: words, followedBy: 1)),
            let subject = quoted.lastName()?.text(),
            !subject.isEmpty || entry.id != MessageID.scriptStarted
        else { return unexpectedForm(of: entry) }
        (entry.name, entry.subject) = (schedule, subject)
        return .understood
    }

    /// Lines of other clients are unrelated, even if they mention the script engine.
    private static func parseSession(_ text: TextScanner, into entry: inout LogEntry) -> Result? {
        guard var quoted = QuotedText(text) else { return nil }
        let words: [UInt8] = entry.id == MessageID.connected ? connecting : opening
        let isLast: Bool = entry.id == MessageID.disconnected || entry.id == MessageID.notResponding
        guard var client = isLast ? quoted.lastName() : quoted.name(before: words, followedBy: 2)
        else { return nil }
        let hasSuffix: Bool = client.take(suffix: sessionSuffix)
        if entry.id == MessageID.connected {
            guard let origin = quoted.name(before: using, followedBy: 1) else { return nil }
            guard origin.has(scriptEngine, at: origin.start) else { return .unrelated }
        } else if !hasSuffix {
            return .unrelated
        }
        if entry.id == MessageID.fileOpened {
            guard let file = name(quoted.name(before: asAccount, followedBy: 1)),
                let account = quoted.lastName()?.text()
            else { return nil }
            (entry.subject, entry.account) = (file, account)
        }
        guard let session = name(client) else { return nil }
        entry.name = session
        return .understood
    }

    /// `Schedule "NAME" scripting error (301 [3x]) at "FILE : SCRIPT : LINE : STEP".`
    private static func parseStepError(_ text: TextScanner, into entry: inout LogEntry) -> Result? {
        guard var quoted = QuotedText(text),
            let name = name(quoted.name(before: scriptingError, followedBy: 1))
        else { return nil }
        var rest: TextScanner = quoted.rest
        guard let code = code(taking: &rest), let location = quoted.lastNameOrRest(),
            rest.start <= location.start, var step = step(at: location)
        else { return nil }
        step.code = code
        if rest.take(" "), rest.take("[") { step.count = max(rest.number(digits: 1...9) ?? 1, 1) }
        (entry.name, entry.step) = (name, step)
        return .understood
    }

    /// Takes everything up to the end of the first number.
    private static func code(taking text: inout TextScanner) -> Int? {
        var isNegative: Bool = false
        while !text.isEmpty, !text.startsWithDigit {
            isNegative = text.first == UInt8(ascii: "-")
            text.start += 1
        }
        guard let code = text.number(digits: 1...9), !text.startsWithDigit else { return nil }
        return isNegative ? -code : code
    }

    /// Cuts the file from the left, and line and step from the right: the script may have colons.
    private static func step(at location: TextScanner) -> StepError? {
        guard let fileEnd = location.firstIndex(of: colon) else { return nil }
        func text(_ range: Range<Int>) -> String {
            var part: TextScanner = location.part(range)
            part.trim()
            return part.text(cutTo: CollectLimits.stepTextBytes)
        }
        var step = StepError(file: text(location.start..<fileEnd))
        let rest: TextScanner = location.part((fileEnd + colon.count)..<location.end)
        var before: TextScanner = rest
        var scriptEnd: Int = rest.lastIndex(of: colon) ?? rest.end
        var stepStart: Int = min(scriptEnd + colon.count, rest.end)
        while step.line == nil, let index = before.lastIndex(of: colon) {
            before.end = index
            var after: TextScanner = rest.part((index + colon.count)..<rest.end)
            guard let line = after.number(digits: 1...9), after.take(prefix: colon) else {
                continue
            }
            (step.line, scriptEnd, stepStart) = (line, index, after.start)
        }
        step.script = text(rest.start..<scriptEnd)
        step.step = text(stepStart..<rest.end)
        return step
    }
}
