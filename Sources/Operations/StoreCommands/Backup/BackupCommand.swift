package import CommandLine
import Diagnosis
import JSON
import Linux

/// `daybook backup DIR`: the cluster's sealed segments, those that DIR has not yet.
package enum BackupCommand {
    /// `serve` sets it for the backups that it starts.
    package static let nightlyVariable: String = "DAYBOOK_NIGHTLY"

    package static let commands: [Command] = [
        Command(
            words: ["backup"], operands: "DIR", operandCount: 1,
            summary:
                "back up events, users and settings into a directory, while Daybook keeps running",
            details: """
                The backup has every event that was recorded before the command started. DIR is
                created, or brought up to date by copying only what is new. Needs an administrator's
                token. `daybook restore` brings a backup back. At a terminal, `daybook backup list`
                prints the backups on record.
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
                .value(
                    "deadline", "DURATION",
                    "fail if the whole run takes longer, such as 6h (default: no limit)"),
                .json,
            ],
            examples: [
                "daybook backup /backup/daybook --token-file admin-token",
                "daybook backup /backup/nightly --keep 14 \\\n"
                    + "    --metrics /var/lib/prometheus/node-exporter/daybook.prom",
                "daybook backup /backup/daybook --to http://gateway:7400 --json",
            ], run: run, collectsProblems: true)
    ]

    /// Leaves no note of a failure, because the directory has the real server's backups.
    private struct RehearsalRefusal: Error {}

    /// How long the cluster gets to record the result, and the disks to take the notes of a failure.
    private static let recordSeconds: UInt64 = 20
    private static let noteSeconds: UInt64 = 5

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let path = arguments.positional[0]
        if try listsInstead(of: path, arguments) { return .done }
        let start = Clock.monotonicNanoseconds()
        let watchdog = try BackupWatchdog()
        let recorder = BackupRecorder(arguments, directory: path)
        let metrics = arguments.value("metrics").map { BackupMetrics(file: $0, directory: path) }
        let (isMounted, hasFailed) = (Locked(false), Locked(false))
        DirectorySync.allowUnsupported()
        do {
            if let problem = arguments.problems.first { throw UsageError(problem) }
            let deadline = try arguments.seconds("deadline", allowsNumber: true)
            let result = try watchdog.run(within: deadline) {
                try BackupLocation.validate(path, metrics: metrics)
                isMounted.withLock { $0 = true }
                let result = try make(path, arguments, recorder)
                // A run that was reported as failed must not take that back when its disk wakes up.
                guard !hasFailed.withLock({ $0 }) else { return result }
                try LastFailure.clear(in: path)
                StandardStream.output.write(
                    arguments.isSet("json") ? result.json : Array(result.text(path).utf8))
                try metrics?.write(result, nanoseconds: Clock.monotonicNanoseconds() - start)
                return result
            }
            try? watchdog.run(within: recordSeconds) {
                recorder.record(
                    .succeeded(
                        nextSequence: result.marker.nextSequence,
                        isVerified: result.repaired != nil,
                        isUploaded: result.isUploaded, isOnServerDisk: result.isOnServerDisk))
            }
            return .done
        } catch is RehearsalRefusal {
            throw CommandFailure(
                .refused,
                "this server is a rehearsal, which is never backed up. \(path) was not touched")
        } catch {
            hasFailed.withLock { $0 = true }
            let abandoned = error as? BackupWatchdog.Abandoned
            // A usage error at a terminal is seen at once, so it is not recorded.
            if !(error is UsageError && StandardStream.error.isTerminal) {
                try? watchdog.run(within: recordSeconds) {
                    recorder.record(.failed(reason: "\(error)"))
                }
            }
            let isUsable = isMounted.withLock { $0 }
            try? watchdog.run(within: noteSeconds) {
                var metrics = metrics
                metrics?.readsDirectory = isUsable && abandoned == nil
                try? metrics?.write(nil, nanoseconds: Clock.monotonicNanoseconds() - start)
                if isUsable, !(error is UsageError) { try LastFailure.record("\(error)", in: path) }
            }
            if abandoned != nil { ChildProcesses.terminate() }
            if case .signal(let signal) = abandoned { signal.ending.reproduce() }
            throw error is HistoryConflict ? CommandFailure(.refused, "\(error)") : error
        }
    }

    /// `list` and `status` are questions when a person types them. For a script they are directories.
    private static func listsInstead(of path: String, _ arguments: Arguments) throws -> Bool {
        guard path == "list" || path == "status" else { return false }
        guard StandardStream.output.isTerminal || StandardStream.error.isTerminal else {
            Warnings.print(
                "daybook: warning: backing up into the directory ./\(path). `daybook status` shows the backups on record"
            )
            return false
        }
        let view = try ClusterView(asking: try HTTPClient(arguments))
        guard let backups = view.backups else {
            throw CommandFailure(
                .refused,
                "no record of backups is available: it needs an administrator's token and a finished "
                    + "upgrade. To back up into a directory of that name, write ./\(path)")
        }
        StandardStream.output.write(
            arguments.isSet("json") ? backups.jsonLine : Array(BackupLines.text(view).utf8))
        Warnings.print("note: to back up into a directory of that name, write ./\(path)")
        return true
    }

    private static func make(_ path: String, _ arguments: Arguments, _ recorder: BackupRecorder)
        throws -> BackupRun.Result
    {
        let wait = try arguments.waitSeconds() ?? Patience.standardSeconds
        let keeping = try arguments.value("keep").map(Keeping.init)
        let run = BackupRun(
            source: BackupSource(client: try recorder.connect(), patienceSeconds: wait))
        if try run.source.status().isRehearsal { throw RehearsalRefusal() }
        let command = arguments.value("pipe")
        var result =
            try keeping.map { try run.add(to: path, $0) }
            ?? run.update(path, verifies: arguments.isSet("verify") || command != nil)
        if let stray = Generations.strayLatest(in: path) {
            Warnings.print("daybook: warning: \(stray)")
        }
        if let command {
            // A killed process could not leave the note afterwards.
            try? LastFailure.record("its upload was cut off, or is still running", in: path)
            try pipe(result.generation.map { "\(path)/\($0)" } ?? path, to: command)
            result.isUploaded = true
        }
        return result
    }

    /// Hands the backup to the command as a tar. What that prints stays out of this one's own output.
    private static func pipe(_ path: String, to command: String) throws {
        let lock = try DirectoryLock(path)
        // A small tar fits into the pipe, so no SIGPIPE tells that the command left it unread. `read`
        // skips the zeros at a tar's end, which readers may leave.
        let status = try Process.run(
            script: "tar -C \"$1\" --exclude='./[.@#]*' --exclude=./lost+found -cf - . "
                + "| { (\n\(command)\n) >&2 || exit; if LC_ALL=C read -rN1; then "
                + "echo 'daybook: the command did not read the whole backup' >&2; exit 141; fi; }",
            argument: path)
        _ = consume lock
        guard status == 0 else {
            throw CommandFailure(
                .local,
                "the backup in \(path) is good, but was not uploaded: tar or --pipe exited with \(status)"
            )
        }
    }
}
