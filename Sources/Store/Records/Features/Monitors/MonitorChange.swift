package import Bytes

/// Somebody knows of a job's problem, and wants to hear no more of it.
package struct Dismissal: Equatable, Sendable {
    /// Days for which a slowdown stays dismissed. By then the longer duration is the usual one.
    package static let slowdownDays: Int = 28

    /// `ScriptKey.mark` of a job, or of a script for all its hosts; or a `retirementMark`.
    package let script: UInt64
    package let problem: ScriptProblem
    /// The newest run on which the problem rested. Problems of later runs are shown again.
    package var through: Sequence
    /// The log's time; absent in a command.
    package var dismissedAt: Timestamp = .absent
    /// The script's, or empty if it has none. From `LogRules.v5` on, and stored apart from the rest.
    package var application: String?
    /// Whether a learned schedule stays watched after its misses are dismissed. From `LogRules.v6` on.
    package var isPastOnly: Bool = false

    package init(script: UInt64, problem: ScriptProblem, through: Sequence) {
        self.script = script
        self.problem = problem
        self.through = through
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        script = try cursor.integer(bytes)
        problem = try cursor.enumeration(bytes)
        through = try cursor.optionalSequence(bytes) ?? .greatest
        dismissedAt = Timestamp(microseconds: try cursor.integer(bytes))
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: script)
        bytes.append(problem.rawValue)
        bytes.append(littleEndian: through.value)
        bytes.append(littleEndian: dismissedAt.microseconds)
    }

    /// A job is retired by dismissing `overdue` under this mark.
    package static func retirementMark(of job: UInt64) -> UInt64 { ~job }

    /// Whether it covers the problem that rests on the run with this sequence.
    package func covers(run: Sequence, now: Timestamp) -> Bool {
        guard problem == .slower else { return run <= through }
        return now < dismissedAt.advanced(byMicroseconds: Self.slowdownDays * 86_400_000_000)
    }
}

/// A command about monitors. From `LogRules.v4` on.
package enum MonitorChange: Equatable, Sendable {
    case create(MonitorDefinition)
    /// Replaces the definition of that name.
    case update(MonitorDefinition)
    case delete(name: String)
    /// nil ends the muting.
    case mute(name: String, until: Timestamp?)
    /// Sends a message to each of its targets.
    case test(name: String)
    case dismiss(Dismissal)
    case undismiss(script: UInt64, ScriptProblem)
    /// From `LogRules.v5` on, like the next two.
    case addQuietTime(name: String, QuietTime)
    case removeQuietTime(name: String, id: UInt64)
    /// Ends the muting, and those of these quiet times that are still there.
    case unmute(name: String, quietTimes: [UInt64])

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 1: self = .create(try MonitorDefinition(&cursor, bytes))
        case 2: self = .update(try MonitorDefinition(&cursor, bytes))
        case 3: self = .delete(name: try cursor.text(bytes))
        case 4: self = .mute(name: try cursor.text(bytes), until: try cursor.optionalTime(bytes))
        case 5: self = .test(name: try cursor.text(bytes))
        case 6: self = .dismiss(try Dismissal(&cursor, bytes))
        case 7: self = .undismiss(script: try cursor.integer(bytes), try cursor.enumeration(bytes))
        case let kind where kind == 70 || kind == 160:
            var dismissal = try Dismissal(&cursor, bytes)
            dismissal.application = try cursor.text(bytes)
            dismissal.isPastOnly = kind == 160
            self = .dismiss(dismissal)
        case 105: self = .addQuietTime(name: try cursor.text(bytes), try QuietTime(&cursor, bytes))
        case 106:
            self = .removeQuietTime(name: try cursor.text(bytes), id: try cursor.integer(bytes))
        case 107:
            self = .unmute(
                name: try cursor.text(bytes),
                quietTimes: try RecordErasure.numbers(&cursor, bytes, limit: .max))
        default: throw ByteDefect(offset: cursor.offset - 1)
        }
    }

    func append(to bytes: inout [UInt8]) {
        switch self {
        case .create(let definition):
            bytes.append(1)
            definition.append(to: &bytes)
        case .update(let definition):
            bytes.append(2)
            definition.append(to: &bytes)
        case .delete(let name):
            bytes.append(3)
            bytes.append(counted: name)
        case .mute(let name, let until):
            bytes.append(4)
            bytes.append(counted: name)
            bytes.append(optional: until)
        case .test(let name):
            bytes.append(5)
            bytes.append(counted: name)
        case .dismiss(let dismissal):
            bytes.append(dismissal.application == nil ? 6 : dismissal.isPastOnly ? 160 : 70)
            dismissal.append(to: &bytes)
            if let application = dismissal.application { bytes.append(counted: application) }
        case .undismiss(let script, let problem):
            bytes.append(7)
            bytes.append(littleEndian: script)
            bytes.append(problem.rawValue)
        case .addQuietTime(let name, let time):
            bytes.append(105)
            bytes.append(counted: name)
            time.append(to: &bytes)
        case .removeQuietTime(let name, let id):
            bytes.append(106)
            bytes.append(counted: name)
            bytes.append(littleEndian: id)
        case .unmute(let name, let ids):
            bytes.append(107)
            bytes.append(counted: name)
            RecordErasure.append(ids, to: &bytes)
        }
    }

    /// The permission that its author needs.
    package var permission: (resource: String, action: String) {
        switch self {
        case .create: ("monitors", "create")
        case .update, .test: ("monitors", "update")
        case .mute, .addQuietTime, .removeQuietTime, .unmute: ("monitors", "mute")
        case .delete: ("monitors", "delete")
        case .dismiss, .undismiss: ("scripts", "dismiss")
        }
    }

    /// The definition that it stores.
    package var definition: MonitorDefinition? {
        switch self {
        case .create(let definition), .update(let definition): definition
        case .delete, .mute, .test, .dismiss, .undismiss, .addQuietTime, .removeQuietTime, .unmute:
            nil
        }
    }

    /// The same without its queries and names of hosts and scripts, which may quote events.
    var withoutQuotedText: MonitorChange {
        if case .addQuietTime(let name, var time) = self {
            (time.hostName, time.scriptName) = ("", "")
            return .addQuietTime(name: name, time)
        }
        guard var stripped = definition else { return self }
        (stripped.rule.query, stripped.rule.failedQuery) = ("", "")
        if case .create = self { return .create(stripped) }
        return .update(stripped)
    }
}
