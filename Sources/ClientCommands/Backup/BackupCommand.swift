import JSON
import Linux

/// `daybook backup DIR`: the cluster's sealed segments, those that DIR has not yet.
package enum BackupCommand {
    package static let commands: [Command] = [
        Command(
            words: ["backup"], operands: "DIR", operandCount: 1,
            summary:
                "back up events, users and settings into a directory, while Daybook keeps running",
            details: """
                The backup has every event that was recorded before the command started. DIR is
                created, or brought up to date by copying only what is new. Needs an administrator's
                token. `daybook restore` brings a backup back.
                """,
            flags: Flag.connection + [
                Flag.wait,
                .value(
                    "keep", "N|Nd",
                    "add a dated backup to DIR; keep the newest N, or the last N days"),
                .toggle(
                    "verify", "check the whole backup for damage afterwards (implied by --keep)"),
                .value(
                    "pipe", "COMMAND", "check the backup, then pipe it to COMMAND as a tar archive"),
                .value(
                    "metrics", "FILE", "write Prometheus metrics about the backup to FILE"),
                .json,
            ],
            examples: [
                "daybook backup /backup/daybook --token-file admin-token",
                "daybook backup /backup/nightly --keep 14 \\\n"
                    + "    --metrics /var/lib/prometheus/node-exporter/daybook.prom",
                "daybook backup /backup/daybook --to http://gateway:7400 --json",
            ], run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let path = arguments.positional[0]
        let start = Clock.monotonicNanoseconds()
        let metrics = arguments.value("metrics").map { BackupMetrics(file: $0, directory: path) }
        DirectorySync.allowUnsupported()
        do {
            try BackupLocation.validate(path, hadBackup: metrics?.previousSuccess != nil)
            let result = try make(path, arguments)
            try LastFailure.clear(in: path)
            StandardStream.output.write(
                arguments.isSet("json") ? result.json : Array(result.text(path).utf8))
            try metrics?.write(result, nanoseconds: Clock.monotonicNanoseconds() - start)
            return .done
        } catch {
            // The reason of the run counts, not one of the metrics.
            try? metrics?.write(nil, nanoseconds: Clock.monotonicNanoseconds() - start)
            guard let conflict = error as? HistoryConflict else {
                if !(error is UsageError) { try? LastFailure.record("\(error)", in: path) }
                throw error
            }
            try? LastFailure.record(conflict.reason, in: path)
            throw CommandFailure(.refused, conflict.reason)
        }
    }

    private static func make(_ path: String, _ arguments: Arguments) throws -> BackupRun.Result {
        let wait = try arguments.waitSeconds() ?? Patience.standardSeconds
        let keeping = try arguments.value("keep").map(Keeping.init)
        let run = BackupRun(
            source: BackupSource(client: try HTTPClient(arguments), patienceSeconds: wait))
        let command = arguments.value("pipe")
        let result =
            try keeping.map { try run.add(to: path, $0) }
            ?? run.update(path, verifies: arguments.isSet("verify") || command != nil)
        if let command { try pipe(result.generation.map { "\(path)/\($0)" } ?? path, to: command) }
        return result
    }

    /// Hands the backup to the command as a tar. What that prints stays out of this one's own output.
    private static func pipe(_ path: String, to command: String) throws {
        let lock = try DirectoryLock(path)
        let status = try Process.run(
            script: "tar -C \"$1\" --exclude='./[.@#]*' --exclude=./lost+found -cf - . "
                + "| (\n\(command)\n) >&2", argument: path)
        _ = consume lock
        guard status == 0 else {
            throw CommandFailure(
                .local, "the backup in \(path) is good, but --pipe exited with \(status)")
        }
    }
}
