package import Bytes

// Invariant: an incident has no text of an event. It names runs by their sequences and scripts by their
// marks; whoever shows it reads the names from the run, if that is still there.

/// A kind of problem with a script. The number is stored.
package enum ScriptProblem: UInt8, CaseIterable, Comparable, Sendable {
    case failing = 1
    case overdue = 2
    case hung = 3
    case slower = 4

    package var slug: String {
        switch self {
        case .failing: "failing"
        case .overdue: "overdue"
        case .hung: "hung"
        case .slower: "slower"
        }
    }

    package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

/// At most one incident is open for each of these.
package struct IncidentKey: Hashable, Sendable {
    package let monitor: UInt64
    package let problem: ScriptProblem
    /// A `ScriptKey.mark`; 0 for a monitor whose runs are one job.
    package let subject: UInt64

    package init(monitor: UInt64, problem: ScriptProblem, subject: UInt64) {
        self.monitor = monitor
        self.problem = problem
        self.subject = subject
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        monitor = try cursor.integer(bytes)
        problem = try cursor.enumeration(bytes)
        subject = try cursor.integer(bytes)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: monitor)
        bytes.append(problem.rawValue)
        bytes.append(littleEndian: subject)
    }
}

/// Why an incident was opened.
package struct IncidentCause: Equatable, Sendable {
    /// The first of the failed runs, the last run before the miss, the open run, or the newest slow one.
    /// nil if a monitor has never seen a run.
    package var run: Sequence?
    /// The first due time that was missed.
    package var dueAt: Timestamp?
    /// Failures or misses in a row.
    package var count: UInt32 = 0
    /// The script's median duration before the problem; 0 if unknown.
    package var usualMicroseconds: UInt64 = 0
    /// The duration that the run has exceeded; 0 if there is no such limit.
    package var limitMicroseconds: UInt64 = 0
    /// The recent median of a script that became slower; 0 where one run was too long.
    package var recentMicroseconds: UInt64 = 0

    package init(run: Sequence?) { self.run = run }

    /// Whether its incident only says that a job's runs are no longer expected.
    package func endsWatch(_ problem: ScriptProblem) -> Bool { problem == .overdue && dueAt == nil }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        run = try cursor.optionalSequence(bytes)
        dueAt = try cursor.optionalTime(bytes)
        count = try cursor.integer(bytes)
        usualMicroseconds = try cursor.integer(bytes)
        limitMicroseconds = try cursor.integer(bytes)
        recentMicroseconds = try cursor.integer(bytes)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(optional: run)
        bytes.append(optional: dueAt)
        bytes.append(littleEndian: count)
        bytes.append(littleEndian: usualMicroseconds)
        bytes.append(littleEndian: limitMicroseconds)
        bytes.append(littleEndian: recentMicroseconds)
    }
}

/// How an incident ended. The number is stored.
package enum IncidentEnding: UInt8, CaseIterable, Sendable {
    /// A run of its job has ended well, and the job has no other problem.
    case recovered = 1
    case dismissed = 2
    /// It is over without a recovery: by a run, or because its runs or their pattern have gone.
    case withdrawn = 3
    /// Its monitor was deleted, or no longer looks for it.
    case monitorChanged = 4

    package var slug: String {
        switch self {
        case .recovered: "recovered"
        case .dismissed: "dismissed"
        case .withdrawn: "withdrawn"
        case .monitorChanged: "monitor-changed"
        }
    }
}

/// A problem that a monitor has found, from when it was found until it ended. Times are the log's.
package struct Incident: Equatable, Identifiable, Sendable {
    package struct Closure: Equatable, Sendable {
        package let time: Timestamp
        package let ending: IncidentEnding
        /// The run that ended it.
        package var run: Sequence?

        package init(time: Timestamp, ending: IncidentEnding, run: Sequence?) {
            self.time = time
            self.ending = ending
            self.run = run
        }
    }

    /// From 1, never given twice.
    package let id: UInt64
    package let key: IncidentKey
    /// Kept, because an incident outlasts its monitor.
    package let monitorName: String
    package var cause: IncidentCause
    package var openedAt: Timestamp
    /// When the newest message about it was queued; nil if none was.
    package var announcedAt: Timestamp?
    package var closure: Closure?

    package init(
        id: UInt64, key: IncidentKey, monitorName: String, cause: IncidentCause, openedAt: Timestamp
    ) {
        self.id = id
        self.key = key
        self.monitorName = monitorName
        self.cause = cause
        self.openedAt = openedAt
    }

    /// After a restore, sequences from `end` on belong to other events.
    package mutating func forgetRuns(from end: Sequence) {
        if let run = cause.run, run >= end { cause.run = nil }
        if let run = closure?.run, run >= end { closure?.run = nil }
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        id = try cursor.integer(bytes)
        key = try IncidentKey(&cursor, bytes)
        monitorName = try cursor.text(bytes)
        cause = try IncidentCause(&cursor, bytes)
        openedAt = Timestamp(microseconds: try cursor.integer(bytes))
        announcedAt =
            try cursor.flag(bytes) ? Timestamp(microseconds: try cursor.integer(bytes)) : nil
        guard try cursor.flag(bytes) else { return }
        closure = Closure(
            time: Timestamp(microseconds: try cursor.integer(bytes)),
            ending: try cursor.enumeration(bytes), run: try cursor.optionalSequence(bytes))
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: id)
        key.append(to: &bytes)
        bytes.append(counted: monitorName)
        cause.append(to: &bytes)
        bytes.append(littleEndian: openedAt.microseconds)
        bytes.append(announcedAt == nil ? 0 : 1)
        if let announcedAt { bytes.append(littleEndian: announcedAt.microseconds) }
        bytes.append(closure == nil ? 0 : 1)
        guard let closure else { return }
        bytes.append(littleEndian: closure.time.microseconds)
        bytes.append(closure.ending.rawValue)
        bytes.append(optional: closure.run)
    }
}
