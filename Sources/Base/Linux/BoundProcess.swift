internal import CLinux
internal import Glibc

/// Another process of this program. The kernel kills it when the thread that started it ends, so it
/// outlives not even a `kill -9`.
package struct BoundProcess: Sendable {
    package let identifier: Int32
    /// The status from `waitpid`; nil until the process is known to have ended.
    private var status: Int32?

    /// The absolute path of this program's file.
    package static var program: String { (try? Paths.resolved("/proc/self/exe")) ?? Process.name }

    /// `output`: the file to which its output and errors are appended; nil for standard error.
    /// It inherits none of Daybook's variables, and gets `variables` instead.
    package init(_ arguments: [String], output: String?, variables: [String: String] = [:])
        throws(SystemError)
    {
        let words = ([Process.name] + arguments + variables.map { "\($0)=\($1)" })
        identifier = try checked(
            unsafe daybook_spawn_bound(
                Self.program, words.flatMap(\.utf8CString), Int32(arguments.count + 1),
                Int32(variables.count), output ?? ""), "create a process")
    }

    package mutating func hasEnded() -> Bool {
        collect(options: WNOHANG)
        return status != nil
    }

    /// Waits for its end. True if it exited with 0.
    package mutating func succeeds() -> Bool {
        collect(options: 0)
        return status == 0
    }

    /// Sends SIGTERM, and does not wait.
    package func terminate() {
        if status == nil { Glibc.kill(identifier, SIGTERM) }
    }

    /// Sends SIGKILL, and waits for its end.
    package mutating func kill() {
        if status == nil { Glibc.kill(identifier, SIGKILL) }
        collect(options: 0)
    }

    private mutating func collect(options: Int32) {
        while status == nil {
            var found: Int32 = -1
            let result = unsafe waitpid(identifier, &found, options)
            if result == 0 { return }
            if result > 0 || errno != EINTR { status = found }
        }
    }
}
