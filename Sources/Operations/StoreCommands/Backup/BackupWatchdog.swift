import Linux
import Times

/// Runs work on another thread, and gives up on it at a deadline or a signal.
///
/// Nothing interrupts a call to a frozen disk or a hung share. So the thread that has to report the
/// failure never touches a file itself.
struct BackupWatchdog: ~Copyable {
    /// The work was given up, and may still run or hang.
    enum Abandoned: Error, CustomStringConvertible {
        case deadline(seconds: UInt64)
        case signal(Signal)

        var description: String {
            switch self {
            case .deadline(let seconds):
                "the backup did not finish within \(DurationText.text(seconds: seconds)). Check "
                    + "whether its disk or upload hangs, or raise --deadline (DAYBOOK_DEADLINE)"
            case .signal(let signal):
                "the backup was stopped by \(signal.ending.signalName ?? "a signal")"
            }
        }
    }

    private static let pollMilliseconds: Int32 = 100

    private let signals: SignalWatch

    /// Make it before any other thread is started.
    init() throws(SystemError) { signals = try SignalWatch() }

    /// `seconds`: nil waits without a deadline.
    func run<Value: Sendable>(
        within seconds: UInt64?, _ work: @escaping @Sendable () throws -> Value
    ) throws -> Value {
        let start = Clock.monotonicNanoseconds()
        let task = try BackgroundTask(name: "backup") { Result(catching: work) }
        while true {
            let result = task.result(withinMilliseconds: Self.pollMilliseconds)
            if case .success(let value) = result { return value }
            // A signal to the whole group also fails the pipe, and is the better explanation.
            if let signal = try signals.next(), !signal.isIgnored { throw Abandoned.signal(signal) }
            if case .failure(let error) = result { throw error }
            if let seconds, (Clock.monotonicNanoseconds() - start) / 1_000_000_000 >= seconds {
                throw Abandoned.deadline(seconds: seconds)
            }
        }
    }
}
