package import ClusterClient
package import Diagnosis
package import Ledger
import PeerWire
package import Records

/// Makes the member `backups.copies` of the cluster's status, and its metrics.
package enum CopyStatus {
    /// Returns nil if no destination follows the log.
    package static func views(
        _ book: CopyBook, _ nodes: [ClusterClient.Node], now: Timestamp
    ) -> [BackupsView.Copy]? {
        guard !book.rows.isEmpty else { return nil }
        let uncopied = nodes.flatMap { $0.status?.uncopied ?? [] }
        let logEnd = ClusterTopology(nodes).leader?.nextSequence
        return book.rows.map { row in
            var view = BackupsView.Copy()
            (view.name, view.since) = (row.destination, row.since)
            view.writer = row.holder == nil ? nil : row.host
            view.lastSequence = row.until == .zero ? nil : row.until.value - 1
            (view.failure, view.failedAt) = (row.failure, row.failedAt)
            view.lacksSince = uncopied.filter { $0.sequence == row.until }.map(\.recordedAt).min()
            if let time = view.lacksSince {
                // The age is rounded up, so that 0 means that the copy lacks nothing.
                view.ageSeconds = UInt64(max(time.microseconds(until: now), 0) / 1_000_000 + 1)
            } else if let logEnd, logEnd <= row.until {
                view.ageSeconds = 0
            }
            return view
        }
    }

    /// An unknown age has no sample. Without `showsNames`, destinations are numbered.
    package static func appendMetrics(
        _ copies: [BackupsView.Copy]?, showsNames: Bool, to output: inout [UInt8]
    ) {
        guard let copies else { return }
        var text = Exposition()
        func gauge(_ name: String, _ help: String, _ value: (BackupsView.Copy) -> UInt64?) {
            text.metric(name, "gauge", help)
            for (number, copy) in zip(1..., copies) {
                guard let value = value(copy) else { continue }
                text.sample(BackupStatus.label(showsNames ? copy.name : "\(number)"), value)
            }
        }
        gauge(
            "daybook_cluster_copy_age_seconds",
            "Age of the oldest event that the copy lacks. Missing while unknown."
        ) {
            $0.ageSeconds
        }
        gauge("daybook_cluster_copy_failed", "Whether the writer's last attempt failed.") {
            $0.failure == nil ? 0 : 1
        }
        output += text.text.utf8
    }
}
