/// Work on a thread of its own, for callers that must go on even if it hangs.
package final class BackgroundTask<Value: Sendable>: Sendable {
    /// Signalled once, and never cleared.
    let finished: Wakeup
    private let value: Locked<Value?> = Locked(nil)

    package init(name: String, _ body: @escaping @Sendable () -> Value) throws(SystemError) {
        finished = try Wakeup()
        _ = try Thread.start(name: name) { [self] in
            let result: Value = body()
            value.withLock { $0 = result }
            finished.signal()
        }
    }

    /// nil if the work is not done in time.
    package func result(withinMilliseconds milliseconds: Int32) -> Value? {
        _ = finished.isGiven(within: milliseconds)
        return value.withLock { $0 }
    }

    /// Waits without a timeout.
    package func result() -> Value {
        while true {
            if let found = result(withinMilliseconds: -1) { return found }
        }
    }
}
