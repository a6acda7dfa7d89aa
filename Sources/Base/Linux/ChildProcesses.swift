internal import Glibc

/// The processes that this one started, and those that they started.
///
/// They are found through /proc, because a process group of their own could not read the terminal.
package enum ChildProcesses {
    /// Sends them SIGTERM. All are stopped first, so that no reader of a pipe takes its writer's
    /// death for the end of the data.
    package static func terminate() {
        var children: [Int32: [Int32]] = [:]
        for name in (try? SmallFile.names(in: "/proc")) ?? [] {
            guard let process = Int32(name), let parent = parent(of: process) else { continue }
            children[parent, default: []].append(process)
        }
        var found: [Int32] = []
        var pending = children.removeValue(forKey: getpid()) ?? []
        while let process = pending.popLast() {
            found.append(process)
            pending += children.removeValue(forKey: process) ?? []
        }
        for signal in [SIGSTOP, SIGTERM, SIGCONT] {
            for process in found { kill(process, signal) }
        }
    }

    private static func parent(of process: Int32) -> Int32? {
        let fields = ProcessIdentity.statusFields(of: process)
        return fields.count > 1 ? Int32(fields[1]) : nil
    }
}
