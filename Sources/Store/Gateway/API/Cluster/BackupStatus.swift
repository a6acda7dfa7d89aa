package import Diagnosis
package import Ledger
package import Records

/// Makes the member `backups` of the cluster's status, and its metrics.
package enum BackupStatus {
    package static func view(_ book: BackupBook, now: Timestamp) -> BackupsView {
        var view = BackupsView()
        (view.isWatched, view.restoredAt) = (book.isWatched, book.restoredAt)
        // Without regular backups, the newest of the others stands for them all.
        let newest =
            book.rows.contains(where: \.isRegular) ? nil : book.rows.last { $0.lastSuccess != nil }
        view.destinations = book.rows.reversed().map {
            destination($0, canBeLate: $0.isRegular || $0 == newest, now: now)
        }
        return view
    }

    private static func destination(
        _ row: BackupRow, canBeLate: Bool, now: Timestamp
    ) -> BackupsView.Destination {
        var view = BackupsView.Destination()
        (view.name, view.host) = (row.last.destination, row.last.host)
        view.directory = row.last.directory
        (view.isRegular, view.isService) = (row.isRegular, row.trigger == .service)
        if let reason = row.last.failure { (view.failedAt, view.failure) = (row.last.time, reason) }
        guard let time = row.lastSuccess?.time, let backup = row.lastSuccess?.success else {
            return view
        }
        (view.succeededAt, view.lastSequence) = (time, backup.lastSequence)
        (view.isVerified, view.isUploaded) = (backup.isVerified, backup.isUploaded)
        view.isOnServerDisk = backup.isOnServerDisk
        if backup.keep > 0 { view.keep = "\(backup.keep)\(backup.keepsDays ? "d" : "")" }
        let (gaps, day) = (row.gaps, BackupRow.day)
        if canBeLate { view.lateAt = row.lateAt }
        if view.isService || !gaps.isEmpty {
            let interval = gaps.isEmpty ? day : gaps.reduce(0, +) / gaps.count
            let count = max(Int(backup.keep), 1)
            // A bucket loses the files of a removed backup one run later.
            let delay = view.name.hasPrefix("s3://") ? interval : 0
            view.keptUntil = now.advanced(
                byMicroseconds: delay
                    + (backup.keepsDays ? count * day + interval : count * interval))
        }
        return view
    }

    /// Without `showsNames`, destinations are numbered.
    package static func appendMetrics(
        _ book: BackupBook?, showsNames: Bool, to output: inout [UInt8]
    ) {
        guard let rows = book?.rows, !rows.isEmpty else { return }
        var text = Exposition()
        func gauge(_ name: String, _ help: String, _ value: (BackupRow) -> Int64) {
            text.metric(name, "gauge", help)
            for (number, row) in zip(1..., rows) {
                text.sample(label(showsNames ? row.last.destination : "\(number)"), value(row))
            }
        }
        gauge("daybook_cluster_backup_timestamp_seconds", "End of the last good backup, or 0.") {
            ($0.lastSuccess?.time.microseconds ?? 0) / 1_000_000
        }
        gauge("daybook_cluster_backup_failed", "Whether the last run failed.") {
            $0.last.failure == nil ? 0 : 1
        }
        gauge("daybook_cluster_backup_verified", "Whether the last good backup was verified.") {
            $0.lastSuccess?.success?.isVerified == true ? 1 : 0
        }
        gauge("daybook_cluster_backup_uploaded", "Whether the last good backup was uploaded.") {
            $0.lastSuccess?.success?.isUploaded == true ? 1 : 0
        }
        output += text.text.utf8
    }

    static func label(_ destination: String) -> String {
        let escaped = destination.unicodeScalars.map {
            $0 == "\\" || $0 == "\"" ? "\\\($0)" : "\($0)"
        }
        return "{destination=\"\(escaped.joined())\"}"
    }
}
