import Bytes
import CommandLine
import Crypto
import Diagnosis
import Records
import Restoration
import StoreCommands

/// Lists the things that a restore did not bring back, and the operator's next steps.
struct RestoreChecklist {
    private static let columns: Int = 100
    /// Further ranges of lost sequences are only counted.
    private static let shownGaps: Int = 10

    private let copyEnd: String
    let repeated: [String]
    private(set) var items: [String] = []
    let oldStores: OldStores

    /// `hasNewTLS`: the command has made a new certificate authority.
    init(
        _ restored: Restored, from source: RestoreSource, hasNewTLS: Bool,
        keys: RestoredKeys? = nil, targetKey: SecretKey?,
        keyPlace: String, isRehearsal: Bool = false, oldStores: OldStores = .init()
    ) {
        self.oldStores = oldStores
        copyEnd = source.copyEnd?.text(after: restored) ?? ""
        repeated = source.later.removals.summary
        addDamage(of: restored, lacksPiece: source.copyEnd?.isBroken == true)
        add(source.later, after: restored)
        guard !isRehearsal else {
            items.append(ClusterExamination.rehearsalWarning)
            items.append(
                "Erasures do not reach this copy, so delete it afterwards. On a spare host with the real "
                    + "settings, first run `systemctl disable --now daybook-serve daybook-backup.timer`."
            )
            return
        }
        addHistory(of: restored, source.lostNode)
        addReaders(of: restored)
        addSecrets(of: restored, targetKey: targetKey, keyPlace: keyPlace)
        if source.keys != nil, source.keepsTokens {
            items.append(
                "The old tokens and keys are valid. After a break-in, restore again with "
                    + "--keep-tokens=false, and replace the keys: see \"A stolen host\" in runbooks.md."
            )
        }
        addSettings(of: restored)
        addHostFiles(of: restored, hasNewTLS: hasNewTLS, keys: keys)
    }

    var text: String {
        copyEnd + (repeated.isEmpty ? "" : "\nRepeated from other stores and backups:\n")
            + repeated.map { Self.wrapped($0, after: "  [x]") }.joined() + "\nNot restored:\n"
            + items.map { Self.wrapped($0, after: "  [ ]") }.joined() + oldStores.text
    }

    private var canRecover: Bool { !oldStores.command.isEmpty }

    private mutating func addDamage(of restored: Restored, lacksPiece: Bool) {
        let loss = restored.parent.loss
        let rest =
            lacksPiece
            ? "Any later pieces were given up too, even intact ones."
            : "All intact events were kept."
        if !loss.isEmpty { items.append("\(loss.summary). \(rest)") }
        let ranges = loss.gaps.map(\.sequences).filter { !$0.isEmpty }
        if !ranges.isEmpty {
            let shown = ranges.prefix(Self.shownGaps).map {
                "\($0.lowerBound) to \($0.upperBound.value - 1)"
            }
            let more = ranges.count > shown.count ? " and others" : ""
            items.append(
                "The lost sequences (\(shown.joined(separator: ", "))\(more)) read as expired, and "
                    + "an earlier revision may now be an event's newest. Have clients post again.")
        }
        if loss.mayIncludeCommands {
            items.append(
                "Warning: the damage may have cost a revocation or an erasure. Check tokens, users, "
                    + "legal holds and erasures, and repeat what is missing.")
        }
        if let first = loss.firstLostHash {
            items.append(
                "Hashes of lost events, from sequence \(first) on. Later events keep their sequences, "
                    + "but are recorded anew in another tree: old checkpoints do not prove them.")
        }
        if loss.lostState != nil {
            items.append(
                "Settings that only the lost .state file had. Check sinks, subscriptions, "
                    + "monitors, alert rules, and users of single sign-on.")
        }
        if restored.isStateSalvaged {
            items.append("Positions of sinks and subscriptions: they may deliver events again.")
        }
        if let torn = restored.tornWrite { items.append("\(torn), which was never acknowledged.") }
    }

    private mutating func addHistory(of restored: Restored, _ lostNode: String?) {
        let end: String = restored.lastRecordedAt.map(RFC3339.text) ?? "the backup"
        if let lostNode {
            items.append(
                "Events: the log of \(lostNode) ends at \(end). Events that only the "
                    + "other nodes stored are missing, and its last events may never have been "
                    + "acknowledged. Have clients post again; duplicates are detected.")
        }
        // `--until` cuts only the events: erasures, holds and users are those of the whole source.
        let isCut: Bool = restored.parent.droppedEvents > 0
        if lostNode == nil || isCut {
            let kept: String? = isCut ? restored.lastKeptAt.map(RFC3339.text) : end
            let events: String = kept.map { "Events recorded after \($0)" } ?? "All events"
            items.append(
                "\(events). "
                    + (canRecover && isCut
                        ? "The command below leaves them out. To get them after all, run it without --without-events."
                        : canRecover
                            ? "Recover those below, and have clients post any others again."
                            : "Have clients post again; duplicates are detected."))
        }
        if case let dropped = restored.parent.droppedEvents, dropped > 0 {
            items.append(
                "--until left out \(Counted.text(dropped, "event")), from sequence "
                    + "\(restored.size) on. Checkpoints of the old log may still cover them.")
        }
        if let first = restored.losses.compacted.first {
            items.append(
                "The content of \(Counted.text(restored.losses.compacted.count, "event")) before "
                    + "sequence \(restored.size), the first at \(first): a compaction removed it, and "
                    + "--until left out the later revisions. Posting the same content again does "
                    + "not bring it back. Restore a backup from before that compaction.")
        }
        if case let expired = Int(clamping: restored.losses.expiredEvents), expired > 0 {
            items.append(
                "\(Counted.text(expired, "event")) that had expired or been dropped as damaged. "
                    + "Only an older backup could have them. If clients post them again, they are recorded as new."
            )
        }
        items.append(
            "Compactions after \(end), if any: the expired events and replaced revisions that they "
                + "removed are readable again, until you compact again.")
    }

    private mutating func add(_ later: LaterSources, after restored: Restored) {
        let end = [later.end, restored.lastRecordedAt].compactMap(\.self).max()
        items.append(
            "Erasures, legal holds and withdrawals of access after "
                + "\(end.map(RFC3339.text) ?? "the backup"), where the newest store or backup at hand "
                + "ends. Repeat any before you let people in, or restore again with --old-store.")
        items += later.damaged.map { "Those in \($0), as far as it cannot be read." }
        let undone = later.removals.erasures.all.compactMap(\.undoneID)
        guard !undone.isEmpty else { return }
        let names = Set(undone.map { $0.isEmpty ? "Daybook's own records" : $0 }).sorted()
        items.append(
            "\(Counted.text(undone.count, "erasure")) that --without-erasures has undone: "
                + "\(names.joined(separator: ", ")). These stay, unless you `daybook erase` them again."
        )
    }

    private mutating func addReaders(of restored: Restored) {
        if case let places = restored.losses.backupDestinations, !places.isEmpty {
            items.append(
                "The record of backups to \(places.joined(separator: ", ")). Check that each job "
                    + "still runs and has a valid token: Daybook watches it only after its next run."
            )
        }
        for row in restored.losses.rewound {
            let reader: String =
                row.sink == nil ? "subscription \(row.name)" : "sink \(row.name)"
            let owner: String =
                row.sink == nil && !row.application.isEmpty ? " of \(row.application)" : ""
            items.append(
                "The position of \(reader)\(owner) was cut from \(row.position) to "
                    + "\(restored.size), the end of the restored log.")
        }
        items.append(
            "Sequences from \(restored.size) on will belong to new events. Readers and receivers "
                + "that remember sequences have to continue from there, or from 0 if they keep a copy."
        )
        for sink in restored.losses.pausedSinks {
            items.append(
                "The sink \(sink) is paused. If this server replaces the original, `daybook sink resume "
                    + "\(sink)` has its receiver empty its copy, and refills it.")
        }
    }

    private mutating func addSecrets(
        of restored: Restored, targetKey: SecretKey?, keyPlace: String
    ) {
        let unreadableTargets = restored.losses.storedTargets
            .filter { $0.text(key: targetKey) == nil }.map(\.name)
        let unreadableIssuers = [restored.losses.provider].compactMap(\.self)
            .filter { $0.clientSecret(key: targetKey) == nil }.map(\.issuer)
        let unreadableMail = [restored.losses.mailServer].compactMap(\.self)
            .filter { $0.isUnreadable(with: targetKey) }.map(\.address)
        let directory = "put them into the --sink-secrets directory of each gateway."
        let lists: [(title: String, names: [String], advice: String)] = [
            ("Secrets of sinks", restored.losses.sinks, directory),
            (
                "Secrets of alert targets", restored.losses.targets,
                "store them with `daybook target create`, or \(directory)"
            ),
            (
                "The key of stored targets", unreadableTargets,
                "copy the old genesis.target-key \(keyPlace). If it is lost, "
                    + "start the cluster and run `daybook target update NAME --new-key` for each."
            ),
            (
                "The key of the client secret", unreadableIssuers,
                "nobody can sign in until you copy the old genesis.target-key \(keyPlace). If it is "
                    + "lost, start the cluster and run `daybook sso set --new-secret`."
            ),
            (
                "The key of the mail password", unreadableMail,
                "copy the old genesis.target-key \(keyPlace). If it is lost, start the cluster and "
                    + "run `daybook mail set --new-password`."
            ),
        ]
        for (title, names, advice) in lists where !names.isEmpty {
            items.append("\(title) (\(names.joined(separator: ", "))): \(advice)")
        }
    }

    private mutating func addSettings(of restored: Restored) {
        if case let tokens = restored.losses.voidedTokens, tokens > 0 {
            items.append(
                "Tokens: \(Counted.text(tokens, "token")) of the old cluster and all sessions are "
                    + "no longer valid. Ping keys are tokens too: jobs' ping URLs get 404. Old "
                    + "events show only the id of the token that wrote them, not its name. Create "
                    + "new tokens and ping keys, or restore again with --keep-tokens to keep both, before any event "
                    + "is posted. With a new token, spooled runs need `daybook run --flush --adopt`."
            )
        }
        if restored.losses.changesPermissions {
            items.append(
                "The permissions of release 0.1.0: clients and application tokens now revise only "
                    + "their own events. Read in `daybook status` who has access to the whole "
                    + "cluster, and see CHANGELOG.md.")
        }
        if case let mails = restored.losses.droppedMails, mails > 0 {
            let chat: String =
                restored.losses.targets.isEmpty && restored.losses.storedTargets.isEmpty
                ? "" : ", chat alerts included"
            items.append("Mail: \(Counted.text(mails, "unsent mail")) will not be sent\(chat).")
        }
        if case let watches = restored.losses.droppedWatches, watches > 0 {
            items.append(
                "Alerts: \(Counted.text(watches, "pending `no stop_time` alert")) will not be sent. "
                    + "Check the scripts that were running.")
        }
        items.append(
            "The log's signing key: proofs of the new log do not verify with the key of "
                + "\(restored.parent.logName). Give auditors and witnesses the new one, from "
                + "/tlog/vkey.")
    }

    private mutating func addHostFiles(of restored: Restored, hasNewTLS: Bool, keys: RestoredKeys?)
    {
        let isContainer = Installation.local.isContainer
        let advice: String =
            hasNewTLS
            ? "TLS certificates: the certificate authority is new. Give clients the new ca.pem, and install "
                + "certificates of other CAs again."
            : isContainer
                ? "TLS: a volume that was empty gets a new certificate authority. Give clients the output of "
                    + "`daybook tls show-ca` then."
                : "TLS certificates and their certificate authority: reuse the old files, or make new ones."
        if keys?.hasAuthority != true { items.append(advice) }
        if let policy = restored.losses.suspendedPolicy {
            items.append(
                "Scheduled compactions: the retention setting (\(policy)) is suspended. Add missing "
                    + "legal holds, preview it with `daybook retention set`, and resume it with "
                    + "--confirm.")
        }
        let settings: String =
            "Settings in \(isContainer ? "variables" : ".conf files") and flags: retention (--compact-every, --compact-policy), mail "
            + "logins, --sink-allow for targets and sinks at private addresses, --heartbeat, "
            + "witnesses and limits. Unless you kept or saved "
            + "\(isContainer ? "the containers' settings" : "/etc/daybook"), set them again."
        items += keys?.items ?? [settings]
        items.append(
            "Backups: make one after the start. Dated backups go on in their directory or bucket; "
                + "a directory with a single backup does not.")
    }

    /// One item as lines that fit a terminal.
    private static func wrapped(_ item: String, after box: String) -> String {
        var lines: [String] = [box]
        for word in Printable.text(item).split(separator: " ") {
            if lines[lines.count - 1].count + 1 + word.count > columns { lines.append("     ") }
            lines[lines.count - 1] += " \(word)"
        }
        return lines.joined(separator: "\n") + "\n"
    }
}
