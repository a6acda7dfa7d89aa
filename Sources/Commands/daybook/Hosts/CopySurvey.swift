import CommandLine
import Enrolment
import Linux
import StoreCommands

/// Finds the copies of the log that a listed host has or can read. A bucket is read on a thread of its
/// own, so a dead one delays no join.
final class CopySurvey: Sendable {
    private struct Reading {
        /// nil if the bucket has no log.
        var copy: LogCopy?
        /// nil before the first result.
        var endedAt: UInt64?
        var isUnderWay: Bool = false
    }

    private static let refreshNanoseconds: UInt64 = 10_000_000_000
    /// An older result counts as none. A bucket that hangs takes 90 seconds to fail.
    private static let lifeNanoseconds: UInt64 = 120_000_000_000

    private let backups: HostBackups
    private let restoreFlags: String
    private let readings: Locked<[String: Reading]> = .init([:])

    init(_ list: HostList, root: String, _ arguments: Arguments) {
        backups = HostBackups(root: root, arguments)
        restoreFlags = ListedRestore.flags(for: list, root: root, arguments)
    }

    /// `store`: the host's own, if it has one.
    func report(store: LogCopy? = nil) -> CopyReport {
        let copies = backups.places.compactMap {
            Bucket.isURL($0) ? lastReading(of: $0) : HostBackups.copy(at: $0)
        }
        return CopyReport([store].compactMap(\.self) + copies, restoreFlags: restoreFlags)
    }

    private func lastReading(of url: String) -> LogCopy? {
        let last = readings.withLock { $0[url] } ?? Reading()
        let age = last.endedAt.map { Clock.monotonicNanoseconds() - $0 } ?? .max
        if age > Self.refreshNanoseconds, !last.isUnderWay { read(url) }
        guard age > Self.lifeNanoseconds else { return last.copy }
        var unread = LogCopy(.bucket, at: HostBackups.title(of: url))
        unread.problem = "is not read yet"
        return unread
    }

    private func read(_ url: String) {
        readings.withLock { $0[url, default: Reading()].isUnderWay = true }
        do throws(SystemError) {
            _ = try Thread.start(name: "survey") { [self] in
                let copy = HostBackups.copy(at: url)
                let reading = Reading(copy: copy, endedAt: Clock.monotonicNanoseconds())
                readings.withLock { $0[url] = reading }
            }
        } catch {
            // The next round tries again.
            readings.withLock { $0[url]?.isUnderWay = false }
        }
    }
}
