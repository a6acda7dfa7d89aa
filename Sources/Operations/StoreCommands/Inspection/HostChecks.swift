import Bytes
import CommandLine
import Linux
import Maintenance
import SegmentLog

/// Checks how the host keeps a store: owners, modes, free space, and what lies beside the log.
struct HostChecks {
    /// The first user id that distributions give to people. Services have lower ones.
    private static let firstPersonID: UInt32 = 1_000

    private let directory: StoreDirectory
    private(set) var problems: [StoreProblem] = []
    /// The paths of files that `StoredFile` does not list.
    private(set) var unknown: [String] = []
    /// Whether this process can read all files that the server needs.
    private(set) var isReadable: Bool = true

    init(_ directory: StoreDirectory, isInUse: Bool) throws(CommandFailure) {
        self.directory = directory
        var needed = [directory.disk.path]
        for folder in Set([directory.disk.path, directory.serveRoot ?? directory.disk.path])
            .sorted()
        {
            for name in try StoreDirectory.names(in: folder)
            where ![StoredFile.nodeFolder, StoredFile.tlsFolder].contains(name)
                && !StoredFile.markNames.contains(name) && !BackupFiles.isSystemFile(name)
            {
                let path = "\(folder)/\(name)"
                switch StoredFile(named: name) {
                case nil where name == StoredFile.stagingFolder, .setAside: addSetAside(path)
                case nil: unknown.append("\(directory.origin ?? folder)/\(name)")
                case .adminToken, .signingKeyCopy, .targetKey: break
                default: needed.append(path)
                }
            }
        }
        do throws(SystemError) { try addAccess(to: needed, isInUse: isInUse) } catch {
            throw .local(error)
        }
        guard !directory.isBackup else { return }
        addLeftovers()
        do throws(DiskError) { try addRoom() } catch { throw directory.failure(error) }
    }

    /// The file whose owner the server runs as.
    private func ownerModel(of root: String, isInUse: Bool) throws(SystemError) -> String {
        if isInUse { return directory.file(BackupFiles.lock) }
        guard try SmallFile.owner(of: root) == 0 else { return root }
        // A container's volume may be root's, with the service's files in it.
        let identity = directory.file(FileName.identity)
        if (try? SmallFile.owner(of: identity)) ?? 0 != 0 { return identity }
        // Root may have made the whole store inside a service's directory.
        let parent = SmallFile.parent(of: root)
        let owner = try SmallFile.owner(of: parent)
        return owner != 0 && (owner < Self.firstPersonID || parent == directory.home)
            ? parent : root
    }

    private mutating func addAccess(to paths: [String], isInUse: Bool) throws(SystemError) {
        let root = directory.serveRoot ?? directory.path
        let model = try ownerModel(of: root, isInUse: isInUse)
        let owner = try SmallFile.owner(of: model)
        let denied = paths.compactMap(SystemUser.readError).first(where: \.isDenied)
        isReadable = denied == nil
        if let denied, SystemUser.effectiveID != owner { throw denied }
        // A running node removes files, so one without a status is skipped.
        func isForeign(_ path: String) -> Bool {
            (try? SmallFile.owner(of: path)) ?? owner != owner
        }
        func mode(_ path: String) -> UInt32 { (try? SmallFile.mode(of: path)) ?? 0o600 }
        // The server only reads these two, so another owner may share them.
        let shared = [StoredFile.genesisName, StoredFile.targetKeyName].map { "\(root)/\($0)" }
        let written = paths.filter { !shared.contains($0) && mode($0) & 0o022 == 0 }
        let foreign = (written + shared.filter { mode($0) & 0o044 == 0 }).filter(isForeign)
        if let first = foreign.first {
            add(
                !isReadable ? .refusal : directory.isBackup ? .note : .failure, "owner-wrong",
                "\(Counted.text(foreign.count, "file")) in \(root) must have the same owner as "
                    + "\(model), for example \(first).",
                "Daybook cannot open them when it runs as that user.",
                "chown -RH --reference=\(ShellWord.quoted(model))", root)
        }
        let closed = paths.filter {
            mode($0) & 0o400 == 0
                || !directory.isBackup && !shared.contains($0) && mode($0) & 0o200 == 0
        }
        if let first = closed.first {
            add(
                isReadable ? .host : .refusal, "mode-wrong",
                "\(Counted.text(closed.count, "file")) in \(root) cannot be read or written by the "
                    + "owner, such as \(first).",
                "Daybook does not start, or stops when it needs them.", "chmod -R u+rwX", root)
        }
        if let denied, foreign.isEmpty, closed.isEmpty { throw denied }
        if !directory.isBackup, mode(root) & 0o005 != 0, mode(directory.disk.path) & 0o005 != 0 {
            add(
                .host, "mode-open", "Every user of this host can read \(root).",
                "It holds all events and the secrets of the cluster.", "chmod o-rwx", root)
        }
    }

    /// It may be the only copy of some events, so no command removes it.
    private mutating func addSetAside(_ path: String) {
        problems.append(
            StoreProblem(
                .note, "\(path) is a store that a restore or a repair left behind.",
                meaning:
                    "Erasures do not reach it, and it may have events that the log lacks: `daybook "
                    + "recover` brings them back. Delete it once you no longer need it.",
                command: ""))
    }

    private mutating func addLeftovers() {
        let path = directory.disk.path
        if directory.has(FileName.difference) {
            add(
                .failure, "events-differ",
                "\(path) has events that differ from those of the majority of the nodes.",
                "The node serves nothing until it has copied the log from the other nodes, which "
                    + "must be running. Its journal names the first event that differs.",
                "journalctl -u daybook-\(directory.memberRoot == nil ? "node" : "serve") --grep",
                "majority")
        }
        guard let cluster = directory.identity?.clusterID,
            let copy = RestoredCopy.leftover(beside: path, of: cluster)
        else { return }
        add(
            .host, "restored-leftover", "\(copy) is an unused copy of the restored log.",
            "Erasures and retention do not reach its events.", "rm -r", copy)
    }

    private mutating func addRoom() throws(DiskError) {
        let disk = directory.disk
        let (free, total) = try disk.room()
        let watermark = RoomBudget(LogSettings()).watermark(total: total)
        guard total > 0, free < watermark else { return }
        if case let count = try disk.files.freeFileCount(), count < DirectoryFiles.fewFiles {
            return add(
                .host, "disk-full",
                "The file system of \(disk.path) is out of inodes: \(count) are free.",
                "The node accepts no events until other files are removed. Nothing is lost.",
                "df -i", disk.path)
        }
        add(
            .host, "disk-full",
            "\(disk.path) is low on disk space: \(ByteText.text(Int(free))) free, "
                + "\(ByteText.text(Int(watermark))) required with default settings.",
            "The node starts, but accepts no events until space is freed. Nothing is lost.",
            "df -h",
            disk.path)
    }

    private mutating func add(
        _ severity: StoreProblem.Severity, _ name: String, _ problem: String, _ meaning: String,
        _ command: String, _ operand: String
    ) {
        problems.append(
            StoreProblem(
                severity, name: name, problem, meaning: meaning,
                command: "\(command) \(ShellWord.quoted(operand))"))
    }
}
