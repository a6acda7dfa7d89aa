internal import Glibc

/// The disk blocks of a directory and of what is directly in it, as `du` counts them.
package struct DirectoryUsage: Sendable {
    /// The unit of `st_blocks` (stat(2)).
    private static let blockBytes: UInt64 = 512

    /// Allocated bytes by name.
    package private(set) var files: [String: UInt64] = [:]
    package let directoryBytes: UInt64

    /// Files that are removed meanwhile are left out.
    package init(path: String) throws(SystemError) {
        let directory: FileDescriptor = try SmallFile.open(path, O_RDONLY | O_DIRECTORY)
        directoryBytes = try Self.allocatedBytes(of: ".", in: directory.number) ?? 0
        for entry in try SmallFile.list(directory.number, path) {
            files[entry.name] = try Self.allocatedBytes(of: entry.name, in: directory.number)
        }
        _ = consume directory
    }

    private static func allocatedBytes(
        of name: String, in directory: Int32
    ) throws(SystemError) -> UInt64? {
        var status: stat = stat()
        let result: Int32 = unsafe fstatat(directory, name, &status, AT_SYMLINK_NOFOLLOW)
        if result < 0, errno == ENOENT { return nil }
        _ = try checkedByErrno(result, "stat \(name)")
        return UInt64(clamping: status.st_blocks) &* blockBytes
    }
}
