import Bytes
import JSON
import Linux
import Records
import SegmentInspection
import SegmentLog
import Transparency

/// One run of `daybook backup`.
struct BackupRun {
    struct Result {
        var marker: BackupMarker
        var copied: BackupTarget.Copied
        /// Whether the cluster stores targets, whose key is in no backup.
        var needsTargetKey: Bool = false
        /// Files that were damaged and copied anew; nil when nothing was verified.
        var repaired: [String]?
        /// Of dated backups: the new one's name, how many there are, and how many went.
        var generation: String?
        var generations = 1
        var removedGenerations = 0
        /// Backups that are too old by the clock, and stay because it may have jumped.
        var heldGenerations = 0
    }

    let source: BackupSource

    /// Brings the one backup in the directory up to date.
    func update(_ path: String, verifies: Bool) throws -> Result {
        if Generations.newest(in: path) != nil, BackupMarker(in: path) == nil {
            throw CommandFailure(
                .local,
                "\(path) holds dated backups: add --keep, or use a separate directory for a single "
                    + "backup")
        }
        var result = try copy(to: path, named: path)
        if verifies || result.copied.pruningError != nil {
            try verify(path, named: path, &result) { _ in
            } mended: { _ in
            }
        }
        return result
    }

    /// Makes another dated backup, and removes what `keeping` does not keep once that is good.
    func add(to path: String, _ keeping: Keeping) throws -> Result {
        var generations = try Generations(path)
        let place = try generations.begin()
        var result = try copy(to: place, named: path)
        var shared: [(name: String, generations: [Generation])] = []
        try verify(place, named: path, &result) { name in
            shared.append((name, generations.sharing(name)))
        } mended: { name in
            for file in shared where file.name == name {
                try generations.mend(name, in: file.generations)
            }
        }
        result.generation = try generations.finish(now: Timestamp.now).name
        result.removedGenerations = try generations.prune(keeping, now: Timestamp.now)
        result.generations = generations.all.count
        result.heldGenerations = keeping.superfluous(generations.all, now: Timestamp.now).count
        return result
    }

    private func copy(
        to path: String, named name: String, replacing damaged: [String] = []
    ) throws -> Result {
        var target = try BackupTarget(path, named: name, replacing: damaged)
        // In front of the SEAL: the backup has all of its events.
        let checkpoint = try source.checkpoint()
        let previous: SignedNote? = target.storedCheckpoint
        if previous?.checkpoint?.origin == checkpoint?.checkpoint?.origin,
            previous?.checkpoint?.root != checkpoint?.checkpoint?.root
        {
            source.anchor(previous, as: .previous)
        }
        source.anchor(checkpoint, as: .checkpoint)
        let sealed = try source.seal()
        try target.take(from: source, through: sealed.index, checkpoint: checkpoint)
        let marker = try target.finish()
        if checkpoint == nil {
            StandardStream.error.write(
                "daybook: warning: the cluster returned no signed checkpoint, so the backup has an "
                    + "older one or none. If this persists, run `daybook doctor`\n")
        }
        return Result(
            marker: marker, copied: target.copied, needsTargetKey: sealed.needsTargetKey)
    }

    private static func damage(in path: String) throws(CommandFailure) -> [FileReport] {
        try StoreInspection(StoreDirectory(path), .full).requireFiles().damaged
    }

    /// Reads every byte. What is damaged is copied anew, once, and stays until its replacement is there.
    ///
    /// `removing` and `mended` are told the names of damaged files that others may share, before and behind that.
    private func verify(
        _ path: String, named name: String, _ result: inout Result, removing: (String) -> Void,
        mended: (String) throws -> Void
    ) throws {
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
        let again = try copy(to: path, named: name, replacing: shared)
        result.marker = again.marker
        result.copied.segments += again.copied.segments
        result.copied.bytes += again.copied.bytes
        result.copied.refusedNodes += again.copied.refusedNodes
        if let still = try Self.damage(in: path).first {
            throw CommandFailure(
                .refused,
                "\(path)/\(still.file) is damaged even after copying it again "
                    + "(\(still.damage.first?.reason ?? "")). Check this disk, and run "
                    + "`daybook verify` on the nodes. Earlier backups were kept")
        }
        for name in shared { try mended(name) }
    }
}

extension BackupRun.Result {
    func text(_ path: String) -> String {
        let place = generation.map { "\(path)/\($0)" } ?? path
        var text =
            "\(place): \(marker.events) of cluster \(marker.clusterID)\n"
            + "\(Counted.text(copied.segments, "segment")) copied "
            + "(\(ByteText.text(copied.bytes))), "
            + "\(Counted.text(copied.kept, "was", "were")) there already, "
            + "\(copied.removed) removed\n"
        if let repaired {
            text +=
                repaired.isEmpty
                ? "verified: no file is damaged\n"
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
        if needsTargetKey {
            text +=
                "not in the backup: the key of stored targets, mail and sign-in. Keep a gateway's "
                + "genesis.target-key (after a restore: DIR.target-key) for `restore --target-key`\n"
        }
        return text
    }

    var json: [UInt8] {
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        object.member("cluster_id", "\(marker.clusterID)", to: &output)
        object.member("next_sequence", marker.nextSequence, to: &output)
        object.member("last_index", marker.lastIndex, to: &output)
        object.member("segments_copied", UInt64(copied.segments), to: &output)
        object.member("bytes_copied", UInt64(copied.bytes), to: &output)
        object.member("segments_kept", UInt64(copied.kept), to: &output)
        object.member("segments_removed", UInt64(copied.removed), to: &output)
        if needsTargetKey { object.member("needs_target_key", true, to: &output) }
        if let repaired { object.member("repaired", repaired, to: &output) }
        if !copied.refusedNodes.isEmpty {
            object.member(
                "nodes_refused", Set(copied.refusedNodes).sorted().map { "\($0)" }, to: &output)
        }
        if let generation {
            object.member("backup", generation, to: &output)
            object.member("backups_kept", UInt64(generations), to: &output)
            object.member("backups_removed", UInt64(removedGenerations), to: &output)
            object.member("backups_held_back", UInt64(heldGenerations), to: &output)
        }
        object.close(to: &output)
        return output + [0x0A]
    }
}
