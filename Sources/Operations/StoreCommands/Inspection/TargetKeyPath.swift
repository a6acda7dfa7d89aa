import Linux
import SegmentLog

/// Where a gateway looks for the key of stored secrets, unless a flag names a file.
package enum TargetKeyPath {
    /// Beside the genesis. If that lies among a node's files, which have the ciphertexts, the key
    /// belongs outside their directory, unless the server could not keep it there.
    package static func standard(genesis: String) -> String {
        let (directory, inside) = (SmallFile.parent(of: genesis), "\(genesis).target-key")
        let own = [FileName.identity, FileName.vote]
        guard own.contains(where: { SmallFile.exists("\(directory)/\($0)") }) else { return inside }
        let outside = outside(directory)
        return [outside, inside].first(where: SmallFile.exists)
            ?? (canKeep(outside, for: directory) ? outside : inside)
    }

    /// Where a restore into `directory` puts the key. Beside a mount point, a container would lose it.
    package static func ofRestore(into directory: String) -> String {
        let isOnHost = SystemUser.isRoot && !BackupLocation.isMountPoint(directory)
        let outside = outside(directory)
        return isOnHost || !SmallFile.exists(directory) || SmallFile.exists(outside)
            || canKeep(outside, for: directory)
            ? outside : "\(directory)/\(StoredFile.targetKeyName)"
    }

    /// `DIRECTORY.target-key`
    private static func outside(_ directory: String) -> String {
        var name = (try? Paths.resolved(directory)) ?? directory
        while name.hasSuffix("/") { name.removeLast() }
        return "\(name).target-key"
    }

    /// Whether the directory's owner can write `path`, and it is on the same volume.
    private static func canKeep(_ path: String, for directory: String) -> Bool {
        let parent = SmallFile.parent(of: path)
        let owner = try? SmallFile.owner(of: directory)
        let mode = (try? SmallFile.mode(of: parent)) ?? 0
        return (owner == 0 || owner == (try? SmallFile.owner(of: parent)) || mode & 0o002 != 0)
            && !BackupLocation.isMountPoint(directory)
    }
}
