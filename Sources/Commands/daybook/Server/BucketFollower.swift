import Linux
import StoreCommands

/// Runs `daybook backup --follow` beside `serve`, and starts it again if it ends.
final class BucketFollower: Sendable {
    private struct State: Sendable {
        var process: BoundProcess?
        var isStopping: Bool = false
    }

    /// The pause before a restart doubles up to this, unless the process has run for as long.
    private static let longestPauseSeconds: Int32 = 60

    private let state: Locked<State> = .init(State())

    /// Returns after `stop`. The calling thread must live as long as the process shall.
    func run(_ start: () -> BoundProcess?) {
        var pauseSeconds: Int32 = 1
        while !state.withLock({ $0.isStopping }) {
            let began = Clock.monotonicNanoseconds()
            if var process = start() {
                state.withLock { [process] in $0.process = process }
                _ = process.succeeds()
                state.withLock { $0.process = nil }
            }
            let seconds = (Clock.monotonicNanoseconds() - began) / 1_000_000_000
            if seconds >= Self.longestPauseSeconds { pauseSeconds = 1 }
            Thread.sleep(milliseconds: pauseSeconds * 1_000)
            pauseSeconds = min(2 * pauseSeconds, Self.longestPauseSeconds)
        }
    }

    /// Has the process copy the last events, and waits a few seconds for that at most.
    func stop() {
        state.withLock {
            $0.isStopping = true
            $0.process?.terminate()
        }
        let end = Clock.monotonicNanoseconds() + (FollowCommand.stopSeconds + 1) * 1_000_000_000
        while state.withLock({ $0.process != nil }), Clock.monotonicNanoseconds() < end {
            Thread.sleep(milliseconds: 10)
        }
    }
}
