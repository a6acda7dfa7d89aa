import Bytes
import Crypto
import JSON
import Linux
import Maintenance
import Records
import Restoration
import RevisionTables
import SegmentInspection
import SegmentLog

/// `daybook restore DIR --data NEW`: a new cluster on the events of a backup, or of a node whose cluster is
/// lost.
enum RestoreCommand {
    static func run(_ arguments: Arguments) throws -> ExitCode {
        let backup = arguments.positional[0]
        guard let data = arguments.value("data") else { throw UsageError("--data is missing") }
        let until = try arguments.number("until", in: 0...(.max >> 2))
        let number = try arguments.number("node", in: 1...UInt64(UInt32.max)) ?? 1
        let source = try InspectedDirectory(backup)
        let lost = try lostNode(source)
        let lock: FileLock? = if lost == nil { nil } else { try Self.lock(source) }
        let total = try totalBytes(source, until: lost == nil ? until : nil, backup)
        let target = try create(data)
        let (entry, files) = try founding(arguments, data)
        let node = NodeID(UInt32(number))
        let genesis = try Genesis(entry)
        guard genesis.members.contains(where: { $0.id == node }) else {
            throw CommandFailure(.local, "node \(node) is not among the members of the genesis")
        }
        var progress = ScanProgress("restoring", total: total)
        defer { progress.clear() }
        let restored: Restored
        do throws(RestorationFailure) {
            let restoration = try makeRestoration(
                source.disk, of: lost, target, entry, until,
                keepsTokens: arguments.isSet("keep-tokens"))
            restored = try restoration.run { progress.add($0) }
        } catch { throw failure(error, backup, data) }
        try describe(restored.manifest, on: target, data)
        do throws(DiskError) {
            try LogDirectory.initialize(
                disk: target,
                identity: DiskIdentity(
                    clusterID: genesis.clusterID, nodeID: node,
                    incarnation: Founding.makeIdentifier()),
                archive: restored.manifest)
        } catch { throw failure(.target(error), backup, data) }
        if let path = files?.genesis ?? arguments.value("genesis") {
            try LogKeyFile.copy(beside: path, to: data)
        }
        progress.clear()
        StandardStream.output.write(
            arguments.isSet("json")
                ? json(restored, genesis)
                : text(restored, genesis, data, files, node) + missing(restored, lost))
        _ = consume lock
        return .done
    }

    // MARK: Directories

    /// The node whose directory it is; nil for a backup.
    private static func lostNode(
        _ directory: InspectedDirectory
    ) throws(CommandFailure) -> DiskIdentity? {
        guard !SmallFile.exists("\(directory.path)/\(directory.prefix)\(BackupMarker.name)") else {
            return nil
        }
        let identity: [UInt8]?
        do throws(DiskError) {
            identity = try directory.disk.contents(of: FileName.identity)
        } catch { throw directory.failure(error) }
        guard let node = identity.flatMap(NodeFiles.identity) else {
            throw CommandFailure(
                .local,
                "\(directory.path) is no backup that `daybook backup` finished, and no node's directory"
            )
        }
        return node
    }

    /// Keeps the node from starting while its directory is read; nil on a read-only file system, where it
    /// cannot.
    private static func lock(_ directory: InspectedDirectory) throws(CommandFailure) -> FileLock? {
        do throws(SystemError) {
            return try FileLock("\(directory.path)/\(directory.prefix)lock")
        } catch {
            if error.isReadOnly { return nil }
            guard error.isInUse else { throw .local(error) }
            throw CommandFailure(
                .local,
                "\(directory.path) is no backup, and its node runs: `daybook backup` copies the cluster"
            )
        }
    }

    private static func create(_ path: String) throws(CommandFailure) -> DirectoryDisk {
        let disk: DirectoryDisk
        do throws(SystemError) {
            try SmallFile.createDirectory(path)
            disk = try DirectoryDisk(path: path)
        } catch { throw .local(error) }
        let names: [String]
        do throws(DiskError) {
            names = try disk.list()
        } catch { throw CommandFailure(.local, "\(error.operation) \(path): errno \(error.code)") }
        guard names.isEmpty else {
            throw CommandFailure(
                .local, "\(path) is not empty: restore into a directory that is new")
        }
        return disk
    }

    /// Refuses an `until` that the backup does not reach, before anything is written.
    private static func totalBytes(
        _ directory: InspectedDirectory, until: UInt64?, _ backup: String
    ) throws(CommandFailure) -> Int {
        let files: SegmentFiles
        let byteCount: Int
        do throws(DiskError) {
            files = try SegmentFiles(disk: directory.disk)
            byteCount = try files.byteCount(on: directory.disk)
        } catch { throw directory.failure(error) }
        if let until, let end = files.manifest?.nextSequence, until > end.value {
            throw failure(.beyondEnd(end), backup, "")
        }
        return byteCount
    }

    /// The genesis of the new cluster, and where it and its token are when they were made here.
    private static func founding(
        _ arguments: Arguments, _ data: String
    ) throws -> (Entry, (genesis: String, token: String)?) {
        if let path = arguments.value("genesis") {
            return (try Founding.readGenesis(path).entry, nil)
        }
        let members = try Founding.members(arguments.value("members") ?? "1=127.0.0.1:7401")
        let genesis = data + "/genesis"
        let token = arguments.value("admin-token-file") ?? data + "/admin-token"
        guard !SmallFile.exists(token) else {
            throw CommandFailure(.local, "\(token) exists already; a cluster is made once")
        }
        do {
            let entry = try Founding.writeCluster(members, genesis: genesis, token: token)
            return (entry, (genesis, token))
        } catch let error as SystemError {
            throw CommandFailure(.local, "\(error)" + incomplete(data))
        }
    }

    private static func makeRestoration(
        _ source: DirectoryDisk, of node: DiskIdentity?, _ target: DirectoryDisk,
        _ genesis: Entry, _ until: UInt64?, keepsTokens: Bool
    ) throws(RestorationFailure) -> Restoration<DirectoryDisk, DirectoryDisk> {
        do {
            return try Restoration(
                from: source, of: node, to: target, founding: genesis,
                until: until.map { Sequence($0) },
                keepsTokens: keepsTokens)
        } catch { preconditionFailure("a genesis that was read is none: \(error)") }
    }

    /// Writes the places of all segments.
    private static func describe(
        _ manifest: Manifest, on disk: DirectoryDisk, _ path: String
    ) throws(CommandFailure) {
        // The index is built by the first start.
        var maintainer = Maintainer(
            disk: disk, manifest: manifest, tables: IndexTables(seed: RevisionKey.Seed(0)))
        var before: SegmentDescriptor?
        for segment in manifest.segments {
            do throws(ReadFailure) {
                _ = try maintainer.perform(.describe(segment, after: before))
            } catch {
                throw CommandFailure(
                    .local, "\(path)/\(segment.file) cannot be read back: \(error)")
            }
            before = segment
        }
    }

    // MARK: Answers

    private static func incomplete(_ data: String) -> String {
        ". \(data) is not complete, and no node starts on it: remove it"
    }

    private static func failure(
        _ failure: RestorationFailure, _ backup: String, _ data: String
    ) -> CommandFailure {
        func system(_ error: DiskError, _ path: String) -> String {
            "\(SystemError(call: "\(error.operation) \(path)/\(error.file)", code: error.code))"
        }
        let incomplete = incomplete(data)
        return switch failure {
        case .source(let error): CommandFailure(.local, system(error, backup) + incomplete)
        case .target(let error): CommandFailure(.local, system(error, data) + incomplete)
        case .noBackup: CommandFailure(.local, "\(backup) has no manifest that is whole")
        case .damaged(let file, let offset, let reason):
            CommandFailure(
                .refused, "\(backup)/\(file) is damaged at offset \(offset): \(reason)" + incomplete
            )
        case .noState(let file):
            CommandFailure(.refused, "\(backup)/\(file) is missing or damaged" + incomplete)
        case .newer(let file):
            CommandFailure(
                .refused,
                "a later release wrote \(backup)/\(file), which is whole: restore the backup with that "
                    + "release" + incomplete)
        case .beyondEnd(let end):
            CommandFailure(
                .refused, "the backup ends before sequence \(end): --until may be \(end) at most")
        case .sameCluster:
            CommandFailure(
                .refused,
                "the genesis is that of the cluster that was backed up; a restored one is new: make "
                    + "it with `daybook init cluster`")
        }
    }

    private static func text(
        _ restored: Restored, _ genesis: Genesis, _ data: String,
        _ files: (genesis: String, token: String)?, _ node: NodeID
    ) -> [UInt8] {
        var text =
            "\(data): node \(node) of cluster \(genesis.clusterID), with the "
            + "\(Counted.text(restored.size, "event")) of cluster \(restored.parent)\n"
        if let files {
            text += "genesis: \(files.genesis)\nadministrator's token: \(files.token)\n"
        }
        if genesis.members.count > 1 {
            text += "restore the other members from the same backup, with the same options\n"
        }
        return Array(text.utf8)
    }

    /// What the directory of one node cannot tell.
    private static func missing(_ restored: Restored, _ node: DiskIdentity?) -> [UInt8] {
        guard let node, let end = restored.lastRecordedAt else { return [] }
        var text = Array("the log of node \(node.nodeID) ends at ".utf8)
        RFC3339.append(end, to: &text)
        text += Array(
            (": what the other nodes acknowledged without it is missing, and its last events may never "
                + "have been acknowledged\n").utf8)
        if let cut = restored.cut { text += Array("\(cut): what stood behind is missing\n".utf8) }
        return text
    }

    private static func json(_ restored: Restored, _ genesis: Genesis) -> [UInt8] {
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        object.member("cluster_id", "\(genesis.clusterID)", to: &output)
        object.member("parent_cluster_id", "\(restored.parent)", to: &output)
        object.member("parent_size", restored.size.value, to: &output)
        object.member("parent_state_sha256", "\(restored.parentState)", to: &output)
        if let end = restored.lastRecordedAt {
            var time: [UInt8] = []
            RFC3339.append(end, to: &time)
            object.member("log_ends_at", String(decoding: time, as: UTF8.self), to: &output)
        }
        if let cut = restored.cut { object.member("damage", cut, to: &output) }
        object.close(to: &output)
        return output + [0x0A]
    }
}
