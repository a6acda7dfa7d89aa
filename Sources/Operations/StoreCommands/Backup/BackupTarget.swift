import Bytes
import CommandLine
import Crypto
import Linux
import Records
import Replica
import SegmentLog
import TreeFiles

/// The directory of a backup while it is brought up to date.
///
/// What is copied lies beside the backup under names of its own until it is whole and verified; then
/// the manifest is replaced, which is the one step that counts. Cut short before it, the backup is
/// the one that was there; behind it, it is the new one.
final class BackupTarget {
    /// How often the node's manifest may change in a row while no chunk is copied.
    static let attempts = 5
    static let keepsChanging: CommandFailure = .init(
        .notReady, "the cluster's files changed \(attempts) times during the backup: try again")

    struct Copied {
        var segments = 0
        var bytes = 0
        var kept = 0
        var removed = 0
        /// Nodes whose files contradict the backup or a checkpoint.
        var refusedNodes: [UInt64] = []
        /// The damage in the backup that kept its tree from being pruned.
        var pruningError: ReadFailure?
    }

    private let path: String
    /// The directory that the user named.
    private let name: String
    private let disk: DirectoryDisk
    private let lock: DirectoryLock
    private let hash = SHA256()
    private var manifest: Manifest?
    /// Segments that are copied again, although they seem to be there.
    private var damaged: Set<String> = []
    /// The digests of segments that were linked from an earlier series, by file.
    private var shared: [String: Digest] = [:]
    private(set) var copied = Copied()
    /// Whether the directory has only the manifest of a checked backup, whose segments are in a bucket.
    var segmentsAreElsewhere: Bool = false
    /// The cluster's checkpoint with which the copied events were validated.
    private var checkpoint: SignedNote?

    init(_ path: String, named name: String) throws(CommandFailure) {
        self.path = path
        self.name = name
        do throws(SystemError) {
            disk = try DirectoryDisk(path: path)
        } catch { throw .local(error) }
        guard try StoreLayout.takesBackup(disk) else {
            throw CommandFailure(
                .local, "\(path) is not empty and holds no backup: use a new or empty directory")
        }
        lock = try DirectoryLock.waiting(for: path)
        do throws(DiskError) {
            manifest = try Manifest.load(from: disk, hash)
        } catch { throw .local(Self.failure(error, path)) }
    }

    /// Makes every write fail that would leave fewer bytes free.
    func reserve(_ byteCount: UInt64) { disk.files.reservedBytes = byteCount }

    /// Makes the next `take` copy these damaged files again.
    func replace(_ files: [String]) {
        damaged = Set(files)
        disk.closeFiles()
    }

    /// Frees the room of segments that never became part of the backup.
    func discardFetched() {
        let names = ((try? disk.list()) ?? []).filter(BackupFiles.isOwn)
        disk.closeFiles()
        try? disk.remove(names.filter { $0.hasSuffix(FileName.fetchedSuffix) })
    }

    /// Links the segments of `archive` that another cluster's backup has intact, so that a new series
    /// needs no second copy of them.
    func share(_ archive: Manifest, with backup: String) {
        guard manifest == nil, let other = try? DirectoryDisk(path: backup, isReadOnly: true) else {
            return
        }
        for segment in archive.segments where segment.matches(segment.file, on: other) {
            let (old, new) = ("\(backup)/\(segment.file)", "\(path)/\(segment.file)")
            if (try? Links.link(old, as: new)) != nil { shared[segment.file] = segment.digest }
        }
    }

    /// Copies what is not there yet, from a node whose events agree with the backup and `checkpoint`.
    func take(
        from source: BackupSource, through sealed: UInt64, checkpoint: SignedNote?
    ) throws {
        var refused: [(node: UInt64, reason: String)] = []
        var conflict: HistoryConflict?
        var choice = SourceChoice(source, through: sealed)
        while choice.changesWithoutProgress < Self.attempts {
            guard let node = try choice.next(excluding: refused.map(\.node)) else {
                throw conflict ?? noNodeAgrees(refused.map(\.reason))
            }
            do {
                guard try take(from: source, node, checkpoint, &choice) else { continue }
                for (_, reason) in refused {
                    StandardStream.error.write(
                        "warning: copied from node \(node.id) instead of \(reason). Its files may "
                            + "have been tampered with: run `daybook verify` on its directory\n")
                }
                copied.refusedNodes = refused.map(\.node)
                return
            } catch let failure as BackupSource.Failure {
                try choice.failed(node, failure)
            } catch let error as FetchValidation.BadNode {
                refused.append((node.id, "node \(node.id): \(error.reason)"))
            } catch let error as HistoryConflict {
                conflict = error
                refused.append((node.id, "node \(node.id): its log does not continue the backup's"))
            } catch let error as EventHashes.Unreadable {
                guard !FetchedFiles.isName(error.file), damaged.insert(error.file).inserted else {
                    throw CommandFailure(.local, "\(path)/\(error.file): \(error.reason)")
                }
            } catch let error as DiskError {
                throw Self.failure(error, path)
            }
        }
        throw Self.keepsChanging
    }

    private func noNodeAgrees(_ reasons: [String]) -> HistoryConflict {
        HistoryConflict(
            reason: "no node has events that agree with \(name) and the checkpoints ("
                + reasons.joined(separator: "; ")
                + "). Nothing was changed. Keep this backup, and run `daybook verify` on it and on "
                + "the nodes' directories")
    }

    /// False if nothing was copied because another node is quicker.
    private func take(
        from source: BackupSource, _ node: BackupSource.Node, _ checkpoint: SignedNote?,
        _ choice: inout SourceChoice
    ) throws -> Bool {
        let next = try source.manifest(of: node, hash)
        let validation = try FetchValidation(
            name, on: disk, known: manifest, checkpoint: checkpoint)
        try validation.validateHistory(next, isKnownIntact: segmentsAreElsewhere)
        guard let last = next.segments.last else { throw BackupSource.Failure.absent }
        copied = Copied()
        let missing = try missing(of: next)
        copied.kept = next.segments.count - missing.count
        if try choice.findsQuicker(than: node, for: missing) { return false }
        let state = try source.state(of: last, on: node, hash)
        let compresses: Bool = StateTable.allowsCompression(state)
        do {
            var copy = try SegmentCopy(
                from: source, node, to: disk, compresses: compresses)
            defer { if copy.hasAdvanced { choice.advanced() } }
            try copy.copy(missing)
        }
        var fetched = FetchedArchive(
            next, state: state, copied: missing, checkpoint: checkpoint, from: source, node,
            on: disk)
        try fetched.validate(replacing: manifest, in: name)
        try adopt(fetched)
        // Those of earlier runs. One that is damaged, or finds no room, stays as it is.
        for segment in fetched.manifest.segments where compresses {
            _ = try SegmentCompression(of: segment, on: disk).run(isNode: false)
        }
        return true
    }

    private func adopt(_ fetched: FetchedArchive) throws {
        try FetchedFiles.verify(fetched.segments, on: disk)
        try fetched.state.store(on: disk)
        try fetched.manifest.store(on: disk, hash)
        try FetchedFiles.adopt(fetched.manifest.segments, on: disk)
        manifest = fetched.manifest
        checkpoint = fetched.checkpoint
        copied.segments = fetched.segments.count
        copied.bytes = fetched.segments.reduce(0) { $0 + $1.byteCount }
        guard let uncompared = fetched.uncompared else { return }
        StandardStream.error.write(
            "daybook: warning: \(name) ended among events that have expired since, so its events "
                + "\(SequenceList([uncompared]).text) could not be compared with the cluster's\n")
    }

    /// The segments that are not there in this generation and with this digest.
    private func missing(of next: Manifest) throws(DiskError) -> [SegmentDescriptor] {
        var missing: [SegmentDescriptor] = []
        for segment in next.segments {
            if manifest?.names(segment) == true || shared[segment.file] == segment.digest,
                !damaged.contains(segment.file),
                try disk.byteCount(of: segment.file) == segment.byteCount
            {
                continue
            }
            missing.append(segment)
        }
        return missing
    }

    /// Says through which entry the backup goes, and removes what is no longer part of it.
    /// Checkpoint and tree are stored for later checks of the events (`TreeCheck`).
    func finish(series: BackupSeries, keeping: Keeping?) throws -> BackupMarker {
        guard let manifest else { preconditionFailure("a backup without its manifest") }
        try makeTree(of: manifest)
        var marker = BackupMarker(of: manifest, createdAt: Timestamp.now, series: series)
        (marker.isService, marker.keeping) = (BackupRecorder.isService, keeping)
        do throws(DiskError) {
            if let checkpoint {
                try disk.replace(TreeCheck.keyName, with: checkpoint.key)
                try disk.replace(TreeCheck.checkpointName, with: checkpoint.note)
            }
            try disk.replace(BackupMarker.name, with: marker.encoded)
            var kept = Set(manifest.segments.map(\.file))
            kept.formUnion([
                BackupMarker.name, TreeCheck.checkpointName, TreeCheck.keyName, "lock",
                FileName.manifest(0),
                FileName.manifest(1),
            ])
            if let last = manifest.segments.last { kept.insert(FileName.state(last.lastIndex)) }
            for name in try disk.list()
            where BackupFiles.isOwn(name) && !kept.contains(name) && !BackupFiles.isTree(name) {
                if FileName.segment(named: name) != nil { copied.removed += 1 }
                try disk.remove(name)
            }
        } catch { throw Self.failure(error, path) }
        return marker
    }

    /// Takes what was copied into the tree over all events, and drops the leaves of pruned events.
    private func makeTree(of manifest: Manifest) throws {
        do throws(ReadFailure) {
            var tree: EventTree
            do { tree = try EventTree(on: disk) } catch { throw .disk(error) }
            try prune(&tree, to: manifest)
            while try tree.appendNext(of: manifest, on: disk) {}
            guard tree.lastIndex == manifest.lastIndex, tree.size == manifest.nextSequence.value
            else { throw .foreignTree }
            try tree.store(on: disk)
            try prune(&tree, to: manifest)
        } catch .disk(let error) {
            throw Self.failure(error, path)
        } catch ReadFailure.foreignTree {
            throw FetchValidation.foreignTree(path)
        } catch {
            throw CommandFailure(.local, "\(path): \(error)")
        }
    }

    /// Damage leaves the tree as it is, and must not stop the run that can repair it.
    private func prune(_ tree: inout EventTree, to manifest: Manifest) throws(ReadFailure) {
        copied.pruningError = nil
        do throws(ReadFailure) {
            try tree.prune(to: manifest, on: disk)
        } catch {
            if case .disk(let cause) = error, !cause.isUnreadable { throw error }
            copied.pruningError = error
        }
    }

    private static func failure(_ error: DiskError, _ path: String) -> SystemError {
        SystemError(call: "\(error.operation) \(path)/\(error.file)", code: error.code)
    }
}

/// One backup at a time into a directory.
final class DirectoryLock {
    /// The wait for another backup into the same directory, which is as long as a nightly one may take. Then
    /// this one fails.
    private static let waitHours: Int = 6

    private let lock: FileLock

    init(_ path: String) throws(SystemError) {
        lock = try FileLock(path + "/lock")
    }

    /// Takes the lock as soon as it is free. Several hosts may share one directory.
    static func waiting(for path: String) throws(CommandFailure) -> DirectoryLock {
        for round in 0..<waitHours * 36_000 {
            do throws(SystemError) { return try DirectoryLock(path) } catch {
                guard error.isInUse else { throw .local(error) }
            }
            if round == 0 { Warnings.print("daybook: waiting for another backup into \(path)") }
            Thread.sleep(milliseconds: 100)
        }
        throw CommandFailure(
            .local, "another backup into \(path) has not ended within \(waitHours) hours")
    }
}
