import Linux
import SegmentLog
import TreeFiles

/// Tells a backup's own files from those that other programs put beside them. Only its own files
/// are ever copied, verified or removed.
enum BackupFiles {
    static let lock = "lock"

    private static let systemNames = [
        "lost+found", "Thumbs.db", "desktop.ini", "$RECYCLE.BIN", "System Volume Information",
    ]

    /// Whether `daybook backup` writes a file of this name, if only for a moment.
    static func isOwn(_ name: String) -> Bool {
        StoredFile(named: name)?.belongs(in: .backup) == true
    }

    static func isTree(_ name: String) -> Bool { FileName.isTree(name) }

    /// Whether file systems, file servers or desktops make this name: `@eaDir`, `#recycle`,
    /// `.DS_Store`. A directory with nothing else counts as empty.
    static func isSystemFile(_ name: String) -> Bool {
        systemNames.contains(name) || name.utf8.first.map(".@#".utf8.contains) == true
    }

    /// Removes a backup's own files from `directory`, the marker first.
    static func removeOwn(in directory: String) throws(SystemError) {
        let names = try SmallFile.names(in: directory).filter(isOwn)
        for name in names.filter({ $0 == BackupMarker.name }) {
            try Links.remove("\(directory)/\(name)")
        }
        for name in names where name != BackupMarker.name {
            try Links.remove("\(directory)/\(name)")
        }
    }

    /// Removes a backup and its directory. The directory stays if it holds somebody else's files.
    static func remove(_ directory: String) throws(SystemError) {
        try removeOwn(in: directory)
        for name in try SmallFile.names(in: directory) where isSystemFile(name) {
            try? Links.removeTree("\(directory)/\(name)")
        }
        try? Links.removeEmptyDirectory(directory)
    }
}
