import Bytes
import CommandLine
import JSON
import Linux
import Records
import SegmentInspection
import SegmentLog

/// One run of `daybook backup`.
///
/// The copy runs on a second thread. The first one touches no file, so it can record a failure while a
/// disk hangs. A gateway handles one request of a connection at a time, so the command adds connections
/// until responses slow down.
///
/// Rejected:
/// - Copying the tail with a commit index: the state behind it would have to be computed from all
///   revisions.
/// - Copying a node's directory: the copy would include identity and vote.
/// - Copying from the nodes' port: operators may not reach it, and `daybook serve` may have none.
struct BackupRun {
    struct Result {
        var marker: BackupMarker
        var copied: BackupTarget.Copied
        /// Whether the cluster stores targets, whose key is not saved with the backup.
        var needsTargetKey: Bool = false
        var isOnServerDisk: Bool = false
        /// Files that were damaged and copied anew; nil when nothing was verified.
        var repaired: [String]?
        /// The new dated backup's name. The next fields count the dated backups kept and removed.
        var generation: String?
        var generations = 1
        var removedGenerations = 0
        /// Backups that are too old by the clock, and stay because it may have jumped.
        var heldGenerations = 0
        /// Backups that stay only because they are the last from before a restore.
        var protectedGenerations: Int = 0
        /// Backups of an unrelated store in the same directory.
        var foreignGenerations: Int = 0
        var beginsSeries: Bool = false
        /// Whether the command of `--pipe` took the whole backup.
        var isUploaded: Bool = false
        /// The objects of a backup in a bucket.
        var objects: BucketUpload.Counts?
        /// Whether nothing shows a schedule: no `--keep`, and no backup from an earlier night.
        var mayBeOneOff: Bool = false

        /// `earlier`: the destination's backups before this one.
        mutating func describe(_ plan: BackupPruning, after earlier: [Generation]) {
            foreignGenerations = earlier.count - plan.related.count
            (heldGenerations, protectedGenerations) = (plan.heldCount, plan.protectedCount)
            beginsSeries = marker.series != earlier.last?.marker.series ?? marker.series
            let night = (marker.createdSeconds ?? 0) - 20 * 3_600
            mayBeOneOff = plan.related.allSatisfy { $0.marker.createdSeconds ?? 0 > night }
        }
    }

    /// Where and how a backup is written.
    private struct Destination {
        let path: String
        /// The directory that the user named.
        let name: String
        let series: BackupSeries
        let room: BackupRoom
        /// nil for a single backup.
        var keeping: Keeping?
    }

    let source: BackupSource

    /// Adds a dated backup to a bucket or a directory. A directory that holds a single backup, or the
    /// beginning of one, is brought up to date in place unless `keeping` is given.
    func make(at path: String, keeping: Keeping?, verifies: Bool) throws -> Result {
        var result: Result
        if Bucket.isURL(path) {
            result = try upload(to: path, keeping, readsAll: verifies)
        } else if keeping == nil, try Self.holdsSingleBackup(path) {
            result = try update(path, verifies: verifies)
        } else {
            result = try add(to: path, keeping)
        }
        if keeping != nil { result.mayBeOneOff = false }
        return result
    }

    private static func holdsSingleBackup(_ path: String) throws -> Bool {
        if BackupMarker(in: path) != nil { return true }
        return try Generations.newest(in: path) == nil
            && StoreDirectory.names(in: path).contains {
                BackupFiles.isOwn($0) && $0 != BackupFiles.lock
            }
    }

    /// Makes and checks a whole backup in a temporary directory.
    func stage(
        _ log: SealedLog, in path: String, named name: String, _ series: BackupSeries,
        _ keeping: Keeping
    ) throws -> Result {
        try SmallFile.createDirectory(path)
        try log.requireContinuing(path, named: name)
        let room = try BackupRoom(path, cluster: source.status())
        let destination = Destination(
            path: path, name: name, series: series, room: room, keeping: keeping)
        let needed = room.estimate(log.archive, base: nil)
        do {
            guard room.shortfall(for: needed.low) == 0 else {
                throw SystemError(call: "write \(path)", code: DiskError.noSpace)
            }
            let target = try BackupTarget(path, named: name)
            target.segmentsAreElsewhere = true
            var result = try copy(log, to: target, destination)
            try verify(target, destination, &result, removing: { _ in }, mended: { _ in })
            result.isOnServerDisk = false
            return result
        } catch  where BackupRoom.isOutOfSpace(error) {
            try? BackupFiles.removeOwn(in: path)
            throw room.failure(
                of: "the temporary copy of a backup", needing: room.raised(needed.high),
                advice: "name a directory on another disk in TMPDIR")
        }
    }

    /// Brings the one backup in the directory up to date.
    private func update(_ path: String, verifies: Bool) throws -> Result {
        let target = try BackupTarget(path, named: path)
        let log = try SealedLog(source, continuing: path)
        let room = try BackupRoom(path, cluster: source.status())
        let destination = Destination(
            path: path, name: path, series: BackupMarker(in: path)?.series ?? .first, room: room)
        let needed = room.estimate(log.archive, base: path)
        do {
            guard room.fits(needed.low, resuming: path) else {
                try log.requireContinuing(path, named: path)
                throw SystemError(call: "write \(path)", code: DiskError.noSpace)
            }
            var result = try copy(log, to: target, destination)
            if verifies || result.copied.pruningError != nil {
                try verify(target, destination, &result, removing: { _ in }, mended: { _ in })
            }
            return result
        } catch {
            if !Self.isResumable(error) { target.discardFetched() }
            throw BackupRoom.isOutOfSpace(error)
                ? room.failure(needing: room.raised(needed.high)) : error
        }
    }

    /// Makes another dated backup, and removes what `keeping` does not keep.
    private func add(to path: String, _ given: Keeping?) throws -> Result {
        var generations = try Generations(path)
        let keeping = try given ?? Keeping(continuing: generations.all, in: path)
        let base = generations.newestPath
        let log = try SealedLog(source, continuing: base)
        let series = try BackupSeries.choose(
            for: log.archive, after: generations.all, in: path, named: path, now: .now)
        let beginsSeries = series != generations.all.last?.marker.series ?? series
        let room = try BackupRoom(path, cluster: source.status())
        let destination = Destination(
            path: generations.attemptPath, name: path, series: series, room: room, keeping: keeping)
        func pruning(_ all: [Generation]) -> BackupPruning {
            BackupPruning(all, in: path, adding: log.archive, to: series, keeping, now: .now)
        }
        let estimate = room.estimate(log.archive, base: base)
        let unshared = generations.unsharedBytes
        var needed = estimate.high + unshared
        var removed = 0
        var fits = room.fits(estimate.low + unshared, resuming: destination.path)
        if !fits {
            generations.discardAttempt()
            fits = room.shortfall(for: estimate.low + unshared) == 0
        }
        // Each further round removes a backup, or throws.
        while true {
            if !fits {
                if let base, !beginsSeries { try log.requireContinuing(base, named: path) }
                removed += try generations.remove(
                    pruning(generations.all).makingRoom(for: needed, in: room))
                try room.waitUntilFreed(for: needed)
            }
            guard var result = try attempt(log, in: generations, destination) else {
                (needed, fits) = (room.raised(needed), false)
                continue
            }
            let plan = pruning(generations.all)
            result.describe(plan, after: generations.all)
            result.generation = try generations.finish(now: .now).name
            let expired = try DirectoryPieces(path: path).dispensable(
                plan.expired, after: result.marker)
            result.removedGenerations = removed + (try generations.remove(expired))
            result.generations = generations.all.count - result.foreignGenerations
            return result
        }
    }

    /// Copies and verifies the next dated backup. nil if the room ran out.
    private func attempt(
        _ log: SealedLog, in generations: borrowing Generations, _ destination: Destination
    ) throws -> Result? {
        do {
            try generations.begin(cluster: log.archive.clusterID, in: destination.room)
            let target = try BackupTarget(destination.path, named: destination.name)
            if let base = generations.newestPath { target.share(log.archive, with: base) }
            var result = try copy(log, to: target, destination)
            var sharing: [String: [Generation]] = [:]
            try verify(target, destination, &result) { name in
                sharing[name] = generations.sharing(name)
            } mended: { name in
                try generations.mend(name, in: sharing[name] ?? [])
            }
            return result
        } catch {
            if !Self.isResumable(error) { generations.discardAttempt() }
            guard BackupRoom.isOutOfSpace(error) else { throw error }
            return nil
        }
    }

    /// After a lost connection the copied part stays, or a backup over a bad line might never finish.
    private static func isResumable(_ error: any Error) -> Bool {
        (error as? CommandFailure)?.code == .notReady
    }

    private func copy(
        _ log: SealedLog, to target: BackupTarget, _ destination: Destination
    ) throws -> Result {
        target.reserve(destination.room.reservedBytes)
        try target.take(from: source, through: log.index, checkpoint: log.checkpoint)
        let marker = try target.finish(series: destination.series, keeping: destination.keeping)
        if log.checkpoint == nil {
            StandardStream.error.write(
                "daybook: warning: the cluster returned no signed checkpoint, so the backup has an "
                    + "older one or none. If this persists, run `daybook doctor`\n")
        }
        return Result(
            marker: marker, copied: target.copied, needsTargetKey: log.needsTargetKey,
            isOnServerDisk: destination.room.isOnServerDisk)
    }

    static func damage(in path: String) throws(CommandFailure) -> [FileReport] {
        try StoreInspection(StoreDirectory(path), .full).requireFiles().damaged
    }

    /// Reads every byte. What is damaged is copied anew, once, and stays until its replacement is there.
    ///
    /// `removing` and `mended` are told the names of damaged files that others may share, before and behind that.
    private func verify(
        _ target: BackupTarget, _ destination: Destination, _ result: inout Result,
        removing: (String) -> Void,
        mended: (String) throws -> Void
    ) throws {
        let (path, name) = (destination.path, destination.name)
        let damaged = try Self.damage(in: path)
        result.repaired = damaged.map(\.file)
        guard !damaged.isEmpty else {
            guard let error = result.copied.pruningError else { return }
            return Warnings.print(
                "daybook: warning: the Merkle tree in \(name) was not pruned (\(error)). Remove the "
                    + "files `tree` and `tree.*`, and the next run rebuilds them")
        }
        let shared = damaged.map(\.file).filter {
            FileName.segment(named: $0) != nil || $0.hasSuffix(".state")
        }
        shared.forEach(removing)
        // A damaged tree is made again from the segments. Small files are written by each run.
        if damaged.contains(where: { BackupFiles.isTree($0.file) }) {
            for file in try SmallFile.names(in: path) where BackupFiles.isTree(file) {
                try Links.remove("\(path)/\(file)")
            }
        }
        target.replace(shared)
        let again = try copy(SealedLog(source, continuing: path), to: target, destination)
        result.marker = again.marker
        result.copied.segments += again.copied.segments
        result.copied.bytes += again.copied.bytes
        result.copied.refusedNodes += again.copied.refusedNodes
        if let still = try Self.damage(in: path).first {
            throw CommandFailure(
                .refused,
                "\(path)/\(still.file) is damaged even after copying it again "
                    + "(\(still.damage.first?.reason ?? "")). Check this disk, and run "
                    + "`daybook verify` on the nodes")
        }
        for name in shared { try mended(name) }
    }
}

extension BackupRun.Result {
    func text(_ path: String) -> String {
        let root = objects == nil ? path : BackupRecorder.destination(path)
        let place = generation.map { "\(root)/\($0)" } ?? path
        var text = "\(place): \(marker.events) of cluster \(marker.clusterID)\n"
        if let objects {
            text +=
                "\(Counted.text(objects.uploaded, "object")) uploaded "
                + "(\(ByteText.text(objects.uploadedBytes))), "
                + "\(Counted.text(objects.kept, "was", "were")) there already, "
                + "\(objects.readBack) read back\n"
                + objects.damaged.map { "\(root)/\($0) was damaged, and is uploaded anew\n" }
                .joined()
        } else {
            text +=
                "\(Counted.text(copied.segments, "segment")) copied "
                + "(\(ByteText.text(copied.bytes))), "
                + "\(Counted.text(copied.kept, "was", "were")) there already, "
                + "\(copied.removed) removed\n"
        }
        if let repaired {
            text +=
                repaired.isEmpty
                ? "verified\(objects == nil ? "" : " before the upload"): no file is damaged\n"
                : "verified: \(repaired.joined(separator: ", ")) "
                    + "\(repaired.count == 1 ? "was" : "were") damaged and copied anew; check this disk\n"
        }
        if generation != nil {
            text += "\(Counted.text(generations, "backup")) kept, \(removedGenerations) removed\n"
        }
        if heldGenerations > 0 {
            text +=
                "\(Counted.text(heldGenerations, "older backup")) held back: the clock jumped, or "
                + "runs were missed. Later runs remove them\n"
        }
        if beginsSeries { text += "after a restore, this backup begins a new series\n" }
        if protectedGenerations > 0 {
            text +=
                "\(Counted.text(protectedGenerations, "backup")) from before a restore held back "
                + "until this series is \(BackupSeries.graceDays) days old\n"
        }
        if foreignGenerations > 0 {
            text +=
                "\(Counted.text(foreignGenerations, "backup")) of another store left alone: "
                + "--keep removes only this store's\n"
        }
        if isUploaded {
            text += "uploaded: --pipe took the whole backup; its copy was not read back\n"
        }
        if needsTargetKey {
            text +=
                "not in the backup: the key of stored targets, mail and sign-in. Keep a gateway's "
                + "genesis.target-key (after a restore: DIR.target-key) for `restore --target-key`\n"
        }
        return text
    }

    var json: [UInt8] {
        let refusedNodes: [String] = Set(copied.refusedNodes).sorted().map { "\($0)" }
        var object: JSONObject = [
            "cluster_id": "\(marker.clusterID)", "next_sequence": marker.nextSequence,
            "last_index": marker.lastIndex, "segments_copied": copied.segments,
            "bytes_copied": copied.bytes, "segments_kept": copied.kept,
            "segments_removed": copied.removed, "needs_target_key": needsTargetKey ? true : nil,
            "repaired": repaired, "nodes_refused": refusedNodes.isEmpty ? nil : refusedNodes,
            "uploaded": isUploaded ? true : nil,
        ]
        if let objects {
            object += [
                "objects_uploaded": objects.uploaded, "bytes_uploaded": objects.uploadedBytes,
                "objects_kept": objects.kept, "objects_read_back": objects.readBack,
                "objects_damaged": objects.damaged,
            ]
        }
        if let generation {
            object += [
                "series": marker.series.number, "backup": generation, "backups_kept": generations,
                "backups_removed": removedGenerations, "backups_held_back": heldGenerations,
            ]
        }
        return object.jsonLine
    }
}
