package import CommandLine
import Linux

/// `daybook run`: records a job without getting in its way. Only a malformed command line keeps the
/// job from running.
package enum RunCommand {
    package static let commands: [Command] = [
        Command(
            words: ["run"], operands: "COMMAND…", operandCount: 1, isLastOptional: true,
            repeatsLast: true, isWrapper: true,
            summary: "run a job, and record its start, stop and exit code",
            details: """
                The job keeps its input, output, signals and exit code, and starts even if Daybook is
                down. Its record then waits in a local folder, the spool, until the next run or --flush.

                The end of the job's output is recorded too, unless it goes to a terminal. To record the
                output on a terminal too, add `2>&1 | cat` to the command line.

                The start is one revision, and the stop is the next. Arguments and the environment are
                never recorded, and the secret of a Daybook token becomes [redacted]. If one `daybook
                run` runs another, both need --no-output to keep secrets out. The stop has one note:
                  outcome              ok for the exit code 0 or an --ok-exit-code, unless output was
                                       discarded; else failed
                  exit_code            as in a shell: 126 or 127 if the program cannot be run, or 128
                                       plus the number of a signal
                  signal, message      only on failure
                  output               the last 8 KiB of standard output and standard error
                  output_truncated     there was more
                  output_discarded     output could not be passed on, as when its reader left
                  earlier_run_start    the start of the job's oldest run in the spool that was still
                                       running. That run hangs until it ends, even if this one is ok
                  earlier_run_unknown  the spool could not be searched, so this run ends no such hang
                  ending               lost, after SIGKILL for the wrapper or a power cut. There is no
                                       stop time, and reported_at says when a run or flush found that

                An invalid flag ends the command with 2, before the job. An invalid variable, address or
                token only gives a warning. Exit codes of --flush:
                  0     no ended run waits
                  1     the token was refused, runs wait for another connection, or files were set aside
                  2, 4  a flag, the token or the spool cannot be used
                  3     runs still wait
                With --json it counts the runs: sent, waiting, running, other_connections, refused,
                damaged.
                """,
            flags: flags + Flag.connection,
            examples: [
                "daybook run --script 'Nightly backup' -- /usr/local/bin/backup /srv",
                "daybook run --flush",
            ],
            run: { try run($0) }, collectsProblems: true)
    ]

    private static let flags: [Flag] = [
        .value(
            "script", "NAME", "the job's name; required without --flush",
            variable: "DAYBOOK_RUN_SCRIPT"),
        .value(
            "file", "NAME", "a group for the job, shown as its file",
            variable: "DAYBOOK_RUN_FILE",
            standard: JobRun.writer),
        .value(
            "host", "NAME", "the host to record (default: this host's name)",
            variable: "DAYBOOK_RUN_HOST"),
        .value(
            "application", "SLUG", "record for this application (default: the token's)",
            variable: "DAYBOOK_RUN_APPLICATION"),
        .repeated("ok-exit-code", "N", "record this exit code as a success too; repeatable"),
        .toggle("no-output", "do not record the end of the job's output"),
        .value(
            "spool", "DIR",
            "where unsent runs wait (default: ~/.local/state/daybook/spool; for root /var/spool/daybook)"
        ),
        .value(
            "spool-limit", "N", "runs that the spool keeps; beyond that it drops the oldest",
            standard: "\(RunOptions.standardSpoolLimit)"),
        .value(
            "wait", "SECONDS",
            "how long to wait for Daybook after the job (default: "
                + "\(RunOptions.standardWaitSeconds), or \(RunOptions.failoverWaitSeconds) if one of several "
                + "addresses responds), or without progress in --flush (default: "
                + "\(RunOptions.standardFlushSeconds))", variable: "DAYBOOK_RUN_WAIT"),
        .toggle("flush", "send the runs that wait in the spool, and run no job"),
        .toggle(
            "adopt",
            "with --flush: also send runs that Daybook refused, or that were saved for another address or token"
        ),
        .toggle("json", "with --flush: print JSON"),
    ]

    /// Never waits for a reader of standard error.
    static func warn(_ text: String) {
        _ = StandardStream.error.offer("daybook: warning: \(Printable.text(text))\n")
    }

    /// Whether the command line itself sets the toggle. Jobs inherit variables, which must not do this.
    static func hasFlag(_ name: String, _ arguments: Arguments) -> Bool {
        arguments.isSet(name) && arguments.origins[name] == .flag
    }

    private static func run(_ arguments: Arguments) throws -> ExitCode {
        JobProcess.prepare()
        DirectorySync.allowUnsupported()
        let options = try RunOptions(arguments)
        let command: [String] = arguments.positional
        if hasFlag("flush", arguments) {
            guard command.isEmpty else {
                throw UsageError("--flush runs no job: remove the command")
            }
            for warning in options.warnings { warn(warning) }
            return try SpoolFlush.run(options, arguments)
        }
        guard !hasFlag("adopt", arguments) else { throw UsageError("--adopt needs --flush") }
        let words: [String] = Process.arguments
        guard let separator = words.firstIndex(of: "--"), !command.isEmpty,
            words.count - separator - 1 == command.count
        else { throw UsageError("give the job after `--`: daybook run --script NAME -- COMMAND…") }
        guard arguments.value("script") != nil else { throw UsageError("--script is missing") }
        for warning in options.warnings { warn(warning) }
        wrap(argumentIndex: separator + 1, options, arguments).reproduce()
    }

    private static func wrap(
        argumentIndex: Int, _ options: RunOptions, _ arguments: Arguments
    ) -> JobEnding {
        let job: JobProcess
        do throws(SystemError) {
            job = try JobProcess(argumentIndex: argumentIndex, keepsOutput: options.keepsOutput)
        } catch {
            warn("this run is not recorded: \(error)")
            return explained(JobProcess.replaceThisProcess(argumentIndex: argumentIndex), arguments)
        }
        var recorder: JobRecorder?
        do throws(SystemError) {
            recorder = try JobRecorder(
                job, script: options.script ?? "unnamed job", options, arguments)
        } catch {
            warn("this run is not recorded: \(error)")
        }
        let ending: JobEnding = explained(job.run(), arguments)
        if recorder == nil { _ = job.finishOutput() }
        do throws(SystemError) { try recorder?.finish(ending) } catch {
            warn("the result of this run may not be recorded: \(error)")
        }
        // A job that failed has shown that by itself.
        guard ending == .exited(0), job.wasOutputDiscarded else { return ending }
        warn(JobNote.discardedMessage)
        // Writing to the file itself, the job would have failed.
        return job.isOutputFileIncomplete ? .exited(1) : ending
    }

    /// Says why a job could not be started, as a shell would.
    private static func explained(_ ending: JobEnding, _ arguments: Arguments) -> JobEnding {
        if case .notStarted(let error) = ending {
            let program: String = Printable.text(arguments.positional[0])
            _ = StandardStream.error.offer("daybook: cannot run \(program): \(error.text)\n")
        }
        return ending
    }
}
