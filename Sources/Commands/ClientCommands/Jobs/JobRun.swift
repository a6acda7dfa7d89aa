import Bytes
import JSON
import Linux
import Records

/// One run of a job, and its events.
///
/// Every event can be posted any number of times, in any order: a start never replaces a stop, and
/// neither does the report of a lost run.
struct JobRun: Equatable, Sendable {
    /// The `updated_in` of its events, and their `file_name` by default.
    static let writer: String = "daybook run"

    let id: String
    let script: String
    let file: String
    let host: String
    let startTime: String
    var stop: Stop?

    struct Stop: Equatable, Sendable {
        let time: String
        /// A JSON object.
        let note: [UInt8]
    }

    /// 128 random bits in hexadecimal.
    static func newID() -> String {
        Hex.encode((0..<16).map { _ in UInt8.random(in: .min ... .max) })
    }

    static func time(_ microseconds: Int64) -> String {
        RFC3339.text(Timestamp(microseconds: microseconds))
    }

    static var now: String { time(Clock.wallMicroseconds()) }

    /// The start, and the stop if there is one, each as a line. `isLost`: no stop will come.
    func events(application: String?, isLost: Bool = false) -> [[UInt8]] {
        let start: [UInt8] = event(application, note: nil, expectedRevision: 0)
        if let stop { return [start, event(application, note: stop.note, stopTime: stop.time)] }
        guard isLost else { return [start] }
        return [
            start,
            event(application, note: JobNote.lost(reportedAt: Self.now), expectedRevision: 1),
        ]
    }

    private func event(
        _ application: String?, note: [UInt8]?, stopTime: String? = nil,
        expectedRevision: UInt64? = nil
    ) -> [UInt8] {
        JSONObject([
            "application": application, "unique_id": "run-\(id)", "script_name": script,
            "file_name": file, "host_name": host, "start_time": startTime, "stop_time": stopTime,
            "notes": note.map { [RawJSON($0)] }, "updated_in": Self.writer,
            "expected_revision": expectedRevision,
        ]).jsonLine
    }
}
