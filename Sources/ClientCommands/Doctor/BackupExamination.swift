import Bytes
import Diagnosis
import Linux
import Records

/// Whether the runs into a backup, or into a directory of dated ones, are on time and succeed.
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

    /// `depth`: how much of the files was checked, in words.
    func diagnosis(now: Timestamp, depth: String) -> DoctorReport {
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
        let count = generations.isEmpty ? "a backup" : Counted.text(generations.count, "backup")
        return DoctorReport(
            lookedAt: [
                "\(path): \(count), the newest of \(marker.createdAt) with \(marker.events); its age, and "
                    + depth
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
}
