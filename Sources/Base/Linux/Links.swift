internal import CLinux
internal import Glibc

/// Names for files and directories that exist, and their end.
package enum Links {
    /// Gives the file `path` a second name: both are the same bytes on the disk, until one of the names
    /// is given to another file.
    package static func link(_ path: String, as new: String) throws(SystemError) {
        _ = try checkedByErrno(unsafe Glibc.link(path, new), "link \(path) to \(new)")
    }

    /// Makes the symbolic link `path` point at `target`, at once also for those who read it meanwhile.
    package static func point(_ path: String, at target: String) throws(SystemError) {
        let new = path + ".new"
        _ = unsafe unlink(new)
        _ = try checkedByErrno(unsafe symlink(target, new), "link \(new) to \(target)")
        try rename(new, to: path)
    }

    /// Durable on return.
    package static func rename(_ path: String, to new: String) throws(SystemError) {
        _ = try checkedByErrno(unsafe Glibc.rename(path, new), "rename \(path) to \(new)")
        try SmallFile.syncDirectory(SmallFile.parent(of: new))
    }

    /// Makes the new file `new` of the bytes of `path`. Durable on return, but for the name.
    package static func copy(_ path: String, to new: String) throws(SystemError) {
        let source = try SmallFile.open(path, O_RDONLY)
        let target = try SmallFile.open(new, O_WRONLY | O_CREAT | O_EXCL, mode: 0o600)
        _ = try checked(
            daybook_copy_file(source.number, target.number), "copy \(path) to \(new)")
        _ = try checkedByErrno(fsync(target.number), "fsync \(new)")
    }

    package static func remove(_ path: String) throws(SystemError) {
        _ = try checkedByErrno(unsafe unlink(path), "remove \(path)")
    }

    package static func removeEmptyDirectory(_ path: String) throws(SystemError) {
        _ = try checkedByErrno(unsafe rmdir(path), "remove \(path)")
    }

    /// Removes a file, or a directory with all that it holds. Symbolic links are not followed.
    package static func removeTree(_ path: String) throws(SystemError) {
        if unsafe unlink(path) == 0 { return }
        guard errno == EISDIR else { throw SystemError(call: "remove \(path)", code: errno) }
        for name in try SmallFile.names(in: path) { try removeTree(path + "/" + name) }
        try removeEmptyDirectory(path)
    }

    /// Whether both names are those of one file.
    package static func areSame(_ one: String, _ other: String) -> Bool {
        var (first, second) = (daybook_file_status(), daybook_file_status())
        guard unsafe daybook_file_status_at(-1, one, &first) == 0,
            unsafe daybook_file_status_at(-1, other, &second) == 0
        else { return false }
        return first.device == second.device && first.inode == second.inode
    }
}
