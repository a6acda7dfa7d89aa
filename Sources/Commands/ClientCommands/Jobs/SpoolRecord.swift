import Bytes
import CommandLine
import JSON
import Linux

/// Runs that a full spool has dropped.
struct DroppedRuns: Equatable, Sendable {
    var count: UInt64
    /// The earliest and the latest of their start times.
    var firstStart: String
    var lastStart: String

    func adding(_ run: JobRun) -> DroppedRuns {
        DroppedRuns(
            count: count == .max ? count : count + 1, firstStart: min(firstStart, run.startTime),
            lastStart: max(lastStart, run.startTime))
    }
}

/// A file of the spool: the line `daybook-spool 1 CRC`, with the CRC-32C of the rest in decimal, and
/// a line of JSON.
struct SpoolRecord: Equatable, Sendable {
    /// Bytes of a run's file in the spool. A longer one is damaged.
    static let byteLimit: Int = 1_024 * 1_024

    let destination: SpoolDestination
    var run: JobRun
    /// The job.
    var process: ProcessIdentity?
    /// Set if `run` is the report of dropped runs.
    var dropped: DroppedRuns?

    var encoded: [UInt8] {
        var object = destination.json
        object += [
            "id": run.id, "script": run.script, "file": run.file, "host": run.host,
            "start_time": run.startTime, "stop_time": run.stop?.time,
            "note": run.stop.map { RawJSON($0.note) },
            "process": process.map { Int($0.identifier) }, "process_origin": process?.origin,
            "dropped": dropped?.count, "first_start": dropped?.firstStart,
            "last_start": dropped?.lastStart,
        ]
        let body = object.jsonLine
        return Self.firstLine(for: body) + body
    }

    /// nil if the bytes are damaged or incomplete.
    static func decode(_ bytes: [UInt8]) -> SpoolRecord? {
        guard let feed = bytes.firstIndex(of: 0x0A) else { return nil }
        let body: [UInt8] = Array(bytes[(feed + 1)...])
        guard bytes[...feed].elementsEqual(firstLine(for: body)), let json = try? JSONAnswer(body),
            case let root = json.document.root, json.document.kind(root) == .object
        else { return nil }
        func text(_ name: StaticString) -> String? {
            json.member(name, root) == nil ? nil : json.text(name, root)
        }
        guard let gateways = text("gateways"), let id = text("id"), let script = text("script"),
            let file = text("file"), let host = text("host"), let start = text("start_time")
        else { return nil }
        var record = SpoolRecord(
            destination: SpoolDestination(
                gateways: gateways.split(ascii: ","), application: text("application"),
                tokenSource: text("token_source"), tokenHash: text("token_hash")),
            run: JobRun(id: id, script: script, file: file, host: host, startTime: start))
        if let time = text("stop_time"), let note = json.member("note", root) {
            record.run.stop = JobRun.Stop(time: time, note: Array(json.raw(note).utf8))
        }
        if let number = text("process").flatMap({ Int32($0) }), let origin = text("process_origin")
        {
            record.process = ProcessIdentity(identifier: number, origin: origin)
        }
        if let count = text("dropped").flatMap({ UInt64($0) }), let first = text("first_start"),
            let last = text("last_start")
        {
            record.dropped = DroppedRuns(count: count, firstStart: first, lastStart: last)
        }
        return record
    }

    private static func firstLine(for body: [UInt8]) -> [UInt8] {
        Array("daybook-spool 1 \(CRC32C.checksum(body.span))\n".utf8)
    }
}
