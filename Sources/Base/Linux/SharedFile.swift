internal import CLinux
internal import Glibc

/// An open file that processes share, with numbered locks. A lock ends with this object, or with its
/// process; other objects for the same file are excluded even within one process.
package final class SharedFile: Sendable {
    private let descriptor: FileDescriptor
    private let path: String

    /// Follows no symbolic link, and does not wait for a FIFO.
    package init(_ path: String, creates: Bool = false) throws(SystemError) {
        self.path = path
        descriptor = try SmallFile.open(
            path, O_RDWR | O_NOFOLLOW | O_NONBLOCK | (creates ? O_CREAT : 0), mode: 0o600)
    }

    /// Waits for the lock.
    package func lock(_ number: Int32) throws(SystemError) {
        _ = try checked(daybook_lock_byte(descriptor.number, number, 1), "lock \(path)")
    }

    /// False if somebody else has the lock.
    package func tryLock(_ number: Int32) throws(SystemError) -> Bool {
        try checked(daybook_lock_byte(descriptor.number, number, 0), "lock \(path)") == 1
    }

    package func isLockedByOther(_ number: Int32) throws(SystemError) -> Bool {
        try checked(daybook_byte_is_locked(descriptor.number, number), "lock \(path)") == 1
    }

    /// Whether the path by which it was opened still names this file.
    package var isAtItsPath: Bool {
        var named: daybook_file_status = daybook_file_status()
        var opened: daybook_file_status = daybook_file_status()
        guard unsafe daybook_file_status_at(-1, path, &named) == 0,
            unsafe daybook_file_status_of(descriptor.number, &opened) == 0
        else { return false }
        return named.device == opened.device && named.inode == opened.inode
    }

    /// Its bytes, once. nil if it is no regular file, or has more than `limit`.
    package func read(limit: Int) throws(SystemError) -> [UInt8]? {
        var status: daybook_file_status = daybook_file_status()
        _ = try checked(unsafe daybook_file_status_of(descriptor.number, &status), "stat \(path)")
        guard status.is_regular != 0, status.byte_count <= Int64(limit) else { return nil }
        return try SmallFile.readAll(descriptor.number, limit: limit, "read \(path)")
    }

    /// Replaces its bytes. They are durable on return, but its name may not be.
    package func write(_ bytes: [UInt8]) throws(SystemError) {
        let number: Int32 = descriptor.number
        _ = try checkedByErrno(ftruncate(number, 0), "truncate \(path)")
        let code: Int32 = unsafe bytes.withUnsafeBytes { buffer in
            var part: iovec = unsafe iovec(
                iov_base: UnsafeMutableRawPointer(mutating: buffer.baseAddress),
                iov_len: buffer.count)
            return unsafe daybook_write_at(number, &part, buffer.isEmpty ? 0 : 1, 0)
        }
        _ = try checked(code, "write \(path)")
        _ = try checkedByErrno(fsync(number), "fsync \(path)")
    }
}

extension SystemError {
    /// The path named another file each time that it was opened.
    package static func stale(_ path: String) -> SystemError {
        SystemError(call: "open \(path)", code: ESTALE)
    }

    /// Whether this one file cannot be read, while others may be.
    package var isAboutOneFile: Bool { [EISDIR, ELOOP, ENXIO, EIO, EACCES].contains(code) }
}
