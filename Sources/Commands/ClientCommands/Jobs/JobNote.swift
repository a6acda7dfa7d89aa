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
        var note: JSONObject = [
            "outcome": message == nil ? "ok" : "failed", "exit_code": Int(ending.exitCode),
            "signal": ending.signalName, "message": message,
        ]
        switch earlierRun {
        case .notRunning: break
        case .running(let startTime): note.add("earlier_run_start", startTime)
        case .unknown: note.add("earlier_run_unknown", true)
        }
        let kept: (text: String, isTruncated: Bool) = text(
            output: redact(output), error: redact(error))
        note += [
            "output": kept.text.isEmpty ? nil : kept.text,
            "output_truncated": kept.isTruncated ? true : nil,
            "output_discarded": isDiscarded ? true : nil,
        ]
        return note.jsonBytes
    }

    static func lost(reportedAt time: String) -> [UInt8] {
        let message =
            "the job's result is unknown: daybook run was killed, its host went down, or it could "
            + "not store the result"
        return JSONObject([
            "outcome": "failed", "ending": "lost", "message": message, "reported_at": time,
        ]).jsonBytes
    }

    static func dropped(_ runs: DroppedRuns, reportedAt time: String) -> [UInt8] {
        let message =
            "the spool was full, and dropped the events of \(Counted.text(runs.count, "run"))"
        return JSONObject([
            "outcome": "failed", "message": message, "dropped_runs": runs.count,
            "first_start": runs.firstStart, "last_start": runs.lastStart, "reported_at": time,
        ]).jsonBytes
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
