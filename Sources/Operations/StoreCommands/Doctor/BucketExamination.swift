import Bytes
import CommandLine
import Diagnosis
import Records

/// `daybook doctor s3://…`: whether the newest backup is whole and on time, and erasures reach the bucket.
enum BucketExamination {
    /// `server`: the arguments that reach a serving cluster, with which the backup is compared.
    static func report(_ url: String, server: Arguments?) throws -> DoctorReport {
        let backups = try BucketBackups(url)
        let (bucket, newest) = (backups.bucket, try backups.chosen())
        let scratch = try ScratchDirectory()
        defer { scratch.remove() }
        var download = try BucketDownload(bucket, into: scratch.path, sparesServer: true)
        let readsAll = newest.byteCount <= StoreInspection.quickBytes
        let damage = try download.files(of: newest) {
            readsAll || $0.isDescriptive || StoredFile(named: $0.name) == .state
        }
        let generations = backups.all.map(\.generation).prefix { $0.name != newest.name }
        let examination = BackupExamination(
            bucket.url, generations + [newest.generation], newest: newest, in: scratch.path)
        var report = examination.diagnosis(
            now: .now, depth: readsAll ? "the digests of its files" : "the sizes of its files")
        report.unseen.append(
            "its events and the entries after it. `daybook verify \(ShellWord.quoted(bucket.url))` checks them"
        )
        if let first = damage.first {
            report.findings.append(
                Finding(
                    name: "backup-damaged",
                    problem: first + (damage.count > 1 ? ", and \(damage.count - 1) more." : "."),
                    meaning: "The newest backup cannot be restored whole. While the server runs, "
                        + "the command uploads what is damaged again.",
                    command: "daybook backup \(ShellWord.quoted(bucket.url)) --verify"))
        }
        report.findings += try BucketPieces(bucket: bucket)
            .gaps(after: newest.generation, in: bucket.url)
        report.warnings += backups.broken.map {
            "\(bucket.url)/\($0.key), the record of a backup, is missing or damaged."
        }
        report.add(versions(of: bucket))
        report.add(try SavedKeys.report(in: bucket, of: newest.marker.clusterID))
        if let server { report.add(examination.comparison(withServerOf: server)) }
        return report
    }

    private static func versions(of bucket: Bucket) -> DoctorReport {
        do {
            guard try bucket.keepsDeletedObjects() else { return DoctorReport() }
        } catch {
            return DoctorReport(unseen: ["whether the bucket keeps deleted objects (\(error))"])
        }
        let finding = Finding(
            name: "bucket-keeps-versions",
            problem: "\(bucket.url) is versioned, and no lifecycle rule removes its old versions.",
            meaning: "Deleted backups only become hidden, so erased events stay in the bucket for "
                + "ever. Add a rule with NoncurrentVersionExpiration: see docs/guides/backup.md.",
            command: "")
        return DoctorReport(findings: [finding])
    }
}
