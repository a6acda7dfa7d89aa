internal import CLinux
internal import Glibc

/// The type of a mounted file system.
package struct FileSystemType: Sendable, CustomStringConvertible {
    /// File system names by the magic numbers of statfs(2). ext2 and ext3 share that of ext4.
    private static let names: [Int64: String] = [
        0xEF53: "ext4", 0x5846_5342: "xfs", 0x9123_683E: "btrfs", 0x2FC1_2FC1: "zfs",
        0xCA45_1A4E: "bcachefs", 0xF2F5_2010: "f2fs", 0x0102_1994: "tmpfs", 0x8584_58F6: "ramfs",
        0x794C_7630: "overlay", 0x6969: "nfs", 0xFF53_4D42: "cifs", 0xFE53_4D42: "cifs",
        0x00C3_6400: "ceph", 0x6573_5546: "fuse", 0x0102_1997: "9p",
    ]

    /// The name as `mount` prints it, or the magic number.
    package let description: String

    package init(of path: String) throws(SystemError) {
        let magic = try checked(unsafe daybook_file_system_type(path), "statfs \(path)")
        description = Self.names[magic] ?? "0x" + String(magic, radix: 16)
    }

    /// Tells the file system of `path` from the others of this host, also inside a container.
    package static func identity(of path: String) -> String? {
        var status = statvfs()
        guard unsafe statvfs(path, &status) == 0, let device = PathStatus(path)?.device else {
            return nil
        }
        return "\(device)-\(String(status.f_fsid, radix: 16))"
    }

    /// Free bytes that only root may write on the file system of `path`.
    package static func rootReserveBytes(of path: String) -> UInt64 {
        var status = statvfs()
        guard unsafe statvfs(path, &status) == 0, status.f_bfree > status.f_bavail else { return 0 }
        return UInt64(status.f_bfree - status.f_bavail) &* UInt64(status.f_frsize)
    }

    /// Whether overwriting needs new blocks, so that writing zeros ahead reserves nothing.
    package var isCopyOnWrite: Bool { ["btrfs", "zfs", "bcachefs"].contains(description) }
}
