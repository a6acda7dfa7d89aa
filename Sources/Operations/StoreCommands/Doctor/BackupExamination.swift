import Bytes
import CommandLine
import Crypto
import Diagnosis
import Linux
import Records
import Restoration
import SegmentLog

/// Whether the runs into a backup, or into a directory of dated ones, are on time and succeed.
struct BackupExamination {
    private let path: String
    /// The directory or the bucket that the user named.
    private let name: String
    private let generations: [Generation]
    private let marker: BackupMarker

    /// nil where there is no backup.
    init?(_ path: String) {
        (self.path, name) = (path, path)
        generations = Generations.list(path)
        guard let marker = generations.last?.marker ?? BackupMarker(in: path) else { return nil }
        self.marker = marker
    }

    /// `path` is the directory into which a bucket's `newest` backup was downloaded.
    init(_ url: String, _ generations: [Generation], newest: BucketBackup, in path: String) {
        (self.path, name) = (path, url)
        (self.generations, marker) = (generations, newest.marker)
    }

    /// `depth`: how much of the files was checked, in words.
    func diagnosis(now: Timestamp, depth: String) -> DoctorReport {
        var findings: [Finding] = []
        let journal = Installation.local.isContainer ? "" : "journalctl -u daybook-backup -n 50"
        if let failure = LastFailure(in: path) {
            findings.append(
                Finding(
                    name: "backup-failed",
                    problem: "The last backup run, at \(failure.time), failed: \(failure.reason).",
                    meaning: "This backup, or its copy elsewhere, lacks the newest events.",
                    command: journal))
        }
        if !generations.isEmpty, BackupMarker(in: path) != nil { findings.append(mixedBackups) }
        if let lateAt, lateAt < now {
            findings.append(
                Finding(
                    name: "backup-late",
                    problem: "The last backup in \(name) was made at \(marker.createdAt).",
                    meaning: "Events recorded since then are not in this backup.",
                    command: journal))
        }
        let count = generations.isEmpty ? "a backup" : Counted.text(generations.count, "backup")
        return DoctorReport(
            lookedAt: [
                "\(name): \(count), the newest of \(marker.createdAt) with \(marker.events); its age, and "
                    + depth
            ], findings: findings,
            warnings: roomWarnings + [Generations.strayLatest(in: path)].compactMap(\.self))
    }

    private var lateAt: Timestamp? {
        let state = (try? StoreDirectory(path)).flatMap { StoredSetup(readingStateOn: $0.disk) }
        let markers = generations.isEmpty ? [marker] : generations.map(\.marker)
        return (state?.backups ?? StoredBackups()).lateAt(
            in: BackupRecorder.recordedPath(name),
            madeAt: markers.compactMap { RFC3339.timestamp($0.createdAt) },
            isService: marker.isService)
    }

    /// A full disk may not even take the note of a failure.
    private var roomWarnings: [String] {
        // For a bucket, `path` is only a temporary directory.
        guard path == name, let room = try? DirectoryDisk(path: path, isReadOnly: true).room(),
            room.total > 0,
            room.free < BackupRoom.smallFileBytes
        else { return [] }
        return ["The disk of \(path) is full, so it has no free space for another backup."]
    }

    /// Whether the server's log continues the newest backup, as the next run will require.
    func comparison(withServerOf arguments: Arguments) -> DoctorReport {
        guard let known = Manifest(backup: generations.last.map { "\(path)/\($0.name)" } ?? path)
        else { return DoctorReport() }
        let question = "whether the server has the events of \(name)"
        do {
            let source = BackupSource(client: try HTTPClient(arguments), patienceSeconds: 0)
            let cluster = try source.status()
            guard cluster.clusterID == "\(known.clusterID)" else {
                return DoctorReport(warnings: [
                    "The newest backup in \(name) is of another server, or from before a restore."
                ])
            }
            let nodes = try source.nodes(archivedThrough: 0, excluding: [])
            guard let node = nodes.first(where: { $0.archivedThrough >= known.lastIndex.value })
            else {
                // The node that the backup came from may be down, and the others still archiving.
                let isCertain =
                    nodes.count == cluster.nodes.count || cluster.commit < known.lastIndex.value
                return isCertain
                    ? DoctorReport(findings: [rollback]) : DoctorReport(unseen: [question])
            }
            try FetchValidation.require(
                source.manifest(of: node, SHA256()), continues: known, named: path)
            return DoctorReport(lookedAt: [question])
        } catch is HistoryConflict {
            return DoctorReport(findings: [rollback])
        } catch {
            return DoctorReport(unseen: [question])
        }
    }

    private var rollback: Finding {
        Finding(
            name: "backup-ahead",
            problem:
                "The server lacks a part of the log in \(name): its files went back to an earlier copy.",
            meaning:
                "Events may be missing, and erased events and revoked tokens may be back. Backups "
                + "into this directory fail. Stop the server and restore the backup; DIR stands for "
                + "its data directory. It says how to get back the server's newer events.",
            command: "daybook restore \(ShellWord.quoted(name)) --data DIR --replace --keep-tokens")
    }

    /// Earlier releases wrote a single backup beside dated ones when --keep was left out.
    private var mixedBackups: Finding {
        let directory: String = (try? Paths.resolved(path)) ?? path
        let target: String = ShellWord.quoted(directory + "-nightly")
        return Finding(
            name: "backup-mixed", problem: "\(path) holds both a single backup and dated ones.",
            meaning:
                "`verify` and `restore` use the single one, and `backup --keep` fails. Move the "
                + "dated ones to a new directory, and use that with --keep.",
            command: "mkdir -m 700 \(target) && mv \(ShellWord.quoted(directory))/2*Z \(target)")
    }
}
