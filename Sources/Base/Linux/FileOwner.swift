internal import Glibc

/// The user and group of a file.
package struct FileOwner: Equatable, Sendable {
    package let user: UInt32
    private let group: UInt32

    package init(of path: String) throws(SystemError) {
        var status: stat = stat()
        _ = try checkedByErrno(unsafe stat(path, &status), "stat \(path)")
        user = status.st_uid
        group = status.st_gid
    }

    /// Gives this owner the file at `path`. A symbolic link is not followed.
    package func take(file path: String) throws(SystemError) {
        _ = try checkedByErrno(unsafe lchown(path, user, group), "chown \(path)")
    }

    /// Gives this owner the directory at `path` and its regular files. Symbolic links are not followed.
    package func take(directory path: String) throws(SystemError) {
        let directory: FileDescriptor = try SmallFile.open(
            path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW)
        for (name, isRegular) in try SmallFile.list(directory.number, path) where isRegular {
            _ = try checkedByErrno(
                unsafe fchownat(directory.number, name, user, group, AT_SYMLINK_NOFOLLOW),
                "chown \(path)/\(name)")
        }
        _ = try checkedByErrno(fchown(directory.number, user, group), "chown \(path)")
        _ = try checkedByErrno(fsync(directory.number), "fsync directory \(path)")
    }
}
