import JSON
import Monitoring
import PeerWire
import Records

/// A run, as the responses about scripts and incidents name it.
enum RunJSON {
    /// `unique_id` is missing if the run was removed while the response was made.
    static let schema: Schema = .named(
        "ScriptRun",
        .object([
            .required("sequence", .integer()), .optional("unique_id", .text()),
            .required("application", .text()), .required("file_name", .text()),
            .required("script_name", .text()), .required("host_name", .text()),
            .required("start_time", .time), .optional("duration_seconds", .number),
            .required("outcome", .words(EventOutcome.allCases.map(\.name))),
        ]))

    static func append(_ record: RunRecord, to output: inout [UInt8]) {
        append(record.run, of: record.key, on: record.hostName, record, to: &output)
    }

    static func append(
        _ run: CountedRun, of key: ScriptKey, on hostName: [UInt8], _ record: RunRecord?,
        to output: inout [UInt8]
    ) {
        let outcome: EventOutcome = run.isFailed ? .failed : run.isOpen ? .running : .ok
        var object = JSONObjectWriter(to: &output)
        object.member("sequence", run.sequence.value, to: &output)
        if let record { object.member("unique_id", ScriptJSON.text(record.uniqueID), to: &output) }
        object.member("application", ScriptJSON.text(key.application), to: &output)
        object.member("file_name", ScriptJSON.text(key.fileName), to: &output)
        object.member("script_name", ScriptJSON.text(key.scriptName), to: &output)
        object.member("host_name", ScriptJSON.text(hostName), to: &output)
        object.member("start_time", RFC3339.text(run.startedAt), to: &output)
        object.duration("duration_seconds", run.hasStopped ? run.duration : nil, to: &output)
        object.member("outcome", outcome.name, to: &output)
        object.close(to: &output)
    }
}
