internal import CLinux
internal import Glibc

/// A Unix socket on which the holder of a lock file takes requests from that file's owner.
///
/// Its name is abstract, and made of the file's device and inode. Such a socket has no permissions. So
/// each end checks the other's user, and a request must carry a writable descriptor of the file: root in a
/// container that shares only the network has none.
package final class OwnerSocket {
    /// Bytes of a request. The rest of a longer one is dropped.
    private static let requestBytes: Int = 256
    /// Connections that one call of `respond` takes. Others wait for the next call.
    private static let batch: Int = 16

    private let listener: FileDescriptor

    package init(for lock: borrowing FileLock) throws(SystemError) {
        let number = daybook_owner_socket(lock.descriptor.number, 1)
        listener = FileDescriptor(adopting: try checked(number, "listen on a Unix socket"))
    }

    /// Responds to the requests that have arrived, without waiting. A connection whose request has not
    /// arrived is closed, and its client tries again.
    package func respond(for lock: borrowing FileLock, with response: ([UInt8]) -> UInt8?) {
        for _ in 0..<Self.batch {
            let number = daybook_accept(listener.number)
            guard number >= 0 else { return }
            defer { _ = Glibc.close(number) }
            var request = [UInt8](repeating: 0, count: Self.requestBytes)
            let count = unsafe daybook_owner_receive(
                number, lock.descriptor.number, &request, Self.requestBytes)
            guard count > 0, var byte = response(Array(request[..<count])) else { continue }
            _ = unsafe daybook_send(number, &byte, 1)
        }
    }

    package enum Response: Equatable, Sendable {
        case byte(UInt8)
        /// The request may or may not have been read.
        case silence
        case noListener
    }

    /// Sends one request to the holder of the lock file at `path`. Throws EADDRINUSE if a process of
    /// another user has the socket's name.
    package static func send(
        _ request: [UInt8], toHolderOf path: String, timeoutMilliseconds: Int32
    ) throws(SystemError) -> Response {
        let file = unsafe Glibc.open(path, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
        if file < 0, errno == ENOENT || errno == ENOTDIR { return .noListener }
        _ = try checkedByErrno(file, "open \(path)")
        defer { _ = Glibc.close(file) }
        let number = daybook_owner_socket(file, 0)
        if number == -ECONNREFUSED { return .noListener }
        if number == -EAGAIN { return .silence }
        _ = try checked(number, "connect to the holder of \(path)")
        defer { _ = Glibc.close(number) }
        var readable = pollfd(fd: number, events: Int16(POLLIN), revents: 0)
        var byte: UInt8 = 0
        guard unsafe daybook_owner_send(number, file, request, request.count) > 0,
            unsafe poll(&readable, 1, timeoutMilliseconds) > 0,
            unsafe daybook_receive(number, &byte, 1) == 1
        else { return .silence }
        return .byte(byte)
    }
}
