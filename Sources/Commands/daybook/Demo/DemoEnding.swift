import CommandLine
import Linux

/// Stops the demo's present server on a signal, or when the work beside it is over.
final class DemoEnding: Sendable {
    private struct State: Sendable {
        var stop: (@Sendable () -> Void)?
        var isDue: Bool = false
        var failure: String?
    }

    private let state: Locked<State> = .init(State())

    /// Make it before any thread is started.
    init() throws {
        let signals = try Signals.Watch()
        // Closing the terminal ends a demo.
        signals.onHangUp { [self] in end() }
        try signals.stop { [self] in end() }
    }

    var isDue: Bool { state.withLock { $0.isDue } }

    /// Runs `work` on a thread of its own, and then stops the server.
    func run(
        beside stop: @escaping @Sendable () -> Void, _ work: @escaping @Sendable () throws -> Void
    )
        throws
    {
        state.withLock { $0.stop = stop }
        guard !isDue else { return stop() }
        _ = try Thread.start(name: "demo") { [self] in
            do { try work() } catch { end(failure: "\(error)") }
            stop()
        }
    }

    /// Throws if a failure has ended the demo.
    func check() throws(CommandFailure) {
        guard let failure = state.withLock({ $0.failure }) else { return }
        throw CommandFailure(.notReady, "the demo could not start: \(failure)")
    }

    private func end(failure: String? = nil) {
        let stop = state.withLock { state in
            if !state.isDue { (state.isDue, state.failure) = (true, failure) }
            return state.stop
        }
        stop?()
    }
}
