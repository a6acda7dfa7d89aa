import Bytes
import CommandLine
import Linux

/// Records one run. Whatever touches a file or the network has a thread of its own, and the first
/// thread waits for it only for a limited time.
final class JobRecorder {
    /// How long a job waits for its start to be durable. It then starts anyway.
    static let startMilliseconds: Int32 = 250
    /// How long each step in the spool may take after the job. The wrapper then goes on without it.
    static let diskMilliseconds: Int32 = 5_000
    /// How long the start waits for the token to be read. It then goes by the token's source.
    private static let tokenMilliseconds: Int32 = 1_000
    /// How long the stop waits for the search for an earlier run. Its note then says `earlier_run_unknown`.
    private static let searchMilliseconds: Int32 = 1_000

    private let options: RunOptions
    private let job: JobProcess
    private let run: JobRun
    private let startMicroseconds: Int64
    private let stopwatch: Stopwatch
    private let spooled: BackgroundTask<SpooledRun>
    private let housekeeping: BackgroundTask<Bool>
    private let earlierRun: BackgroundTask<EarlierRun>
    private let sender: RunSender

    /// Returns when the job may start.
    init(
        _ job: JobProcess, script: String, _ options: RunOptions, _ arguments: Arguments
    ) throws(SystemError) {
        self.options = options
        self.job = job
        startMicroseconds = Clock.wallMicroseconds()
        stopwatch = Stopwatch()
        let run = JobRun(
            id: JobRun.newID(), script: script, file: options.file, host: options.host,
            startTime: JobRun.time(startMicroseconds))
        self.run = run
        let process = ProcessIdentity(of: job.identifier)
        let connection: BackgroundTask<JobConnection> = try BackgroundTask(name: "token") {
            JobConnection(arguments, application: options.application)
        }
        let spooled: BackgroundTask<SpooledRun> = try BackgroundTask(name: "spool") {
            let destination: SpoolDestination =
                connection.result(withinMilliseconds: JobRecorder.tokenMilliseconds)?.destination
                ?? JobConnection.assumedDestination(arguments, options.application)
            return SpooledRun(
                SpoolRecord(destination: destination, run: run, process: process), options: options)
        }
        self.spooled = spooled
        // Wrappers that are killed never reach the check at their end. This run may yet be delivered,
        // so it does not count.
        housekeeping = try BackgroundTask(name: "spool-limit") {
            spooled.result().enforceLimit(options.spoolLimit + 1)
            return true
        }
        earlierRun = try BackgroundTask(name: "spool-search") { spooled.result().earlierRun() }
        let sender = try RunSender(connection: connection, spooled: spooled)
        self.sender = sender
        _ = try Thread.start(name: "send-start") { sender.sendStart(run) }
        _ = spooled.result(withinMilliseconds: Self.startMilliseconds)
    }

    /// Stores and sends the stop, and warns unless it was recorded.
    func finish(_ ending: JobEnding) throws(SystemError) {
        // Use the stopwatch, so that setting the clock back does not change the duration.
        let stopTime: String = JobRun.time(startMicroseconds + stopwatch.microseconds)
        let tails: (output: StreamTail, error: StreamTail) = job.finishOutput()
        var ended: JobRun = run
        ended.stop = JobRun.Stop(
            time: stopTime,
            note: JobNote.ended(
                ending, output: tails.output, error: tails.error,
                isDiscarded: job.wasOutputDiscarded, goodCodes: options.goodExitCodes,
                earlierRun: earlierRun.result(withinMilliseconds: Self.searchMilliseconds)
                    ?? .unknown))
        let storing: BackgroundTask<SpooledRun> = try BackgroundTask(name: "spool") {
            [spooled, ended] in
            let own: SpooledRun = spooled.result()
            own.store(ended)
            return own
        }
        let stored: SpooledRun? = storing.result(withinMilliseconds: Self.diskMilliseconds)
        let sending: BackgroundTask<Bool> = try BackgroundTask(name: "send-stop") {
            [sender, ended] in
            sender.sendStop(ended, stored: stored)
            return true
        }
        wait(for: sending)
        let delivery: RunDelivery? = sender.delivery
        guard let stored else {
            return report(delivery, spoolProblem: "it does not respond", spool: nil)
        }
        let closing: BackgroundTask<Bool> = try BackgroundTask(name: "spool-limit") {
            [housekeeping, options] in
            _ = housekeeping.result()
            let wasTaken: Bool = stored.wasTaken
            stored.release()
            if delivery != .recorded { stored.enforceLimit(options.spoolLimit) }
            return wasTaken
        }
        let wasTaken: Bool = closing.result(withinMilliseconds: Self.diskMilliseconds) ?? false
        if wasTaken, delivery == nil || delivery?.failure != nil { return }
        report(delivery, spoolProblem: stored.problem, spool: stored.spool?.path)
    }

    private func wait(for sending: BackgroundTask<Bool>) {
        let seconds = options.waitSeconds ?? RunOptions.standardWaitSeconds
        _ = job.result(of: sending, milliseconds: Int32(seconds) * 1_000)
        guard options.waitSeconds == nil, sender.awaitsFailover else { return }
        let rest = RunOptions.failoverWaitSeconds - seconds
        _ = job.result(of: sending, milliseconds: Int32(rest) * 1_000)
    }

    /// `delivery`: nil if there was no response in time.
    private func report(_ delivery: RunDelivery?, spoolProblem: String?, spool: String?) {
        if let spoolProblem {
            RunCommand.warn("cannot use the spool: \(spoolProblem) (--spool DIR names another)")
        }
        if let ambiguity = sender.ambiguity { RunCommand.warn("\(ambiguity); using DAYBOOK_AS") }
        if case .refused(let reason)? = delivery {
            return RunCommand.warn("this run was refused: \(reason)")
        }
        guard delivery != .recorded else { return }
        let reason: String = delivery?.failure?.description ?? sender.reasonForDelay
        if spoolProblem == nil, let spool {
            if delivery == nil, options.waitSeconds == 0 { return }
            let flag = options.usesStandardSpool ? "" : " --spool \(ShellWord.quoted(spool))"
            RunCommand.warn(
                "the job has run, but Daybook has not confirmed its record: \(reason). The record "
                    + "waits in \(spool), and is sent with the next run or by `daybook run --flush\(flag)`"
            )
        } else {
            RunCommand.warn("this run is not confirmed, and its result may be lost: \(reason)")
        }
    }
}
