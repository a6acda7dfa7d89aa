import Linux

/// Lets a thread wait out a full disk instead of ending the process.
final class RoomWait: Sendable {
    private static let pauseMilliseconds: Int32 = 200

    private let log: ServerLog
    private let hasEnded: Locked<Bool> = .init(false)
    private let warnedAt: Locked<UInt64?> = .init(nil)

    init(log: ServerLog) { self.log = log }

    /// Waits for disk space, for `DirectoryFiles.waitForRoom`. False once the node stops.
    func wait() -> Bool {
        let now = Clock.monotonicNanoseconds()
        let isDue = warnedAt.withLock { last in
            guard last.map({ now - $0 > 60_000_000_000 }) ?? true else { return false }
            last = now
            return true
        }
        if isDue { log.write(.warning, "the disk is full: a write waits for room", []) }
        Thread.sleep(milliseconds: Self.pauseMilliseconds)
        return !hasEnded.withLock { $0 }
    }

    func end() { hasEnded.withLock { $0 = true } }
}
