internal import CLinux
internal import Glibc

/// Names a process beyond its life: ids are used again, but not with the same start time and boot.
package struct ProcessIdentity: Equatable, Sendable {
    package let identifier: Int32
    /// The boot, the namespace of ids, and the start time. Parts that /proc does not give are empty.
    package let origin: String

    package init(identifier: Int32, origin: String) {
        self.identifier = identifier
        self.origin = origin
    }

    package init(of identifier: Int32) {
        self.init(identifier: identifier, origin: Self.inspect(identifier).origin)
    }

    /// False also for a process of another namespace, which cannot be seen from here.
    package var isRunning: Bool {
        guard identifier > 0, kill(identifier, 0) == 0 || errno == EPERM else { return false }
        let now: (origin: String, state: Substring?) = Self.inspect(identifier)
        // `hidepid` hides a job that has changed its user.
        guard let state = now.state else { return origin.hasPrefix(now.origin) }
        return now.origin == origin && state != "Z"
    }

    private static func inspect(_ identifier: Int32) -> (origin: String, state: Substring?) {
        let boot: [UInt8] =
            (try? SmallFile.read("/proc/sys/kernel/random/boot_id", limit: 64)) ?? []
        var namespace: daybook_file_status = daybook_file_status()
        _ = unsafe daybook_file_status_at(-1, "/proc/self/ns/pid", &namespace)
        // The state and the start time are fields 3 and 22.
        let fields = statusFields(of: identifier)
        let start: Substring = fields.count > 19 ? fields[19] : ""
        let bootName = String(decoding: boot.prefix(36), as: UTF8.self)
        return ("\(bootName)/\(namespace.inode)/\(start)", fields.first)
    }

    /// The fields of proc_pid_stat(5) from the third on; none if the process cannot be seen.
    static func statusFields(of identifier: Int32) -> [Substring] {
        let status = (try? SmallFile.read("/proc/\(identifier)/stat", limit: 4_096)) ?? []
        // The program's name may contain anything.
        let afterName = status.lastIndex(of: UInt8(ascii: ")")).map { $0 + 1 } ?? 0
        return String(decoding: status[afterName...], as: UTF8.self).split(separator: " ")
    }
}
