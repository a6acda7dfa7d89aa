import CommandLine
import Linux

/// The right to put a store into a data directory, or to start on one. `restore --replace` holds it
/// throughout. A listed host holds it from its decision to found, join or start until it exits, and
/// before that only for a moment in each round. So a restore can run beside a host that waits.
final class VolumeLock {
    /// A waiting host holds the lock for much less than this many tenths of a second.
    private static let attempts: Int = 20

    private let lock: FileLock

    private init(_ lock: consuming FileLock) { self.lock = lock }

    /// nil if another process holds it.
    static func attempt(_ root: String) throws(SystemError) -> VolumeLock? {
        do throws(SystemError) {
            return VolumeLock(try FileLock(directory: root))
        } catch {
            guard error.isInUse else { throw error }
            return nil
        }
    }

    /// nil if the directory is absent, so that no host waits on it, or cannot be read, which the caller reports.
    static func take(_ root: String) throws -> VolumeLock? {
        guard (try? SmallFile.names(in: root)) != nil else { return nil }
        for _ in 0..<attempts {
            if let lock = try attempt(root) { return lock }
            Thread.sleep(milliseconds: 100)
        }
        throw CommandFailure(
            .local,
            "\(root) is in use by a running node or a restore: stop Daybook first, or let that "
                + "restore finish")
    }
}
