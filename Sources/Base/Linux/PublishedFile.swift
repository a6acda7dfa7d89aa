internal import Glibc

/// A file that every user can read, and that counts only while this object lives.
///
/// The object holds a write lock. Only the file's owner can take one, and it ends with the process.
package final class PublishedFile: Sendable {
    /// F_OFD_GETLK and F_OFD_SETLK of fcntl(2), which Glibc's module lacks.
    private static let testLock: Int32 = 36
    private static let setLock: Int32 = 37

    private let descriptor: FileDescriptor

    /// Replaces the file at `path`. Readers see the old bytes or the new.
    package init(_ path: String, _ bytes: [UInt8]) throws(SystemError) {
        let temporary = path + ".new"
        try SmallFile.writeDurably(temporary, bytes)
        let file = try SmallFile.open(temporary, O_RDWR | O_NOFOLLOW)
        var lock = flock()
        lock.l_type = Int16(F_WRLCK)
        _ = try checkedByErrno(unsafe fcntl(file.number, Self.setLock, &lock), "lock \(temporary)")
        _ = try checkedByErrno(fchmod(file.number, 0o644), "fchmod \(temporary)")
        try Links.rename(temporary, to: path)
        descriptor = file
    }

    /// nil if the file is missing, stale, a link, writable by others than its owner, or beyond `limit`.
    package static func read(_ path: String, limit: Int) -> [UInt8]? {
        // The first attempt can meet a file that is just being replaced.
        (try? readOnce(path, limit: limit)) ?? (try? readOnce(path, limit: limit))
    }

    private static func readOnce(_ path: String, limit: Int) throws(SystemError) -> [UInt8]? {
        let file = try SmallFile.open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY)
        var (status, lock) = (stat(), flock())
        lock.l_type = Int16(F_RDLCK)
        guard unsafe fstat(file.number, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
            status.st_mode & 0o022 == 0, unsafe fcntl(file.number, testLock, &lock) == 0,
            lock.l_type == Int16(F_WRLCK)
        else { return nil }
        return try SmallFile.readAll(file.number, limit: limit, "read \(path)")
    }
}
