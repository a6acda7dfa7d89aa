internal import Glibc

/// A name that one process of this host holds at a time, until this value ends, also by a crash. It is
/// that of an abstract socket, so it needs no file.
package struct NameLock: ~Copyable {
    private let descriptor: FileDescriptor

    /// nil if another process has the name, or it cannot be taken.
    package init?(_ name: String) {
        guard let address = Supervisor.address("@" + name) else { return nil }
        let socket = Glibc.socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard socket >= 0 else { return nil }
        let opened = FileDescriptor(adopting: socket)
        let result = unsafe address.withUnsafeBytes { bytes in
            unsafe bind(
                socket, bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self),
                socklen_t(bytes.count))
        }
        guard result == 0 else { return nil }
        descriptor = opened
    }
}
