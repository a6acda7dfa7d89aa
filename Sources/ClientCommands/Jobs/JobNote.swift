import Bytes
import JSON
import Linux
import Records

/// Whether an earlier run of a job was still running when this one began.
enum EarlierRun: Sendable {
    case notRunning
    case running(startTime: String)
    /// The spool could not be read, or not in time.
    case unknown
}

/// The one note of a run's last event. A success avoids the word "error", which alert rules look for.
enum JobNote {
    static let discardedMessage: String = "some of the job's output could not be passed on"

    /// `isDiscarded`: output was not passed on. Without copying, the job's own write would have failed.
    static func ended(
        _ ending: JobEnding, output: StreamTail, error: StreamTail, isDiscarded: Bool = false,
        goodCodes: [Int32] = [], earlierRun: EarlierRun = .notRunning
    ) -> [UInt8] {
        let isGood: Bool =
            if case .exited(let code) = ending { goodCodes.contains(code) } else { false }
        let message: String? =
            (isGood ? nil : message(of: ending)) ?? (isDiscarded ? discardedMessage : nil)
        var note: [UInt8] = []
        var object = JSONObjectWriter(to: &note)
        object.member("outcome", message == nil ? "ok" : "failed", to: &note)
        object.member("exit_code", Int64(ending.exitCode), to: &note)
        if let signal = ending.signalName { object.member("signal", signal, to: &note) }
        if let message { object.member("message", message, to: &note) }
        switch earlierRun {
        case .notRunning: break
        case .running(let startTime): object.member("earlier_run_start", startTime, to: &note)
        case .unknown: object.member("earlier_run_unknown", true, to: &note)
        }
        let kept: (text: String, isTruncated: Bool) = text(
            output: redact(output), error: redact(error))
        if !kept.text.isEmpty { object.member("output", kept.text, to: &note) }
        if kept.isTruncated { object.member("output_truncated", true, to: &note) }
        if isDiscarded { object.member("output_discarded", true, to: &note) }
        object.close(to: &note)
        return note
    }

    static func lost(reportedAt time: String) -> [UInt8] {
        var note: [UInt8] = []
        var object = JSONObjectWriter(to: &note)
        object.member("outcome", "failed", to: &note)
        object.member("ending", "lost", to: &note)
        object.member(
            "message",
            "the job's result is unknown: daybook run was killed, its host went down, or it could "
                + "not store the result", to: &note)
        object.member("reported_at", time, to: &note)
        object.close(to: &note)
        return note
    }

    static func dropped(_ runs: DroppedRuns, reportedAt time: String) -> [UInt8] {
        var note: [UInt8] = []
        var object = JSONObjectWriter(to: &note)
        object.member("outcome", "failed", to: &note)
        object.member(
            "message",
            "the spool was full, and dropped the events of \(Counted.text(runs.count, "run"))",
            to: &note)
        object.member("dropped_runs", runs.count, to: &note)
        object.member("first_start", runs.firstStart, to: &note)
        object.member("last_start", runs.lastStart, to: &note)
        object.member("reported_at", time, to: &note)
        object.close(to: &note)
        return note
    }

    private static func message(of ending: JobEnding) -> String? {
        switch ending {
        case .exited(0): nil
        case .exited(let code): "exited with code \(code)"
        case .killed: "killed by \(ending.signalName ?? "a signal")"
        case .notStarted(let error): "could not be started: \(error.text)"
        }
    }

    /// The tail without the secrets of tokens. A job inherits `DAYBOOK_TOKEN`, and may print it.
    private static func redact(_ tail: StreamTail) -> StreamTail {
        let dropped = tail.totalBytes - min(tail.totalBytes, UInt64(tail.bytes.count))
        let bytes = TokenRedaction.redact(tail.bytes, isCut: dropped > 0)
        return StreamTail(bytes: bytes, totalBytes: dropped + UInt64(bytes.count))
    }

    /// The end of standard output, then that of standard error. Each has at least half of the room, so
    /// much output hides no message. JSON makes at most six bytes of one, which keeps notes in their limit.
    static func text(output: StreamTail, error: StreamTail) -> (text: String, isTruncated: Bool) {
        let limit: Int = StreamTail.byteLimit
        let errorCount: Int = min(error.bytes.count, max(limit / 2, limit - output.bytes.count))
        let outputCount: Int = min(output.bytes.count, limit - errorCount)
        let first: String = text(of: output, count: outputCount)
        let second: String = text(of: error, count: errorCount)
        let isJoined: Bool = first.isEmpty || second.isEmpty || first.utf8.last == 0x0A
        return (
            first + (isJoined ? "" : "\n") + second,
            output.totalBytes > UInt64(outputCount) || error.totalBytes > UInt64(errorCount)
        )
    }

    /// Invalid bytes become U+FFFD. The rest of a character that was cut is left out.
    private static func text(of tail: StreamTail, count: Int) -> String {
        var bytes: ArraySlice<UInt8> = tail.bytes.suffix(count)
        if tail.totalBytes > UInt64(count) {
            bytes = bytes.dropFirst(bytes.prefix(3).prefix { $0 & 0xC0 == 0x80 }.count)
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
