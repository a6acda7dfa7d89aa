internal import Glibc

/// The one lock on a file, held until this value ends, also by a crash.
package struct FileLock: ~Copyable, Sendable {
    let descriptor: FileDescriptor

    /// Takes the lock on `path`, which is made if missing. Throws EWOULDBLOCK when another process, or
    /// another value here, has it.
    package init(_ path: String) throws(SystemError) {
        try self.init(SmallFile.open(path, O_RDWR | O_CREAT, mode: 0o600), path)
    }

    /// The same for a directory that exists, in which it makes no file.
    package init(directory path: String) throws(SystemError) {
        try self.init(SmallFile.open(path, O_RDONLY | O_DIRECTORY), path)
    }

    private init(_ file: consuming FileDescriptor, _ path: String) throws(SystemError) {
        let result = flock(file.number, LOCK_EX | LOCK_NB)
        _ = try checkedByErrno(result, "lock \(path)")
        descriptor = file
    }

    // Closing is not enough: a process that this one starts has the descriptor too, until it runs its program.
    deinit { flock(descriptor.number, LOCK_UN) }
}
