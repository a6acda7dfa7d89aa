import Monitoring
import PeerWire
import Records

/// The scripts overview as gauges in the Prometheus text format.
enum ScriptMetrics {
    private struct Row {
        let script: ScriptSummary
        let labels: String
        let runs: Int
        let failures: Int
    }

    /// The name after `daybook_script_`, the help text, and a script's value if it has one.
    private typealias Gauge = (name: String, help: String, value: @Sendable (Row) -> String?)

    private static let gauges: [Gauge] = [
        ("runs", "Runs that started on the requested days.", { "\($0.runs)" }),
        ("failures", "Failed runs that started on the requested days.", { "\($0.failures)" }),
        (
            "last_start_timestamp_seconds", "When the last run started.",
            { seconds($0.script.lastRun.run.startedAt) }
        ),
        (
            "next_due_timestamp_seconds", "When the next run is expected.",
            { $0.script.schedule.flatMap { $0.isRetired ? nil : seconds($0.nextDue) } }
        ),
        (
            "median_duration_seconds", "The median duration of recent runs.",
            { $0.script.medianMicroseconds.map(ScriptJSON.seconds) }
        ),
        (
            "p95_duration_seconds", "The 95th percentile of the durations of recent runs.",
            { $0.script.p95Microseconds.map(ScriptJSON.seconds) }
        ),
    ]

    static func response(
        _ scripts: [ScriptSummary], total: Int, isComplete: Bool, days: ScriptDays
    ) -> Response {
        let rows: [Row] = scripts.map { script in
            let counts: (runs: [Int], failures: [Int]) = script.counts(on: days)
            return Row(
                script: script, labels: labels(of: script.history.key),
                runs: counts.runs.reduce(0, +), failures: counts.failures.reduce(0, +))
        }
        var text = Exposition()
        text.one("daybook_scripts", "gauge", "Scripts that match, listed or not.", total)
        text.one(
            "daybook_scripts_complete", "gauge",
            "1 if all scripts were read in full and are listed.",
            isComplete && scripts.count == total ? 1 : 0)
        text.metric("daybook_script_problem", "gauge", "1 for a problem that is not dismissed.")
        for row in rows {
            for problem in ScriptProblem.allCases {
                text.sample(
                    "{\(row.labels),problem=\"\(problem.slug)\"}", row.script.has(problem) ? 1 : 0)
            }
        }
        for gauge in gauges {
            text.metric("daybook_script_\(gauge.name)", "gauge", gauge.help)
            for row in rows {
                if let value = gauge.value(row) { text.sample("{\(row.labels)}", value) }
            }
        }
        return Response(
            status: 200, contentType: "text/plain; version=0.0.4; charset=utf-8",
            body: Array(text.text.utf8), isCompressible: true)
    }

    private static func seconds(_ time: Timestamp) -> String {
        ScriptJSON.seconds(UInt64(clamping: time.microseconds))
    }

    private static func labels(of key: ScriptKey) -> String {
        "application=\"\(escape(key.application))\",file_name=\"\(escape(key.fileName))\","
            + "script_name=\"\(escape(key.scriptName))\""
    }

    private static func escape(_ name: [UInt8]) -> String {
        var escaped: [UInt8] = []
        for byte in name {
            switch byte {
            case UInt8(ascii: "\n"): escaped += "\\n".utf8
            case UInt8(ascii: "\\"), UInt8(ascii: "\""): escaped += [UInt8(ascii: "\\"), byte]
            default: escaped.append(byte)
            }
        }
        return ScriptJSON.text(escaped)
    }
}
