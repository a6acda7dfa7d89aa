import Bytes
package import CommandLine
import Linux
package import Records
package import Restoration

/// `--until TIME`: finds the backup that has the log as it was then, and the sequence at which to cut it.
///
/// The oldest such backup counts, because later ones lack what was compacted or has expired since.
package struct RestoreMoment {
    package let time: Timestamp
    package let backup: OpenedBackup
    package let cut: TimeCut

    /// The time in `--until`; nil without the flag, and if it has a sequence.
    package static func time(in arguments: Arguments) throws(UsageError) -> Timestamp? {
        guard let text = arguments.value("until"), UInt64(text) == nil else { return nil }
        return try TypedTimes(arguments).pastMoment(text, in: "until")
    }

    /// Call `backup.close` afterwards. `failure` describes an error in the backup that it is given.
    package static func find(
        _ time: Timestamp, in path: String, open: (String) throws -> OpenedBackup,
        failure: (RestorationFailure, String) -> CommandFailure
    ) throws -> RestoreMoment {
        var best: RestoreMoment?
        defer { best?.backup.close() }
        for candidate in try candidates(in: path, from: time) {
            let backup = try open(candidate)
            let cut: TimeCut
            do throws(RestorationFailure) {
                let store = backup.directory
                cut = try TimeCut(at: time, on: store.disk, isNode: !store.isBackup)
            } catch {
                backup.close()
                throw failure(error, candidate)
            }
            // Sequences cannot be compared across a restore, but times can.
            if cut.lastKeptAt ?? .absent > best?.cut.lastKeptAt ?? .absent {
                best?.backup.close()
                best = RestoreMoment(time: time, backup: backup, cut: cut)
            } else {
                backup.close()
            }
            if cut.logEnd >= time { break }
        }
        guard let found = best else {
            throw CommandFailure(
                .refused, "\(path) has no event that was recorded before \(RFC3339.text(time))")
        }
        best = nil
        return found
    }

    /// The dated backups from the one whose pieces may reach `time` on.
    private static func candidates(in path: String, from time: Timestamp) throws -> [String] {
        var (folder, dated) = (path, [Generation]())
        var pieces: any PieceStore = DirectoryPieces(path: path)
        if Bucket.isURL(path) {
            let backups = try BucketBackups(path)
            // This throws if the newest is damaged, so that no older one takes its place in silence.
            _ = try backups.chosen()
            (folder, pieces) = (backups.bucket.url, BucketPieces(bucket: backups.bucket))
            if backups.named == nil { dated = backups.all.map(\.generation) }
        } else if BackupMarker(in: path) == nil {
            dated = Generations.list(path)
        }
        guard !dated.isEmpty else { return [path] }
        let last = dated.lastIndex { RFC3339.timestamp($0.marker.createdAt) ?? time <= time } ?? 0
        let first = try pieces.furthest(among: Array(dated[...last])) ?? dated[last]
        return dated.drop { $0 != first }.map { "\(folder)/\($0.name)" }
    }

    /// A line that says how the time was read.
    package var text: String {
        let start = "until: \(RFC3339.text(time)), which is sequence \(cut.until)"
        let last = RFC3339.text(cut.lastKeptAt ?? time)
        return "\(start). The last restored event was recorded at \(last)"
            + (cut.logEnd < time
                ? ", and the backups have no later one before that moment\n" : "\n")
    }
}
