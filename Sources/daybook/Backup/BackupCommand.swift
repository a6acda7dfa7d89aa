import Bytes
import Crypto
import JSON
import Linux
import Records
import SegmentLog
import TreeFiles

/// `daybook backup DIR`: the cluster's sealed segments, those that DIR has not yet.
enum BackupCommand {
    static func run(_ arguments: Arguments) throws -> ExitCode {
        let path = arguments.positional[0]
        let start = Clock.monotonicNanoseconds()
        let metrics = arguments.value("metrics").map { BackupMetrics(file: $0, directory: path) }
        do {
            let result = try make(path, arguments)
            StandardStream.output.write(
                arguments.isSet("json") ? result.json : Array(result.text(path).utf8))
            try metrics?.write(result, nanoseconds: Clock.monotonicNanoseconds() - start)
            return .done
        } catch {
            // The reason of the run counts, not one of the metrics.
            try? metrics?.write(nil, nanoseconds: Clock.monotonicNanoseconds() - start)
            throw error
        }
    }

    private static func make(_ path: String, _ arguments: Arguments) throws -> BackupRun.Result {
        let wait = try arguments.number("wait", in: 0...86_400) ?? Patience.standardSeconds
        let keeping = try arguments.value("keep").map(Keeping.init)
        let run = BackupRun(
            source: BackupSource(client: try HTTPClient(arguments), patienceSeconds: wait))
        let command = arguments.value("pipe")
        let result =
            try keeping.map { try run.add(to: path, $0) }
            ?? run.update(path, verifies: arguments.isSet("verify") || command != nil)
        if let command { try pipe(result.generation.map { "\(path)/\($0)" } ?? path, to: command) }
        return result
    }

    /// Hands the backup to the command as a tar. What that prints stays out of this one's own output.
    private static func pipe(_ path: String, to command: String) throws {
        let lock = try DirectoryLock(path)
        let status = try Process.run(
            script: "tar -C \"$1\" -cf - . | (\n\(command)\n) >&2", argument: path)
        _ = consume lock
        guard status == 0 else {
            throw CommandFailure(
                .local, "the backup in \(path) is good, but --pipe ended with \(status)")
        }
    }
}

/// The directory of a backup while it is brought up to date.
///
/// What is copied lies beside the backup under names of its own until it is whole and verified; then
/// the manifest is replaced, which is the one step that counts. Cut short before it, the backup is
/// the one that was there; behind it, it is the new one.
struct BackupTarget {
    /// How often the node's manifest may change while it is copied from.
    static let attempts = 5
    /// Chunks that are written at once.
    private static let writtenChunks = 64

    struct Copied {
        var segments = 0
        var bytes = 0
        var kept = 0
        var removed = 0
    }

    private let path: String
    private let disk: DirectoryDisk
    private let lock: DirectoryLock
    private let hash = SHA256()
    private var manifest: Manifest?
    private(set) var copied = Copied()

    init(_ path: String) throws(CommandFailure) {
        self.path = path
        do throws(SystemError) {
            try SmallFile.createDirectory(path)
            disk = try DirectoryDisk(path: path)
        } catch { throw .local(error) }
        let names: [String]
        do throws(DiskError) {
            names = try disk.list()
            manifest = try Manifest.load(from: disk, hash)
        } catch { throw Self.failure(error, path) }
        let isBackup = names.contains(BackupMarker.name) || names.allSatisfy(Self.isOfBackup)
        guard isBackup, !names.contains(FileName.identity) else {
            throw CommandFailure(
                .local, "\(path) is not empty and holds no backup; give a directory of its own")
        }
        do throws(SystemError) {
            lock = try DirectoryLock(path)
        } catch { throw .local(error) }
    }

    /// Whether a first run that was cut short may have left this file.
    private static func isOfBackup(_ name: String) -> Bool {
        name == "lock" || FileName.segment(named: name) != nil
            || [".fetched", ".verified", ".state", ".new"].contains { name.hasSuffix($0) }
            || [FileName.manifest(0), FileName.manifest(1)].contains(name)
            || name.hasPrefix(FileName.treeHead)
    }

    /// Copies what is not there yet, from whichever node has it.
    mutating func take(
        from source: BackupSource, through sealed: UInt64
    ) throws(CommandFailure) {
        for _ in 0..<Self.attempts {
            do {
                let node = try source.node(archivedThrough: sealed)
                try take(from: source, node)
                return
            } catch let failure as BackupSource.Failure {
                if case .failed(let failure) = failure { throw failure }
            } catch let error as DiskError {
                throw Self.failure(error, path)
            } catch let failure as CommandFailure {
                throw failure
            } catch {
                throw CommandFailure(.notReady, "\(error)")
            }
        }
        throw CommandFailure(
            .notReady, "the cluster's files changed \(Self.attempts) times meanwhile: try again")
    }

    private mutating func take(from source: BackupSource, _ node: BackupSource.Node) throws {
        let next = try source.manifest(of: node, hash)
        if let known = manifest, known.clusterID != next.clusterID {
            throw CommandFailure(
                .refused, "\(path) is a backup of cluster \(known.clusterID), not of this one")
        }
        guard next.lastIndex >= manifest?.lastIndex ?? .zero, let last = next.segments.last else {
            throw CommandFailure(.refused, "\(path) is of a later state than the cluster's")
        }
        try validateHistory(next)
        copied = Copied()
        let missing = try missing(of: next)
        copied.kept = next.segments.count - missing.count
        var progress = ScanProgress(
            "copying", total: missing.reduce(0) { $0 + $1.byteCount })
        defer { progress.clear() }
        for segment in missing {
            try copy(segment, from: source, node, &progress)
            copied.segments += 1
            copied.bytes += segment.byteCount
        }
        let state = try source.state(of: last, on: node, hash)
        try FetchedFiles.verify(missing, on: disk)
        try state.store(on: disk)
        try next.store(on: disk, hash)
        try FetchedFiles.adopt(next.segments, on: disk)
        manifest = next
    }

    /// The segments that are not there in this generation and with this digest.
    private func missing(of next: Manifest) throws(DiskError) -> [SegmentDescriptor] {
        let known = manifest?.segments ?? []
        var missing: [SegmentDescriptor] = []
        for (place, segment) in next.segments.enumerated() {
            if place < known.count, known[place].digest == segment.digest,
                known[place].file == segment.file,
                try disk.byteCount(of: segment.file) == segment.byteCount
            {
                continue
            }
            missing.append(segment)
        }
        return missing
    }

    /// Copies a segment chunk by chunk; goes on where an earlier attempt was cut short.
    private func copy(
        _ segment: SegmentDescriptor, from source: BackupSource, _ node: BackupSource.Node,
        _ progress: inout ScanProgress
    ) throws {
        let digests = try source.digests(of: segment, on: node, hash)
        let name = FetchedFiles.name(of: segment)
        var have = 0
        if let bytes = try disk.contents(of: name) {
            while have < digests.chunks.count,
                case let range = digests.range(of: have), range.upperBound <= bytes.count,
                ChunkDigests.digest(bytes.span, in: range, hash) == digests.chunks[have]
            {
                have += 1
            }
            try disk.resize(name, byteCount: min(have * ChunkDigests.chunkBytes, segment.byteCount))
        } else {
            try disk.create(name, byteCount: 0)
        }
        progress.add(min(have * ChunkDigests.chunkBytes, segment.byteCount))
        while have < digests.chunks.count {
            let end = min(have + Self.writtenChunks, digests.chunks.count)
            var chunks: [[UInt8]] = []
            for number in have..<end {
                chunks.append(
                    try source.chunk(number, of: segment, digests, on: node, hash))
                progress.add(digests.range(of: number).count)
            }
            try disk.write(chunks, to: name, at: digests.range(of: have).lowerBound)
            have = end
        }
    }

    /// Says through which entry the backup goes, and removes what is no longer part of it.
    ///
    /// `checkpoint`: for later checks of the events (`TreeCheck`), with the tree over them.
    mutating func finish(
        _ checkpoint: (note: [UInt8], key: [UInt8])?
    ) throws(CommandFailure) -> BackupMarker {
        guard let manifest else { preconditionFailure("a backup without its manifest") }
        try makeTree(of: manifest)
        let marker = BackupMarker(of: manifest, createdAt: Founding.now)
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
            where !kept.contains(name) && !name.hasPrefix(FileName.treeHead) {
                if FileName.segment(named: name) != nil { copied.removed += 1 }
                try disk.remove(name)
            }
        } catch { throw Self.failure(error, path) }
        return marker
    }

    /// Refuses a log that does not continue this backup's, whose segments it would replace. A SEAL
    /// stays the same through compactions, and its checksum depends on all entries before it.
    private func validateHistory(_ next: Manifest) throws(CommandFailure) {
        for (known, segment) in zip(manifest?.segments ?? [], next.segments)
        where known.seal != segment.seal {
            throw CommandFailure(
                .refused,
                "\(path) holds another history than the cluster, from \(known.file) on: a node may "
                    + "have been reset to an earlier copy of its files. Nothing was changed. Keep this "
                    + "backup, which may have events that the cluster lacks, and use a new directory"
            )
        }
    }

    /// Takes what was copied into the tree over all events.
    private func makeTree(of manifest: Manifest) throws(CommandFailure) {
        do throws(ReadFailure) {
            var tree: EventTree
            do { tree = try EventTree(on: disk, hash) } catch { throw .disk(error) }
            while try tree.appendNext(of: manifest, on: disk) {}
            guard tree.lastIndex == manifest.lastIndex, tree.size == manifest.nextSequence.value
            else { throw .foreignTree }
            try tree.store(on: disk)
        } catch .disk(let error) {
            throw Self.failure(error, path)
        } catch ReadFailure.foreignTree {
            throw CommandFailure(
                .local,
                "the tree in \(path) was made from other events than its segments hold. Move the "
                    + "files `tree` and `tree.*` elsewhere and run this again, or use a new directory"
            )
        } catch {
            throw CommandFailure(.local, "\(path): \(error)")
        }
    }

    private static func failure(_ error: DiskError, _ path: String) -> CommandFailure {
        let cause = SystemError(
            call: "\(error.operation) \(path)/\(error.file)", code: error.code)
        return CommandFailure(
            .local, "\(cause). The backup that was there before is as it was; run this again")
    }
}

/// One backup at a time into a directory.
private final class DirectoryLock {
    private let lock: FileLock

    init(_ path: String) throws(SystemError) {
        lock = try FileLock(path + "/lock")
    }
}
