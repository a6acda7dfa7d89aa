import Bytes
import Records

/// Finds backups that are missing, failed or late, and words the advice about backups.
package struct BackupFindings {
    /// The age of events at which the first backup is missed: a day, and time for a nightly run.
    private static let firstBackupMicroseconds: Int = 26 * 3_600_000_000
    private static let startTimer: String =
        "sudo systemctl enable --now daybook-backup.timer && sudo systemctl start daybook-backup"

    private let examination: ClusterExamination
    private let backups: BackupsView
    private var installation: Installation { examination.installation }

    /// Returns nil if the status does not show backups, or none are due.
    package init?(_ examination: ClusterExamination) {
        guard let backups = examination.view.backups, !examination.view.isRehearsal else {
            return nil
        }
        (self.examination, self.backups) = (examination, backups)
    }

    var findings: [Finding] {
        guard backups.isWatched else { return [] }
        let found = backups.destinations.filter { !isOnFormerMember($0) }
            .compactMap { failure(of: $0) ?? lateness(of: $0) }
        guard firstBackupIsLate == true else { return found }
        return found + [
            Finding(
                .backupMissing, problem: absence,
                meaning: "If Daybook's disks are lost, so are its events. \(scheduleAdvice)"
                    + "If you back up by other means, run `daybook settings watch_backups=false`.",
                host: usesTimer ? "the server" : nil, command: firstBackup)
        ]
    }

    /// Risks that need no message.
    package var advice: [String] {
        guard backups.isWatched else { return [] }
        if firstBackupIsLate == false {
            guard backups.recordedSince == nil else {
                return [
                    "\(absence) A scheduled one appears after its next run. To make one now, "
                        + "run `\(firstBackup)`."
                ]
            }
            return ["\(absence) \(scheduleAdvice)To make one now, run `\(firstBackup)`."]
        }
        let regular = backups.destinations.filter { $0.isRegular && $0.succeededAt != nil }
        if let bucket = regular.first(where: { $0.isService && $0.name.hasPrefix("s3://") }),
            let rules = examination.view.upgrade?.rules,
            LogRules(rawValue: UInt32(clamping: rules))?.recordsCopies == false
        {
            return [
                "Until `daybook upgrade finish`, \(bucket.name) gets only nightly backups, and "
                    + "lacks the events since the last one."
            ]
        }
        guard let first = regular.first, examination.nodes.count == 1,
            regular.allSatisfy({ $0.isOnServerDisk && !$0.isUploaded })
        else { return [] }
        let remedy =
            first.isService
            ? installation.makesBackups
                ? "Put \(first.directory) on"
                : "Set BACKUP_DIRECTORY in \(Installation.settingsDirectory)/backup.conf to"
            : "Back up to"
        return [
            "The backups in \(first.directory) are on the same disk as the events, and would be "
                + "lost with it. \(remedy) another disk, or copy them to another host."
        ]
    }

    /// Says how long backups keep events that are erased now; nil if none is known.
    package var erasureNote: String? {
        let places = backups.destinations.filter { $0.succeededAt != nil }.map { place in
            let end =
                place.keptUntil.map { "about \(RFC3339.text($0).prefix(10)), if backups go on" }
                ?? (place.keep == nil ? "the next backup there" : "you delete them")
            return "in \(place.name) until \(end)"
        }
        guard !places.isEmpty else {
            return backups.restoredAt.map { _ in
                "Backups from before the restore keep erased events."
            }
        }
        return "Earlier backups keep erased events: \(places.joined(separator: "; ")). "
            + (backups.restoredAt == nil ? "" : "Those from before the restore may stay longer. ")
            + (backups.destinations.contains(where: \.isUploaded) ? "Uploaded and other" : "Other")
            + " copies keep them until you delete those."
    }

    // MARK: The first backup

    /// nil if there is a backup, or no event is known.
    private var firstBackupIsLate: Bool? {
        guard !backups.hasBackup, let oldest = examination.view.retention?.oldestEvent ?? nil
        else { return nil }
        let starts = [oldest.recordedAt, backups.restoredAt, backups.recordedSince]
        // A start that lies as far in the future is that of a wrong clock, and delays nothing.
        return starts.compactMap(\.self).allSatisfy {
            $0.microseconds(until: examination.now).magnitude > Self.firstBackupMicroseconds
        }
    }

    private var absence: String {
        if backups.recordedSince != nil { return "No backup is on record since the upgrade." }
        return backups.restoredAt == nil
            ? "Daybook has events, but no backup is on record."
            : "No backup is on record since Daybook was restored."
    }

    /// Beside a separate gateway, the timer first needs a token and addresses.
    private var usesTimer: Bool { backups.hasTimer && examination.view.isServe }

    private var firstBackup: String {
        let directory = installation.isContainer ? "/var/backups/daybook" : "~/daybook-backups"
        return usesTimer ? Self.startTimer : examination.daybook("backup \(directory) --keep 14")
    }

    private var scheduleAdvice: String {
        if installation.makesBackups { return "The host's log shows its nightly backups. " }
        if installation.isContainer, examination.view.isServe {
            return "For nightly backups, mount a volume at /var/backups/daybook, and name it with "
                + "\(installation.setting("backup-directory")). "
        }
        guard !backups.hasTimer else {
            return usesTimer ? "" : "docs/reference/manual-clusters.md sets up the nightly timer. "
        }
        let words = examination.flags.split(separator: " ")
        let token =
            words.contains("--token-file") || words.contains("--as") ? "" : " --token-file FILE"
        return "For nightly backups, add this line with `crontab -e`, using full paths: "
            + "`30 4 * * * \(firstBackup)\(token)`. "
    }

    // MARK: Destinations

    /// Whether backups were on the own disk of a host that has left the cluster. Hosts are counted,
    /// because their names need not be those in the members' addresses.
    private func isOnFormerMember(_ place: BackupsView.Destination) -> Bool {
        guard examination.view.isServe, place.isService, place.isOnServerDisk, !place.isUploaded
        else { return false }
        let newer = backups.destinations.prefix { $0.name != place.name }.filter {
            $0.host != place.host && $0.isService && $0.isOnServerDisk && lateness(of: $0) == nil
        }
        return Set(newer.map(\.host)).count >= max(1, examination.nodes.count)
    }

    private func failure(of place: BackupsView.Destination) -> Finding? {
        guard let reason = place.failure else { return nil }
        let last = place.succeededAt.map { "The last good one there is from \(Self.text($0))." }
        return finding(
            .backupFailed, place,
            "The backup to \(place.name) failed: \(reason)\(reason.hasSuffix(".") ? "" : ".")",
            (last ?? "No good one is on record there.")
                + " Remove the cause, and run your backup job again.")
    }

    private func lateness(of place: BackupsView.Destination) -> Finding? {
        guard let last = place.succeededAt, let lateAt = place.lateAt else { return nil }
        // A backup from the future would hide that later ones are missing.
        if last > examination.now.advanced(byMicroseconds: Self.firstBackupMicroseconds) {
            return finding(
                .backupLate, place,
                "The last backup to \(place.name) is dated \(Self.text(last)), in the future.",
                "Its age is unknown. Check the clock, and run the backup again.")
        }
        guard lateAt < examination.now else { return nil }
        let cause =
            place.isService
            ? "\(installation.makesBackups ? "The host's log" : "`journalctl -u daybook-backup`") "
                + "shows whether it ran and reached Daybook."
            : "Check that a job runs it regularly and reaches Daybook."
        return finding(
            .backupLate, place,
            "The backup to \(place.name) is late: the last \(place.isUploaded ? "upload" : "one") "
                + "is from \(Self.text(last)).",
            "Later events are not in it. \(cause)"
                + (place.isUploaded ? " Backups without --pipe (DAYBOOK_PIPE) do not count." : ""))
    }

    private func finding(
        _ kind: FindingKind, _ place: BackupsView.Destination, _ problem: String, _ meaning: String
    ) -> Finding {
        let retire = "retire-backup \(ShellWord.quoted(place.name))"
        let successor = backups.destinations.prefix { $0.name != place.name }.first {
            place.isService && $0.isService
                && ($0.host == place.host || $0.name.hasPrefix("s3://")
                    || examination.view.isOneProcess)
        }
        if let successor {
            return Finding(
                kind, subject: place.name, problem: problem,
                meaning: "The service has since run for \(successor.name)."
                    + " If you no longer back up to \(place.name), this command retires it.",
                command: examination.daybook(retire))
        }
        // Any host may write to a bucket.
        let host = place.name.hasPrefix("s3://") ? nil : place.host
        // The flags of another job are unknown.
        let service = kind == .backupLate ? Self.startTimer : "sudo systemctl start daybook-backup"
        // Retiring must not be the only command that is named for a job that has just run.
        let isInUse =
            kind == .backupFailed && !place.isService && place.succeededAt != nil
            && place.name == backups.destinations.first?.name
        let other =
            isInUse ? "" : " If you no longer back up there, run `daybook \(retire)` instead."
        if place.isService, installation.makesBackups {
            return Finding(
                kind, subject: place.name, problem: problem,
                meaning: meaning + other + " A host makes up for a missed backup when it starts.",
                host: host, step: installation.restart(.gateway))
        }
        return Finding(
            kind, subject: place.name, problem: problem, meaning: meaning + other,
            host: host, command: place.isService ? service : "")
    }

    private static func text(_ time: Timestamp) -> String {
        let full = RFC3339.text(time)
        return "\(full.prefix(10)) \(full.dropFirst(11).prefix(5)) UTC"
    }
}
