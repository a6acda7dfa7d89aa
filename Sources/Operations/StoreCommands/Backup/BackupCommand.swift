package import CommandLine
import Diagnosis
import Linux

/// `daybook backup DESTINATION`: copies the cluster's sealed segments to a directory or a bucket.
package enum BackupCommand {
    /// `serve` sets it for the backups that it starts.
    package static let nightlyVariable: String = "DAYBOOK_NIGHTLY"

    package static let commands: [Command] = [
        Command(
            words: ["backup"], operands: "[list] DESTINATION", operandCount: 2,
            isLastOptional: true,
            summary: "back up events, users and settings, while Daybook keeps running",
            details: """
                DESTINATION is a directory, or s3://BUCKET/PREFIX with the usual AWS_ variables. It gets
                a dated backup with every event that was recorded before the command started, and
                stores only what is new. Needs an administrator's token. `daybook restore` brings a
                backup back. `daybook backup list` prints the last backup of each destination, or all
                backups of the one that you name.

                --deadline covers the upload too. At the deadline, SIGTERM, SIGINT or SIGHUP, the
                command records the failure, sends the upload SIGTERM, and ends within 25 seconds. On a
                frozen disk the kernel keeps the process until the disk thaws. Bad values of flags are
                recorded as failures too, unless standard error is a terminal.

                --pipe needs bash and tar. It fails if tar or COMMAND fails, or COMMAND leaves data
                unread. The copy is not read back. `daybook restore` and `daybook verify` accept that
                tar.

                As with other commands, a refused token exits with 1, a bad flag with 2, and an
                unreachable server with 3. Further exit codes:
                  1  DESTINATION is a backup of another cluster or history, or no node's events agree
                     with the checkpoints. With list: a backup has lost its marker or record
                  2  DESTINATION is refused
                  3  segments were rewritten five times in a row with nothing copied, or no checkpoint
                     covered an expiry in time
                  4  DESTINATION holds something else, its disk is full or not mounted, the upload
                     failed, or the deadline passed

                Fields of --json include:
                  uploaded           after --pipe
                  series             the series of a dated backup
                  nodes_refused      nodes that were skipped
                  backups_held_back  old backups that stay after a jump of the clock
                  needs_target_key   whether a restore needs that key
                For a bucket there are objects_uploaded, bytes_uploaded, objects_kept,
                objects_read_back, and the keys in objects_damaged. segments_copied then counts what
                came from the cluster.

                `backup list DESTINATION` needs no server. With --json it prints a line for each backup,
                with path, backup, cluster_id, series, created_at and next_sequence.
                """,
            flags: Flag.connection + [
                Flag.wait,
                .value(
                    "keep", "N|Nd",
                    "keep N daily backups and the newest N, or all of N days (default: 14)"),
                .toggle(
                    "verify", "also read back a bucket's older files, or check an undated backup"),
                .value(
                    "pipe", "COMMAND", "check the backup, then pipe it to COMMAND as a tar archive"),
                .value(
                    "metrics", "FILE", "write Prometheus metrics about the backup to FILE"),
                .value(
                    "deadline", "DURATION",
                    "fail if the whole run takes longer, such as 6h (default: no limit)"),
                .json,
            ] + FollowCommand.flags,
            examples: [
                "daybook backup /backup/daybook --token-file admin-token",
                "daybook backup /backup/nightly --keep 14 \\\n"
                    + "    --metrics /var/lib/prometheus/node-exporter/daybook.prom",
                "daybook backup s3://bucket/daybook --to http://gateway:7400 --json",
                "daybook backup s3://bucket/daybook --follow",
                "daybook backup list s3://bucket/daybook",
            ], run: run, collectsProblems: true)
    ]

    /// Leaves no note of a failure, because the directory has the real server's backups.
    private struct RehearsalRefusal: Error {}

    /// How long the cluster gets to record the result, and the disks to take the notes of a failure.
    private static let recordSeconds: UInt64 = 20
    private static let noteSeconds: UInt64 = 5

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let path = arguments.positional[0]
        if BackupList.words.contains(path) { return try BackupList.run(arguments) }
        if arguments.isSet("follow") { return try FollowCommand.run(path, arguments) }
        let start = Clock.monotonicNanoseconds()
        let watchdog = try BackupWatchdog()
        let recorder = BackupRecorder(arguments, directory: path)
        let metrics = arguments.value("metrics").map { BackupMetrics(file: $0, directory: path) }
        let (isMounted, hasFailed) = (Locked(false), Locked(false))
        DirectorySync.allowUnsupported()
        do {
            if let problem = arguments.problems.first { throw UsageError(problem) }
            guard arguments.positional.count == 1 else {
                throw UsageError("backup takes one destination. To list backups: backup list DIR")
            }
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
                recorder.record(.succeeded(result))
            }
            return .done
        } catch is RehearsalRefusal {
            throw rehearsalFailure(path)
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

    static func rehearsalFailure(_ path: String) -> CommandFailure {
        CommandFailure(
            .refused,
            "this server is a rehearsal, which is never backed up. \(path) was not touched")
    }

    private static func make(_ path: String, _ arguments: Arguments, _ recorder: BackupRecorder)
        throws -> BackupRun.Result
    {
        let wait = try arguments.waitSeconds() ?? Patience.standardSeconds
        let keeping = try arguments.value("keep").map(Keeping.init)
        let command = arguments.value("pipe")
        guard command == nil || !Bucket.isURL(path) else {
            throw UsageError(
                "--pipe (DAYBOOK_PIPE) needs a directory: a bucket is uploaded to anyway")
        }
        let run = BackupRun(
            source: BackupSource(client: try recorder.connect(), patienceSeconds: wait))
        if try run.source.status().isRehearsal { throw RehearsalRefusal() }
        var result = try run.make(
            at: path, keeping: keeping, verifies: arguments.isSet("verify") || command != nil)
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
        let lock = try DirectoryLock.waiting(for: path)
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
