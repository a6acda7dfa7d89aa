import CommandLine
import Diagnosis
import Linux
import Records

/// A private directory for a backup on its way from or to a bucket, or out of a tar.
///
/// A killed process leaves its directory, with events that may be erased later. So each new one
/// removes those of its user beside it whose lock is free.
final class ScratchDirectory {
    private static let namePrefix: String = ".daybook-unpacked-"
    private static let folder: String = "backups"

    /// The empty directory for the caller's files.
    let path: String
    private let root: String
    private let lock: FileLock

    /// In a container, only the data volume is sure to be writable and large enough.
    private static var standardParent: String {
        Environment.value("TMPDIR").flatMap { $0.isEmpty ? nil : $0 }
            ?? (Installation.local.isContainer ? "/var/lib/daybook" : "/var/tmp")
    }

    /// Makes the directory below `parent`, or below the nearest existing directory above that.
    init(in parent: String? = nil) throws {
        var base = parent ?? Self.standardParent
        while !SmallFile.exists(base), base != SmallFile.parent(of: base) {
            base = SmallFile.parent(of: base)
        }
        base = try Paths.resolved(base)
        Self.removeAbandoned(in: base)
        let root = "\(base)/\(Self.namePrefix)\(Identifier.random())"
        try SmallFile.createDirectory(root)
        let lock = try FileLock("\(root)/\(BackupFiles.lock)")
        // The folder comes after the lock, so that nobody takes a new directory for abandoned.
        try SmallFile.createDirectory("\(root)/\(Self.folder)")
        (self.root, path) = (root, "\(root)/\(Self.folder)")
        self.lock = lock
    }

    /// The directory in which the one with this `path` was made. Messages name it, because it lasts.
    static func place(of path: String) -> String {
        SmallFile.parent(of: SmallFile.parent(of: path))
    }

    func remove() { Self.remove(root) }

    private static func remove(_ root: String) {
        guard (try? Links.removeTree("\(root)/\(folder)")) != nil else { return }
        try? Links.removeTree(root)
    }

    private static func removeAbandoned(in base: String) {
        for name in (try? SmallFile.names(in: base)) ?? [] where name.hasPrefix(namePrefix) {
            let root = "\(base)/\(name)"
            guard (try? Paths.resolved(root)) == root,
                (try? SmallFile.owner(of: root)) == SystemUser.effectiveID,
                SmallFile.exists("\(root)/\(folder)"),
                (try? DirectoryLock(root)) != nil
            else { continue }
            remove(root)
        }
    }
}
