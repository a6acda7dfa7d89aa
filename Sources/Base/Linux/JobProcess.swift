internal import CLinux
internal import Glibc

/// How a job ended.
package enum JobEnding: Equatable, Sendable {
    case exited(Int32)
    case killed(signal: Int32)
    /// Its program could not be started.
    case notStarted(SystemError)

    /// The exit code as a shell reports it.
    package var exitCode: Int32 {
        switch self {
        case .exited(let code): code
        case .killed(let signal): 128 + signal
        case .notStarted(let error): error.isAbsent ? 127 : 126
        }
    }

    /// Such as `SIGTERM`; nil unless a signal ended it.
    package var signalName: String? {
        guard case .killed(let signal) = self else { return nil }
        guard let name = unsafe daybook_signal_name(signal) else { return "SIG\(signal)" }
        return "SIG" + (unsafe String(cString: name))
    }

    /// Ends this process in the same way.
    package func reproduce() -> Never {
        if case .killed(let signal) = self { daybook_end_by_signal(signal) }
        Process.exit(exitCode)
    }
}

/// The end of what a job wrote to one stream.
package struct StreamTail: Equatable, Sendable {
    /// Earlier bytes are not kept.
    package static let byteLimit: Int = .init(DAYBOOK_OUTPUT_BYTES)

    package let bytes: [UInt8]
    /// All that was written.
    package let totalBytes: UInt64

    package init(bytes: [UInt8], totalBytes: UInt64) {
        self.bytes = bytes
        self.totalBytes = totalBytes
    }
}

/// A program that runs as if it had been started in place of this process: with its arguments,
/// environment, descriptors and signals. A process has at most one, and uses it on its first thread.
package final class JobProcess {
    package let identifier: Int32
    /// Whether the job was killed, or this process was asked to end while it ran.
    private var wasStopped: Bool = false

    /// Call it before anything is opened or written.
    package static func prepare() { daybook_job_prepare() }

    /// Replaces this process by the job. Returns only if its program cannot be started.
    package static func replaceThisProcess(argumentIndex: Int) -> JobEnding {
        .notStarted(SystemError(call: "exec", code: daybook_job_exec(Int32(argumentIndex + 1))))
    }

    /// Creates the process, which waits for `run` or for the end of this one. Call it before any thread
    /// starts. `argumentIndex`: where the job's words begin in `Process.arguments`.
    package init(argumentIndex: Int, keepsOutput: Bool) throws(SystemError) {
        identifier = try checked(
            daybook_job_fork(Int32(argumentIndex + 1), keepsOutput ? 1 : 0), "create a process")
    }

    /// Lets the job start, and forwards signals to it until it has ended.
    package func run() -> JobEnding {
        let end: daybook_job_end = daybook_job_run()
        wasStopped = end.was_asked_to_end != 0 || end.signal != 0
        if end.exec_error != 0 {
            return .notStarted(SystemError(call: "exec", code: end.exec_error))
        }
        return end.signal != 0 ? .killed(signal: end.signal) : .exited(end.exit_code)
    }

    /// The ends of standard output and error, once their readers have taken all that the job wrote.
    /// The job itself would have waited for a slow reader, so only a stopped one has a timeout.
    package func finishOutput() -> (output: StreamTail, error: StreamTail) {
        let descriptors: [Int32] = [daybook_output_drain(0), daybook_output_drain(1)]
        for descriptor in descriptors where descriptor >= 0 {
            daybook_job_await(descriptor, wasStopped ? 1_000 : -1)
        }
        return (tail(0), tail(1))
    }

    /// After `finishOutput`: whether the job wrote output that could not be passed on.
    package var wasOutputDiscarded: Bool { daybook_output_was_discarded(0) != 0 }

    /// After `finishOutput`: whether a file lacks some of the job's output, as on a full disk.
    package var isOutputFileIncomplete: Bool { daybook_output_was_discarded(1) != 0 }

    /// After the job: the task's result; nil after the timeout, which a signal to end shortens.
    package func result<Value>(of task: BackgroundTask<Value>, milliseconds: Int32) -> Value? {
        daybook_job_await(task.finished.descriptor.number, max(milliseconds, 0))
        return task.result(withinMilliseconds: 0)
    }

    private func tail(_ index: Int32) -> StreamTail {
        var bytes = [UInt8](repeating: 0, count: StreamTail.byteLimit)
        var total: UInt64 = 0
        let count: Int = unsafe daybook_output_tail(index, &bytes, &total)
        return StreamTail(bytes: Array(bytes[..<count]), totalBytes: total)
    }
}

/// Measures a duration, whatever happens to the wall clock. A suspended machine's time counts.
package struct Stopwatch: Sendable {
    private let start: UInt64

    package init() { start = daybook_boot_clock() }

    package var microseconds: Int64 { Int64((daybook_boot_clock() - start) / 1_000) }
}
