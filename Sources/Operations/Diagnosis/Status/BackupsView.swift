package import Records

/// The cluster's record of its backups. Only the cluster's administrators see it.
package struct BackupsView: StatusObject {
    /// The members from `succeededAt` to `keptUntil` describe the last good backup.
    package struct Destination: StatusObject {
        /// `HOST:DIRECTORY`.
        package var name: String = ""
        package var host: String = ""
        package var directory: String = ""
        package var isRegular: Bool = false
        /// Whether the package's service makes these backups.
        package var isService: Bool = false
        package var succeededAt: Timestamp?
        package var lastSequence: UInt64?
        package var isVerified: Bool = false
        package var isUploaded: Bool = false
        package var isOnServerDisk: Bool = false
        /// The value of `--keep`.
        package var keep: String?
        /// The time by which later runs will have removed it; nil if none are expected.
        package var keptUntil: Timestamp?
        /// Set while the last run is a failure.
        package var failedAt: Timestamp?
        package var failure: String?
        package var lateAt: Timestamp?

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("destination", &name)
            coder.member("host", &host)
            coder.member("directory", &directory)
            coder.member("regular", &isRegular)
            coder.member("service", &isService)
            coder.optional("succeeded_at", &succeededAt)
            coder.optional("last_sequence", &lastSequence)
            coder.member("verified", &isVerified)
            coder.member("uploaded", &isUploaded)
            coder.member("same_disk", &isOnServerDisk)
            coder.optional("keep", &keep)
            coder.optional("kept_until", &keptUntil)
            coder.optional("failed_at", &failedAt)
            coder.optional("failure", &failure)
            coder.optional("late_at", &lateAt)
        }
    }

    /// A destination that follows the log.
    package struct Copy: StatusObject {
        package var name: String = ""
        /// The time of the first report of a writer.
        package var since: Timestamp = .absent
        /// The host that writes it; nil if no writer runs.
        package var writer: String?
        /// Every event through this one is copied.
        package var lastSequence: UInt64?
        /// 0 if the copy lacks no event, and nil if that is unknown.
        package var ageSeconds: UInt64?
        /// The time of the oldest committed event that it lacks.
        package var lacksSince: Timestamp?
        /// Set from the first failure until the next success.
        package var failedAt: Timestamp?
        package var failure: String?

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("destination", &name)
            coder.member("since", &since)
            coder.optional("writer", &writer)
            coder.optional("last_sequence", &lastSequence)
            coder.optional("age_seconds", &ageSeconds)
            coder.optional("lacks_since", &lacksSince)
            coder.optional("failed_at", &failedAt)
            coder.optional("failure", &failure)
        }
    }

    package var isWatched: Bool = true
    /// Whether the gateway's host has the package's timer.
    package var hasTimer: Bool = false
    package var restoredAt: Timestamp?
    /// Earlier backups may be missing from the record, because older rules kept none.
    package var recordedSince: Timestamp?
    /// The destination that reported last is the first.
    package var destinations: [Destination] = []
    /// nil if no destination follows the log.
    package var copies: [Copy]?
    /// Sentences from `BackupFindings`, for the console.
    package var advice: [String] = []
    package var erasureNote: String?

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("watched", &isWatched)
        coder.member("has_timer", &hasTimer)
        coder.optional("restored_at", &restoredAt)
        coder.optional("recorded_since", &recordedSince)
        coder.member("destinations", &destinations)
        coder.optional("copies", &copies)
        coder.member("advice", &advice)
        coder.optional("erasure_note", &erasureNote)
    }

    /// The destinations of backups and of copies, each once.
    package var names: [String] {
        let known = destinations.map(\.name)
        return known + (copies ?? []).map(\.name).filter { !known.contains($0) }
    }

    package var hasBackup: Bool { destinations.contains { $0.succeededAt != nil } }
}
