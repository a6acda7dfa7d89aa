import Bytes
import JSON

// Released alert rules look for the word "error" in notes. So only a failed run has it, apart from
// the server's own names.

extension RunEvent {
    static let updatedIn: String = "daybook collect"
    /// The `error` of a run whose `message` is the server's own.
    private static let loggedError: String = "logged"

    /// The event as one object of JSON.
    package func json(_ options: CollectOptions) -> [UInt8] { json(options, id: uniqueID) }

    func json(_ options: CollectOptions, id: String) -> [UInt8] {
        var text: [UInt8] = []
        text.reserveCapacity(512)
        var object = JSONObjectWriter(to: &text)
        object.member("unique_id", id, to: &text)
        object.member("script_name", scriptName, to: &text)
        object.member("host_name", host, to: &text)
        object.member("file_name", fileName(options), to: &text)
        object.member("start_time", startTime, to: &text)
        if let stop = run.stop { object.member("stop_time", EventTime.text(stop), to: &text) }
        object.name("notes" as StaticString, to: &text)
        text.append(UInt8(ascii: "["))
        appendNote(options, to: &text)
        text.append(UInt8(ascii: "]"))
        object.member("updated_in", Self.updatedIn, to: &text)
        if let slug = options.application { object.member("application", slug, to: &text) }
        object.close(to: &text)
        return text
    }

    private func appendNote(_ options: CollectOptions, to text: inout [UInt8]) {
        var note = JSONObjectWriter(to: &text)
        if hasFailed(options) {
            note.member("outcome", "failed", to: &text)
            if run.loggedError != nil {
                note.member("error", Self.loggedError, to: &text)
            } else if let code = run.lastCode {
                note.member("error", Int64(code), to: &text)
            } else if let ending = run.ending {
                note.member("error", ending.rawValue, to: &text)
            }
            note.member("message", run.loggedError ?? failureMessage, to: &text)
        } else if !run.isOpen {
            note.member("outcome", "ok", to: &text)
        }
        if isScheduled { note.member("schedule", key.name, to: &text) }
        if let name = lateScript, name != scriptName { note.member("script", name, to: &text) }
        if let name = lateFile, name != fileName(options) { note.member("file", name, to: &text) }
        if let ending = run.ending { note.member("ending", ending.rawValue, to: &text) }
        if let id = run.messageID { note.member("message_id", Int64(id), to: &text) }
        if run.ending == .lost, let time = run.endedAt {
            note.member("reported_at", EventTime.text(time), to: &text)
        }
        if let code = run.lastCode { note.member("last_code", Int64(code), to: &text) }
        if !run.steps.isEmpty {
            note.name("steps" as StaticString, to: &text)
            appendSteps(to: &text)
        }
        if run.stepsOmitted > 0 { note.member("steps_omitted", Int64(run.stepsOmitted), to: &text) }
        if run.isOverLimit { note.member("over_limit", true, to: &text) }
        if run.skipped > 0 { note.member("skipped", Int64(run.skipped), to: &text) }
        if let name = run.startedBy { note.member("started_by", name, to: &text) }
        if let name = run.account { note.member("account", name, to: &text) }
        if let name = due.disabledBy { note.member("disabled_by", name, to: &text) }
        if let nextDue { note.member("next_due", nextDue, to: &text) }
        if let time = due.changedAt {
            note.member("due_changed_at", EventTime.text(time), to: &text)
        }
        note.close(to: &text)
    }

    private func appendSteps(to text: inout [UInt8]) {
        var array = JSONArrayWriter(to: &text)
        for step in run.steps {
            array.element(to: &text)
            var object = JSONObjectWriter(to: &text)
            object.member("code", Int64(step.code), to: &text)
            object.member("count", Int64(step.count), to: &text)
            object.member("file", step.file, to: &text)
            object.member("script", step.script, to: &text)
            if let line = step.line { object.member("line", Int64(line), to: &text) }
            object.member("step", step.step, to: &text)
            object.close(to: &text)
        }
        array.close(to: &text)
    }

    private var failureMessage: String {
        guard run.lastCode == nil else { return "The script ended with this FileMaker error." }
        return switch run.messageID ?? MessageID.gap {
        case MessageID.abortedByUser: "Aborted by a user."
        case MessageID.abortedByLimit:
            "Aborted: the time limit was exceeded, or the server stopped."
        case MessageID.abortedByLogin: "Aborted: invalid account name or password."
        case MessageID.serverStarted: "No end was logged before the server started again."
        case MessageID.serverStopped: "No end was logged before the server stopped."
        case MessageID.engineCrashed: "No end was logged before the script engine crashed."
        case MessageID.notResponding: "The server closed the session, which no longer responded."
        case MessageID.gap: "The result is unknown: lines of the log were missed during the run."
        default: "No end was logged before the next run started."
        }
    }
}

extension RunEvent {
    /// Reads a recorded event; nil unless the collector wrote it. Its schedule stands in for its
    /// name, so it is only good for `merged(with:_:)`.
    package init?(stored row: [UInt8]) {
        guard let event = StoredObject(row), event.text("updated_in") == Self.updatedIn,
            let note = event.objects("notes").first, let host = event.text("host_name"),
            let script = event.text("script_name"), let start = event.time("start_time")
        else { return nil }
        let schedule: String? = note.text("schedule")
        self.init(
            key: RunKey(host: host, name: schedule ?? script), isScheduled: schedule != nil,
            run: Run(start: start), script: script, otherFile: event.text("file_name"),
            lateScript: note.text("script"), lateFile: note.text("file"))
        run.ending = note.text("ending").flatMap(Run.Ending.init)
        run.stop = event.time("stop_time")
        run.endedAt = run.stop ?? note.time("reported_at")
        run.messageID = note.number("message_id")
        run.lastCode = note.number("last_code")
        if note.text("error") == Self.loggedError { run.loggedError = note.text("message") }
        run.account = note.text("account")
        run.steps = note.objects("steps").prefix(CollectLimits.steps).map {
            StepError(
                code: $0.number("code") ?? 0, count: $0.number("count") ?? 1,
                file: $0.text("file") ?? "", script: $0.text("script") ?? "",
                line: $0.number("line"), step: $0.text("step") ?? "")
        }
        run.stepsOmitted = note.number("steps_omitted") ?? 0
        run.isOverLimit = note.has("over_limit")
        run.skipped = note.number("skipped") ?? 0
        run.startedBy = note.text("started_by")
        due = NextDue(
            time: note.time("next_due"), disabledBy: note.text("disabled_by"),
            changedAt: note.time("due_changed_at"))
    }
}

/// An object in a JSON text.
private struct StoredObject {
    private let json: JSONAnswer
    private var node: Int = 0

    init?(_ bytes: [UInt8]) {
        guard let json = try? JSONAnswer(parsing: bytes) else { return nil }
        self.json = json
    }

    func has(_ name: StaticString) -> Bool { json.member(name, node) != nil }

    func text(_ name: StaticString) -> String? { json.optionalText(name, node) }

    func time(_ name: StaticString) -> Int? { text(name).flatMap(EventTime.time) }

    func number(_ name: StaticString) -> Int? {
        json.member(name, node).flatMap { json.document.integer($0, from: json.bytes.span) }.map {
            Int($0)
        }
    }

    /// The elements of an array.
    func objects(_ name: StaticString) -> [StoredObject] {
        json.elements(name, node).map { element in
            var object = self
            object.node = element
            return object
        }
    }
}
