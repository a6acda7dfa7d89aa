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

    static func json(_ record: RunRecord) -> JSONObject {
        json(record.run, of: record.key, on: record.hostName, record)
    }

    static func json(
        _ run: CountedRun, of key: ScriptKey, on hostName: [UInt8], _ record: RunRecord?
    ) -> JSONObject {
        let outcome: EventOutcome = run.isFailed ? .failed : run.isOpen ? .running : .ok
        return [
            "sequence": run.sequence.value,
            "unique_id": record.map { ScriptJSON.text($0.uniqueID) },
            "application": ScriptJSON.text(key.application),
            "file_name": ScriptJSON.text(key.fileName),
            "script_name": ScriptJSON.text(key.scriptName), "host_name": ScriptJSON.text(hostName),
            "start_time": run.startedAt,
            "duration_seconds": run.hasStopped ? ScriptJSON.duration(run.duration) : nil,
            "outcome": outcome.name,
        ]
    }
}
