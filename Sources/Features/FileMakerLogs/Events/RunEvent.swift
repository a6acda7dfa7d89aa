import Bytes
import Crypto
import Records

/// One run, as it is to be recorded.
package struct RunEvent: Equatable, Sendable {
    /// Why a due time may be wrong or is left out.
    package enum DueWarning: Sendable {
        /// The date fits two orders of day and month.
        case ambiguousDate
        /// It was read by the offsets of the log's lines.
        case unknownZone
        /// The stated zone has another offset than the log.
        case otherZone
    }

    let key: RunKey
    /// False for Perform Script on Server.
    let isScheduled: Bool
    var run: Run
    var script: String?
    /// The file of a 94 line of this run, or of another run of its schedule.
    var openedFile: String?
    /// A file that is known in any other way.
    var otherFile: String?
    /// Names that the logs showed only after the schedule's first run was posted. They go into the note.
    var lateScript: String?
    var lateFile: String?
    var due: NextDue = .init()
    package internal(set) var dueWarning: DueWarning?
    /// Whether no later read will emit it again.
    package internal(set) var isFinal: Bool = false
    /// Whether lines that name its script or file may be just about to be written.
    package internal(set) var isProvisional: Bool = false

    /// The same for every read: it depends only on host, schedule and start.
    package var uniqueID: String {
        var identity: [UInt8] = []
        identity.append(counted: key.host)
        identity.append(counted: key.name)
        identity.append(littleEndian: Int64(run.start))
        return "fms-" + Hex.encode(Array(SHA256().hash(identity).prefix(16)))
    }

    package var host: String { key.host }
    package var scriptName: String { script ?? key.name }
    package var isRunning: Bool { run.isOpen }
    package var startTime: String { EventTime.text(run.start) }
    package var nextDue: String? { due.time.map(EventTime.text) }

    package func fileName(_ options: CollectOptions) -> String {
        openedFile ?? otherFile ?? options.defaultFile
    }

    package func hasFailed(_ options: CollectOptions) -> Bool {
        if run.loggedError != nil { return true }
        if let code = run.lastCode { return code != 0 && !options.ignoredCodes.contains(code) }
        return run.ending == .aborted || run.ending == .lost
    }

    package func hasEnded(beforeMicroseconds time: Int64) -> Bool {
        run.endedAt.map { Timestamp(milliseconds: $0).microseconds < time } ?? false
    }
}

/// The next due time that a run announces.
struct NextDue: Equatable, Sendable {
    var time: Int?
    var disabledBy: String?
    /// When either changed after the run had one. It tells which of two revisions is the newer.
    var changedAt: Int?
    /// Whether `time` is that of another schedule of the same script.
    var isOfOtherSchedule: Bool = false
    /// The value of `time` for a reader that does not know of a clock change before it.
    var timeByOwnOffset: Int?
}

/// Times in events: RFC 3339 in UTC, with milliseconds.
enum EventTime {
    static func text(_ time: Int) -> String {
        var text: [UInt8] = []
        RFC3339.append(Timestamp(milliseconds: time), to: &text)
        text.removeLast(4)
        text.append(UInt8(ascii: "Z"))
        return String(decoding: text, as: UTF8.self)
    }

    static func time(_ text: String) -> Int? { ExactTime.timestamp(Array(text.utf8))?.milliseconds }
}
