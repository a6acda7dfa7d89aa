import CommandLine
import Linux

/// SIGTERM or SIGINT, for a command that finishes its work before it ends.
final class StopRequest: Sendable {
    /// How long the command may take to end. Then the process exits anyway, as it must if a network
    /// share hangs.
    private static let graceNanoseconds: UInt64 = 10_000_000_000

    struct Stopped: Error {}

    /// Readable from the signal on.
    let wakeup: Wakeup
    private let hasCome: Locked<Bool> = Locked(false)

    /// Make it before any other thread is started.
    init() throws {
        wakeup = try Wakeup()
        try Signals.Watch().stop { [self] in
            hasCome.withLock { $0 = true }
            wakeup.signal()
            var ready: [Readiness] = []
            let end: UInt64 = Clock.monotonicNanoseconds() + Self.graceNanoseconds
            while case let now = Clock.monotonicNanoseconds(), now < end {
                try? Poller().wait(timeoutNanoseconds: end - now, into: &ready)
            }
            _ = StandardStream.error.offer("daybook: stopped while a system call was hanging\n")
            Process.exit(ExitCode.local.rawValue)
        }
    }

    func check() throws(Stopped) {
        if hasCome.withLock({ $0 }) { throw Stopped() }
    }
}
