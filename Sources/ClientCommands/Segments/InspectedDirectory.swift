package import Linux
package import SegmentLog

/// A node's directory that is only looked at, also while a node runs on it. No lock is taken.
package struct InspectedDirectory {
    package let disk: DirectoryDisk
    /// What was given.
    package let path: String
    /// In front of the names of its files, so that they are relative to `path`: `serve` keeps its
    /// node one level down, and of dated backups the newest counts.
    package let prefix: String

    init(_ path: String) throws(CommandFailure) {
        self.path = path
        guard SmallFile.exists(path) else {
            throw CommandFailure(.local, "there is no directory \(path)")
        }
        let newest = Generations.newest(in: path) ?? Generations.latest
        for prefix in ["", "node/", "\(newest)/"] where Self.holdsLog("\(path)/\(prefix)") {
            self.prefix = prefix
            do throws(SystemError) {
                let directory = prefix.isEmpty ? path : "\(path)/\(prefix.dropLast())"
                disk = try DirectoryDisk(path: directory, isReadOnly: true)
            } catch { throw .local(error) }
            return
        }
        throw CommandFailure(
            .local, "\(path) is not a data directory: it has neither `identity` nor a manifest")
    }

    /// A single backup, or dated ones.
    package static func holdsBackup(_ path: String) -> Bool {
        guard let found = try? InspectedDirectory(path) else { return false }
        return SmallFile.exists("\(found.disk.path)/\(BackupMarker.name)")
    }

    /// Also if the log has lost `identity`, or a manifest.
    package static func holdsLog(_ directory: String) -> Bool {
        let own: [String] = [FileName.identity, FileName.vote, FileName.persist]
        return (own + (0..<Manifest.copies).map(FileName.manifest)).contains {
            SmallFile.exists(directory + "/" + $0)
        }
    }

    /// A failure of the disk as the command's end.
    package func failure(_ error: DiskError) -> CommandFailure {
        let cause = SystemError(
            call: "\(error.operation) \(path)/\(prefix)\(error.file)", code: error.code)
        return CommandFailure(.local, "\(cause)")
    }
}

extension Flag {
    static let inspectedDirectory: Flag = .value(
        "data", "DIR", "directory of a node, or of `daybook serve`", isRequired: true)
}
