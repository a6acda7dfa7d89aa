package import CommandLine
package import Linux
package import SegmentLog

/// The kind of store at a path, by the names of its files. Every command that takes a directory starts here.
package enum StoreLayout {
    /// No store is there, and nothing suggests that one was.
    case new
    /// A store belongs there, but its log is gone.
    case missing(StoreProblem)
    case found(StoreDirectory)

    package init(_ path: String) throws(CommandFailure) {
        try Generations.requireReadable(path)
        let newest = Generations.chosen(in: path) ?? Generations.latest
        let names = try StoreDirectory.names(in: path)
        if names.contains(StoredFile.newGenesisName), !names.contains(StoredFile.genesisName) {
            self = .new
            return
        }
        var candidates: [StoreDirectory] = []
        // An interrupted `restore --replace` can leave a part of the log that it has set aside.
        let isReplaced =
            names.contains(StoredFile.stagingFolder) && names.contains(where: SetAsideStore.isName)
            && !names.contains(StoredFile.genesisName)
        for folder in (isReplaced ? [] : [""]) + [StoredFile.nodeFolder, newest] {
            if let found = try StoreDirectory(path, folder: folder) { candidates.append(found) }
        }
        let traces: [StoredFile?] = [.genesis, .signingKeyCopy, .setAside]
        // Files that were copied beside the folder `node` do not hide the log in it.
        if let found = candidates.first(where: { $0.has(FileName.identity) }) ?? candidates.first {
            self = .found(found)
        } else if let mount = BackupLocation.absentMount(for: path) {
            self = .missing(.unmounted(path, below: mount))
        } else if names.contains(StoredFile.joiningName) {
            self = .missing(.unfinishedJoin(path))
        } else if let trace = names.first(where: {
            traces.contains(StoredFile(named: $0)) || $0 == StoredFile.stagingFolder
        }) {
            let isMember =
                StoreDirectory.wasMember(path) && !names.contains(StoredFile.stagingFolder)
            self = .missing(isMember ? .memberWithoutLog(path) : .withoutLog(path, but: trace))
        } else {
            self = .new
        }
    }

    /// Whether the directory is a backup, or holds at most what an interrupted first run left.
    static func takesBackup(_ disk: DirectoryDisk) throws(CommandFailure) -> Bool {
        if case .found(let found) = try StoreLayout(disk.path) {
            guard found.isBackup else { return false }
            if found.prefix.isEmpty, found.has(BackupMarker.name) { return true }
        }
        return (try? disk.list())?.allSatisfy {
            BackupFiles.isOwn($0) || BackupFiles.isSystemFile($0)
        }
            ?? false
    }
}

/// A data directory or a backup, opened for reading. A server may run on it, because no lock is held.
package struct StoreDirectory {
    /// The directory with the log.
    package let disk: DirectoryDisk
    /// The directory that the user named.
    package let path: String
    /// Makes the names of the log's files relative to `path`: `serve` keeps its node one level down,
    /// and of dated backups the newest counts.
    package let prefix: String
    package let isBackup: Bool
    /// The directory with the genesis, token and keys of `serve`; nil for a node of a cluster.
    package var serveRoot: String?
    /// The tar or the URL that the user named, if `path` is a temporary directory with its contents.
    var origin: String?

    /// The name for messages and commands.
    package var name: String { origin ?? path }

    /// Fails unless there is a log.
    package init(_ path: String) throws(CommandFailure) {
        switch try StoreLayout(path) {
        case .found(let found): self = found
        case .missing(let problem): throw CommandFailure(.refused, problem.text)
        case .new: throw Self.noStore(at: path)
        }
    }

    /// nil if the folder holds no log.
    fileprivate init?(_ path: String, folder: String) throws(CommandFailure) {
        let directory = folder.isEmpty ? path : "\(path)/\(folder)"
        let kinds = Set(try Self.names(in: directory).compactMap(StoredFile.init(named:)))
        guard !kinds.isDisjoint(with: [.identity, .vote, .persist, .manifest, .segment]) else {
            return nil
        }
        do throws(SystemError) {
            disk = try DirectoryDisk(path: directory, isReadOnly: true)
        } catch { throw .local(error) }
        self.path = path
        prefix = folder.isEmpty ? "" : folder + "/"
        // Two lost files do not turn a node's directory into a backup.
        isBackup =
            !kinds.contains(.identity)
            && (kinds.contains(.backupMarker)
                || kinds.isDisjoint(with: [.vote, .persist, .signingKey]))
        guard !isBackup else { return }
        let own = [StoredFile.genesisName, StoredFile.tokenName, StoredFile.keyCopyName]
        serveRoot = [path, home].first { root in own.contains { SmallFile.exists("\(root)/\($0)") }
        }
    }

    static func noStore(at path: String) -> CommandFailure {
        CommandFailure(
            .local,
            SmallFile.exists(path)
                ? "\(path) is not a data directory or a backup: it holds no log"
                : "there is no directory \(path)")
    }

    /// Empty if there is no such directory. One that cannot be listed is never taken for empty.
    static func names(in directory: String) throws(CommandFailure) -> [String] {
        do throws(SystemError) { return try SmallFile.names(in: directory) } catch {
            guard error.isDenied else {
                if SmallFile.exists(directory + "/.") { throw .local(error) }
                return []
            }
            throw CommandFailure(
                .local,
                "\(error). Run the command as the directory's owner or as root. If a service "
                    + "says this, run `daybook doctor` on its directory as root")
        }
    }

    /// The directory above a folder `node`, or else the log's own directory.
    package var home: String {
        disk.path.split(separator: "/").last == StoredFile.nodeFolder[...]
            ? SmallFile.parent(of: disk.path) : disk.path
    }

    /// The `serveRoot` of a host that has run as a member; nil for all other stores.
    var memberRoot: String? { serveRoot.flatMap { Self.wasMember($0) ? $0 : nil } }

    package static func wasMember(_ root: String) -> Bool {
        SmallFile.exists("\(root)/\(StoredFile.tlsFolder)/node.pem")
    }

    package var isRehearsal: Bool {
        (try? GenesisFile(reading: "\(serveRoot ?? home)/\(StoredFile.genesisName)"))?.isRehearsal
            == true
    }

    package func has(_ name: String) -> Bool { SmallFile.exists(file(name)) }

    /// The path of one of the log's files.
    package func file(_ name: String) -> String { "\(disk.path)/\(name)" }

    package var identity: DiskIdentity? {
        (try? disk.smallFile(FileName.identity)).flatMap(NodeFiles.identity)
    }

    /// Whether a process holds the lock. False if this user may not try it.
    package var isInUse: Bool {
        // Taking the lock would create the file.
        guard !isBackup, has(BackupFiles.lock) else { return false }
        do throws(SystemError) {
            _ = try FileLock(file(BackupFiles.lock))
            return false
        } catch { return error.isInUse }
    }

    /// A failure of the disk as the command's end.
    package func failure(_ error: DiskError) -> CommandFailure {
        let path = "\(origin ?? disk.path)/\(error.file)"
        return .local(SystemError(call: "\(error.operation) \(path)", code: error.code))
    }
}

extension Flag {
    static let inspectedDirectory: Flag = .value(
        "data", "DIR", "directory of a node, or of `daybook serve`", isRequired: true)
}
