import CommandLine
import FileMakerLogs
import Linux

/// `--dry-run`: shows the runs of all logs. It uses neither a gateway nor the state file.
struct CollectPreview {
    /// Scripts that `--dry-run` lists. The runs of further ones are only counted.
    private static let scriptLimit: Int = 1_000
    private static let outputBytes: Int = 64 * 1_024

    private struct Script {
        var runs: Int = 0
        var failed: Int = 0
        var last: RunEvent
    }

    private let options: CollectOptions
    private var totals: CollectTotals = .init()
    /// The scripts found, keyed by script, file and host.
    private var scripts: [[String]: Script] = [:]
    private var output: [UInt8] = []

    static func run(_ path: String, _ options: CollectOptions, isJSON: Bool) throws -> ExitCode {
        var preview = CollectPreview(options: options)
        var notices = CollectNotices()
        try LogFolder.read(path) { folder in
            for warning in folder.warnings { notices.warn(warning) }
            preview = CollectPreview(options: options)
            var collector = LogCollector()
            let report: ReadReport = try collector.read(folder.files, options: options) {
                preview.add($0, isJSON: isJSON)
            }
            preview.totals.report = report
        }
        StandardStream.output.write(isJSON ? preview.output : Array(preview.table.utf8))
        notices.show(preview.totals)
        let summary: String =
            preview.totals.text(isDryRun: true) + "dry run: nothing was recorded\n"
        (isJSON ? StandardStream.error : .output).write(summary)
        try preview.totals.requireSchedules(in: path)
        return .done
    }

    private init(options: CollectOptions) { self.options = options }

    private mutating func add(_ event: RunEvent, isJSON: Bool) {
        totals.count(event, options)
        if event.isRunning { totals.running += 1 }
        guard isJSON else { return addToTable(event) }
        output += event.json(options)
        output.append(0x0A)
        guard output.count >= Self.outputBytes else { return }
        StandardStream.output.write(output)
        output.removeAll(keepingCapacity: true)
    }

    private mutating func addToTable(_ event: RunEvent) {
        let key: [String] = [event.scriptName, event.fileName(options), event.host]
        guard
            var script = scripts[key]
                ?? (scripts.count < Self.scriptLimit ? Script(last: event) : nil)
        else { return }
        script.runs += 1
        if event.hasFailed(options) { script.failed += 1 }
        if event.startTime >= script.last.startTime { script.last = event }
        scripts[key] = script
    }

    private var table: String {
        guard !scripts.isEmpty else { return "" }
        var table = Table([
            ("SCRIPT", .left), ("FILE", .left), ("HOST", .left), ("RUNS", .right),
            ("FAILED", .right), ("LAST START", .left), ("NEXT DUE", .left),
        ])
        for (key, script) in scripts.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            table.append(
                key + [
                    "\(script.runs)", "\(script.failed)", script.last.startTime,
                    script.last.nextDue ?? "-",
                ])
        }
        let unlisted: Int = totals.runs - scripts.values.reduce(0) { $0 + $1.runs }
        return table.text() + (unlisted > 0 ? "and \(unlisted) runs of other scripts\n" : "") + "\n"
    }
}
