import Bytes
import CommandLine
import Crypto
import Linux
import Maintenance
import Records
import Restoration
import RevisionTables
import SegmentInspection
import SegmentLog
import Server
import StoreCommands

/// The input of `restore` and `setup --restore`: a backup, or the directory of a stopped node.
final class RestoreSource {
    /// The name of the node whose directory it is; nil for a backup.
    let lostNode: String?
    private(set) var later: LaterSources
    /// The last backups of other series, and a newer one of this series.
    let otherBackups: [StoreDirectory]
    /// nil unless `--until` has a time.
    let moment: RestoreMoment?
    /// nil unless the source is a bucket that has keys.
    let keys: SavedKeys?
    private let path: String
    /// The directory that a failure leaves behind; empty if the command removes it.
    let leftover: String
    private let room: RestoreRoom
    private let backup: OpenedBackup
    private let until: UInt64?
    private(set) var keepsTokens: Bool
    private let dropsDamaged: Bool
    private let byteCount: Int
    /// nil for a node, and for a directory or a tar without pieces.
    let copyEnd: CopyEnd?
    private let lock: FileLock?

    /// Opens and validates the source, before anything is written. Call `close` afterwards.
    init(
        _ path: String, _ arguments: Arguments, output: String,
        replacing replacement: StoreReplacement? = nil, oldStores: [StoreDirectory] = []
    )
        throws
    {
        let time = try RestoreMoment.time(in: arguments)
        let sequence = time == nil ? try arguments.number("until", in: 0...(.max >> 2)) : nil
        keys = try RestoredKeys.open(path, arguments)
        let parent = Self.existingDirectory(above: output)
        let room = RestoreRoom(output: output, in: parent, replacing: replacement?.root)
        let dropsDamaged = arguments.isSet(DamagedSource.flag.name)
        let open = { try room.open($0, unpackingIn: parent, dropsDamaged: dropsDamaged) }
        let moment = try time.map {
            try RestoreMoment.find($0, in: path, open: open) {
                RestoreSource.failure($0, $1, "", output: "")
            }
        }
        let backup = try moment?.backup ?? open(path)
        let until = moment?.cut.dropsEvents == true ? moment?.cut.until.value : sequence
        self.moment = moment
        var isOpen: Bool = false
        defer { if !isOpen { backup.close() } }
        let node: String? = Self.lostNode(backup.directory)
        let lock: FileLock? = if node == nil { nil } else { try Self.lock(backup.directory) }
        var end = node == nil ? try CopyEnd(of: backup) : nil
        if let until, let next = end?.nextSequence, until > next.value {
            throw Self.failure(.beyondEnd(next), path, "", output: "")
        }
        byteCount = try Self.totalBytes(backup.directory)
        let signedSize = try backup.validate(until: until)
        end?.signedSize = signedSize
        copyEnd = end?.isWorthTelling == true ? end : nil
        do throws(RestorationFailure) {
            let disk = backup.directory.disk
            if let until { try RestorePoint.validate(Sequence(until), on: disk) }
            if !dropsDamaged { try DamagedSource.refuse(disk, isNode: node != nil, until: until) }
        } catch { throw Self.failure(error, path, "", output: "") }
        try room.require(for: backup.directory, until: until)
        self.room = room
        self.dropsDamaged = dropsDamaged
        later = try LaterSources(
            after: backup, replaced: replacement?.oldStores(beside: backup.directory) ?? oldStores,
            arguments)
        otherBackups = backup.otherBackups
        isOpen = true
        self.path = path
        leftover = replacement == nil ? output : ""
        self.backup = backup
        self.until = until
        self.lock = lock
        lostNode = node
        keepsTokens = arguments.isSet("keep-tokens")
    }

    /// Asks at a terminal, unless the command line says whether tokens stay valid.
    func askAboutTokens(_ arguments: Arguments) throws(UsageError) {
        guard arguments.value("keep-tokens") == nil, StandardStream.input.isTerminal else { return }
        keepsTokens = try InputLine.ask(
            "Keep the tokens and ping keys of your clients valid? After a break-in, say no.")
    }

    var directory: StoreDirectory { backup.directory }
    var chosenPath: String { backup.chosenPath }

    /// The first lines of a command's report.
    var summary: String { "restored from: \(Printable.text(chosenPath))\n" + (moment?.text ?? "") }

    func close() { backup.close() }

    /// The target key that `serve` keeps beside a node's directory, or the one in the bucket.
    var targetKey: SecretKey? {
        if let file = keys?.keys.files[KeyBundle.targetKey] { return SecretKey(file: file) }
        guard lostNode != nil, let path = try? Paths.resolved(backup.directory.disk.path) else {
            return nil
        }
        return [path, SmallFile.parent(of: path)].lazy.compactMap {
            try? TargetKeyCommand.standardFile(genesis: $0 + "/genesis").read()
        }.first
    }

    /// The nearest directory above `path` that exists.
    static func existingDirectory(above path: String) -> String {
        let parent: String = SmallFile.parent(of: path)
        return parent == path || SmallFile.exists(parent)
            ? parent : existingDirectory(above: parent)
    }

    /// Writes the log of the cluster that `genesis` founds, without an identity. Durable on return.
    func restore(into target: DirectoryDisk, founding genesis: Entry) throws -> Restored {
        if !keepsTokens { later.removals.forgetCredentials() }
        let restoration: Restoration<DirectoryDisk, DirectoryDisk> = try Restoration(
            from: backup.directory.disk, isNode: lostNode != nil, to: target, founding: genesis,
            until: until.map { Sequence($0) }, keepsTokens: keepsTokens, dropsDamaged: dropsDamaged,
            repeating: later.removals)
        var progress = ScanProgress("restoring", total: byteCount)
        defer { progress.clear() }
        let restored: Restored
        do throws(RestorationFailure) {
            restored = try restoration.run { progress.add($0) }
        } catch { throw failure(error, writing: target) }
        try describe(restored.manifest, on: target, target.path)
        return restored
    }

    /// Makes a restored log the directory of `node`. Durable on return.
    static func identify(
        _ disk: DirectoryDisk, as node: NodeID, _ manifest: Manifest
    ) throws(DiskError) {
        let identity = DiskIdentity(
            clusterID: manifest.clusterID, nodeID: node,
            incarnation: RestoreMark(log: manifest.restoreDigest).makeIncarnation())
        try LogDirectory.initialize(disk: disk, identity: identity, archive: manifest)
    }

    // MARK: Directories

    private static func lostNode(_ directory: StoreDirectory) -> String? {
        directory.isBackup ? nil : directory.identity.map { "node \($0.nodeID)" } ?? "the node"
    }

    /// Keeps the node from starting while its directory is read; nil on a read-only file system, where it
    /// cannot.
    static func lock(_ directory: StoreDirectory) throws(CommandFailure) -> FileLock? {
        do throws(SystemError) {
            return try FileLock("\(directory.path)/\(directory.prefix)lock")
        } catch {
            if error.isReadOnly { return nil }
            guard error.isInUse else { throw .local(error) }
            throw CommandFailure(
                .local,
                "\(directory.path) is in use by a running node: stop Daybook first. `daybook "
                    + "backup` copies a store while it runs"
            )
        }
    }

    private static func totalBytes(_ directory: StoreDirectory) throws(CommandFailure) -> Int {
        do throws(DiskError) {
            return try SegmentFiles(disk: directory.disk).byteCount(on: directory.disk)
        } catch { throw directory.failure(error) }
    }

    /// Writes the places of all segments.
    private func describe(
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
                if case .disk(let cause) = error, error.isNoSpace {
                    throw failure(.target(cause), writing: disk)
                }
                throw CommandFailure(
                    .local, "\(path)/\(segment.file) cannot be read back: \(error)")
            }
            before = segment
        }
    }

    // MARK: Errors

    func failure(_ error: RestorationFailure, writing target: DirectoryDisk) -> CommandFailure {
        if case .target(let cause) = error, cause.code == DiskError.noSpace {
            let text = room.exhaustion(by: directory, until: until)
            return CommandFailure(.local, text + Self.incomplete(leftover))
        }
        return Self.failure(error, path, target.path, output: leftover)
    }

    static func incomplete(_ data: String) -> String {
        data.isEmpty ? "" : ". \(data) is incomplete and cannot be started: remove it"
    }

    private static func failure(
        _ failure: RestorationFailure, _ backup: String, _ data: String, output: String
    ) -> CommandFailure {
        func system(_ error: DiskError, _ path: String) -> String {
            "\(SystemError(call: "\(error.operation) \(path)/\(error.file)", code: error.code))"
        }
        let incomplete = incomplete(output)
        return switch failure {
        case .source(let error): CommandFailure(.local, system(error, backup) + incomplete)
        case .target(let error): CommandFailure(.local, system(error, data) + incomplete)
        case .noBackup: CommandFailure(.local, "\(backup) has no valid manifest")
        case .damaged(let file, let offset, let reason):
            CommandFailure(
                .refused, "\(backup)/\(file) is damaged at offset \(offset): \(reason)" + incomplete
            )
        case .lost(let loss):
            CommandFailure(.refused, DamagedSource.refusal(loss, in: backup) + incomplete)
        case .newer(let file):
            CommandFailure(
                .refused,
                "a later release wrote \(backup)/\(file). The file is intact: restore the backup "
                    + "with that release" + incomplete)
        case .beyondEnd(let end):
            CommandFailure(
                .refused, "the backup ends before sequence \(end): --until may be \(end) at most")
        case .expired(let events):
            CommandFailure(
                .refused,
                "--until lies among events \(events.lowerBound) to \(events.upperBound.value - 1), "
                    + "which have expired in \(backup). Restore a backup from before that expiry, "
                    + "or give a later sequence or time")
        case .sameCluster:
            CommandFailure(
                .refused,
                "the genesis file belongs to the cluster that was backed up, and a restore needs a "
                    + "new one: create it with `daybook init cluster`")
        }
    }
}

extension Restored {
    /// The restore's name in the genesis file.
    var name: String { GenesisFile.name(size: size, parent: parent.logName, manifest) }
}
