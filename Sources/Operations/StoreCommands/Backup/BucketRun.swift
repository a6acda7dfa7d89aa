import CommandLine
import Linux
import Records
import SegmentLog

// A backup for a bucket is made in a temporary directory that has only the last backup's manifest and
// checkpoint, so the checks are the same. It copies every segment from the cluster, because the audit
// of removals and the tree read old ones.

extension BackupRun {
    /// Makes and checks a backup in a temporary directory, uploads it, and prunes the bucket.
    func upload(to url: String, _ given: Keeping?, readsAll: Bool) throws -> Result {
        let backups = try BucketBackups(url)
        let (bucket, generations) = (backups.bucket, backups.all.map(\.generation))
        guard backups.named == nil else {
            throw UsageError("that URL names one backup: back up to \(bucket.url)")
        }
        let keeping = try given ?? Keeping(continuing: generations, in: bucket.url)
        let scratch = try ScratchDirectory()
        defer { scratch.remove() }
        let described = try Self.describe(backups, in: scratch.path)
        let log = try SealedLog(
            source, continuing: generations.last.flatMap { described[$0.marker.clusterID] })
        let series = try BackupSeries.choose(
            for: log.archive, after: generations, in: scratch.path, named: bucket.url, now: .now)
        let plan = BackupPruning(
            generations, in: scratch.path, adding: log.archive, to: series, keeping, now: .now)
        // The last backup's manifest and checkpoint make the copy refuse a log that does not continue it.
        let path = described[log.archive.clusterID] ?? "\(scratch.path)/\(Generations.unfinished)"
        var result = try stage(log, in: path, named: bucket.url, series, keeping)
        // The keys go first, so that no backup is without them. Their failure must not cost the backup.
        let keys = KeySaver(bucket)
        let saving = Swift.Result { try keys.save(cluster: log.archive.clusterID) }
        if result.needsTargetKey, keys.hasTargetKey(of: log.archive.clusterID) {
            result.needsTargetKey = false
        }
        var upload = try BucketUpload(path, result.marker, to: backups, readsAll: readsAll)
        result.generation = try upload.run().name
        result.objects = upload.counts
        result.describe(plan, after: generations)
        let clusters = Set(
            [log.archive.clusterID] + log.archive.segments.map(\.clusterID)
                + plan.related.map(\.marker.clusterID))
        var expired = plan.expired
        do {
            expired = try BucketPieces(bucket: bucket).dispensable(expired, after: result.marker)
            result.removedGenerations = try BucketPruning(bucket, now: .now)
                .remove(expired, from: backups, clusters: clusters)
        } catch {
            Warnings.print(
                "daybook: warning: the backup is good, but older ones were not removed whole, and "
                    + "keep erased events until a later run removes them: \(error)")
        }
        result.generations = plan.related.count + 1 - expired.count
        if case .failure(let error) = saving {
            throw CommandFailure(.local, "the backup is good, but \(keys.failure(error))")
        }
        return result
    }

    /// Downloads the manifest and checkpoint of each cluster's newest backup that has them intact,
    /// and returns their directories.
    private static func describe(_ backups: BucketBackups, in root: String) throws
        -> [Identifier: String]
    {
        var download = try BucketDownload(backups.bucket, into: root, sparesServer: false)
        var paths: [Identifier: String] = [:]
        for series in backups.series {
            for backup in series {
                let part = BucketBackup(
                    name: backup.name, marker: backup.marker,
                    files: backup.files.filter(\.isDescriptive))
                guard try download.files(of: part, where: { _ in true }).isEmpty else { continue }
                paths[backup.marker.clusterID] = download.path(of: backup)
                break
            }
        }
        return paths
    }
}
