import Bytes
import Diagnosis
import Linux
import Records
import SegmentInspection
import SegmentLog

/// What a backup, or a directory of dated ones, shows of trouble by a quick look.
struct BackupExamination {
    /// Age at which the newest backup is late: a night was missed.
    private static let lateMicroseconds = 36 * 3_600 * 1_000_000

    private let path: String
    private let generations: [Generation]
    private let marker: BackupMarker

    /// nil where there is no backup.
    init?(_ path: String) {
        self.path = path
        generations = Generations.list(path)
        guard let marker = generations.last?.marker ?? BackupMarker(in: path) else { return nil }
        self.marker = marker
    }

    func diagnosis(now: Timestamp) throws(CommandFailure) -> DoctorReport {
        let newest = Generations.newest(in: path).map { "\(path)/\($0)" } ?? path
        let word = ShellWord.quoted(newest)
        var findings: [Finding] = []
        if let failure = LastFailure(in: path) {
            findings.append(
                Finding(
                    name: "backup-failed",
                    problem: "The last backup run, at \(failure.time), failed: \(failure.reason).",
                    meaning: "This backup, or its copy elsewhere, lacks the newest events.",
                    command: "journalctl -u daybook-backup -n 50"))
        }
        if !generations.isEmpty, BackupMarker(in: path) != nil { findings.append(mixedBackups) }
        if marker.createdAt < RFC3339.text(now.advanced(byMicroseconds: -Self.lateMicroseconds)) {
            findings.append(
                Finding(
                    name: "backup-late",
                    problem: "The last backup in \(path) was made at \(marker.createdAt).",
                    meaning: "Events recorded since then are not in this backup.",
                    command: "journalctl -u daybook-backup -n 50"))
        }
        let first: FileReport? = try damage(in: newest)
        if let first, first.isStray {
            findings.append(DirectoryExamination.stray(first.file, in: newest))
        } else if let first {
            let reason = first.damage.first.map { SegmentVerifyCommand.text($0) } ?? ""
            findings.append(
                Finding(
                    name: "files-damaged",
                    problem: "\(newest)/\(first.file) is damaged (\(reason)).",
                    meaning:
                        "A restore from it may fail. The next `daybook backup` with --verify or "
                        + "--keep copies the file again if the cluster still has it. The "
                        + "command lists all damage.",
                    command: "daybook verify \(word)"))
        }
        let count = generations.isEmpty ? "a backup" : Counted.text(generations.count, "backup")
        return DoctorReport(
            lookedAt: [
                "\(path): \(count), the newest of \(marker.createdAt) with \(marker.events); its age, and the "
                    + "beginnings and sizes of its files (every byte: `daybook verify \(word)`)"
            ], findings: findings)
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

    private func damage(in path: String) throws(CommandFailure) -> FileReport? {
        let directory = try InspectedDirectory(path)
        var first: FileReport?
        do throws(DiskError) {
            var verification = Verification(disk: directory.disk, isNode: false)
            try verification.runQuickly { first = first ?? $0 }
            if first == nil, let note = try SignedNote.load(from: directory.disk),
                note.checkpoint == nil
            {
                let reason: String = "not signed with \(TreeCheck.keyName), or the key is missing"
                first = FileReport(
                    TreeCheck.checkpointName, note.note.count, "what was signed",
                    [Damage(0..<note.note.count, reason)])
            }
        } catch { throw directory.failure(error) }
        return first
    }
}
