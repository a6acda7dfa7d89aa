internal import Glibc

/// The result of stat(2) for a file or directory. Symbolic links are followed.
package struct PathStatus: Sendable {
    package let device: UInt64
    package let inode: UInt64
    /// Bytes of its disk blocks, as `du` counts them.
    package let allocatedBytes: UInt64
    /// The time of its last change, in seconds since 1970.
    package let modifiedSeconds: Int

    /// nil if the path cannot be examined.
    package init?(_ path: String) {
        var status = stat()
        guard unsafe stat(path, &status) == 0 else { return nil }
        device = UInt64(status.st_dev)
        inode = UInt64(status.st_ino)
        allocatedBytes = UInt64(clamping: status.st_blocks) &* 512
        modifiedSeconds = status.st_mtim.tv_sec
    }
}
