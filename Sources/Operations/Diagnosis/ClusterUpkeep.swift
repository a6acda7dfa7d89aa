import Bytes
import Records
import Times

// Checks for problems that develop slowly: disks, clocks, files, deliveries, releases.

extension ClusterExamination {
    // MARK: Disks

    /// Damage that peers mend, and damage that none of them can.
    mutating func lookAtDamage() {
        let reachable = nodes.filter(\.isReachable)
        for node in reachable where !node.damage.isEmpty {
            let isLost = view.lostEntries.overlaps(node.damage)
            let meaning =
                if !isLost {
                    "It is copying them from other nodes. No event is lost."
                } else if reachable.count < nodes.count {
                    "Start the other nodes: one of them may have a copy."
                } else {
                    "No other node has an intact copy. Reading these events fails; all others are "
                        + "readable. Backups fail, searches and erasures that reach them wait, and expiry skips them. "
                        + "Daybook may not start again, so run the command first. It repairs what a backup "
                        + "has, gives nothing up, and says what is left. For a sealed segment, the last resort is "
                        + "`daybook compact --policy drop-damaged --dry-run`."
                }
            let directory = ShellWord.quoted(installation.dataDirectory)
            findings.append(
                Finding(
                    isLost ? .damageUnmended : .damageUnderRepair, node: id(node),
                    problem: "\(title(node)) has damaged entries: "
                        + node.storage.damagedEntries
                        + (isLost ? ", and no reachable node has an intact copy." : "."),
                    meaning: meaning
                        + (installation.isPackaged || installation.isContainer
                            ? "" : " Give the command the --data that Daybook was started with."),
                    host: host(node),
                    command: "daybook \(isLost ? "repair" : "segment verify") --data \(directory)"))
        }
        findings += reachable.compactMap(alteration)
        for node in reachable {
            guard let sequence = node.differedFrom else { continue }
            findings.append(
                Finding(
                    .eventsDiffered, node: id(node),
                    problem: "\(title(node)) had events that differed from the majority's, "
                        + "first at sequence \(sequence), and has "
                        + "repaired its log.",
                    meaning:
                        "Readers may have seen both versions. The checksums were valid, so this is no "
                        + "disk fault: disks were rolled back, or files were replaced or changed. "
                        + "The administrative event nodes/repair has the hashes.",
                    host: host(node), step: installation.journal(.node, "--grep majority")))
        }
        for node in reachable {
            let repaired = node.storage.repairedChunks.saturatingAdd(node.storage.repairedEntries)
            guard repaired > 0 else { continue }
            findings.append(
                Finding(
                    .diskDamages, node: id(node),
                    problem:
                        "\(title(node)) has repaired or discarded "
                        + "\(Counted.text(repaired, "damaged piece")) of its files since its start.",
                    meaning:
                        "No event is lost, but its disk returned wrong bytes. Check the disk and "
                        + "the memory. Restarting the node resets the count.",
                    host: host(node), command: "journalctl -k -p warning"))
        }
    }

    private func alteration(of node: NodeView) -> Finding? {
        guard let alteration = node.alteration else { return nil }
        // Damage has a finding of its own.
        let damage = Alteration.message(.damaged, at: Sequence(node.alteredFrom ?? 0))
        guard alteration != damage || node.damage.isEmpty else { return nil }
        return Finding(
            .filesAltered, node: id(node),
            problem: "\(title(node)) has altered files: \(alteration).",
            meaning:
                "It repairs them once a majority of the nodes has intact ones. Until then readers "
                + "may get the altered events. Without such a majority, copy its directory as "
                + "evidence and restore a backup.",
            host: host(node), step: installation.journal(.node, "--grep altered"))
    }

    /// Without a path, because the status does not say where a node keeps its data.
    static let freeSpace: String = "df -h"

    mutating func lookAtRoom(of node: NodeView) {
        let expiry = RoomAdvice.expiry(in: view, now: now)
        guard let need = RoomAdvice.need(of: node) else { return }
        let isLow = node.storage.isLow
        let free = ByteText.text(Int(clamping: node.storage.freeBytes))
        let effect =
            if !isLow {
                "The work goes on when there is free space."
            } else if lacksRoom {
                "Too few nodes have disk space, so events are refused."
            } else {
                "Events are refused once a majority of the nodes is low on space."
            }
        findings.append(
            Finding(
                isLow ? .diskFull : .roomNeeded, node: id(node),
                problem: "\(title(node)) has \(free) free, and \(need).",
                meaning: "\(effect) Nothing is lost. "
                    + roomRemedy(for: node, expiry),
                host: expiry == nil ? host(node) : nil,
                command: expiry.map(daybook) ?? Self.freeSpace))
    }

    /// Only a node that has measured its growth for some hours can tell.
    mutating func lookAtGrowth(of node: NodeView) {
        guard node.hasDiskRoom == true, let space = node.storage.space,
            space.growthSeconds ?? 0 >= Self.historySeconds,
            let days = node.storage.daysLeft, days <= Self.daysLeft
        else { return }
        let expiry = RoomAdvice.expiry(in: view, now: now)
        findings.append(
            Finding(
                .diskFills, node: id(node),
                problem: "The disk of \(name(node)) will be full in "
                    + "\(Counted.text(days, "day")) at its recent rate.",
                meaning: "It will then accept no more events. " + roomRemedy(for: node, expiry),
                host: expiry == nil ? host(node) : nil,
                command: expiry.map(daybook) ?? Self.freeSpace))
    }

    /// The other policies free little, and make backups copy the whole log again.
    private func roomRemedy(for node: NodeView, _ expiry: String?) -> String {
        (expiry == nil
            ? "Remove other files or enlarge the disk: no event is old enough to expire."
            : "Remove other files, enlarge the disk, or let old events expire. The command removes "
                + "nothing, and shows what that would free.")
            + DiskAccount(node, view.backups).backupRemedy
    }

    mutating func lookAtCertificates() {
        findings += view.certificates.compactMap(finding)
    }

    // MARK: Clocks

    mutating func lookAtClocks() {
        for node in nodes where node.isReachable {
            guard let ahead = node.clockAheadMilliseconds,
                ahead.magnitude >= Self.clockMilliseconds
            else { continue }
            findings.append(
                Finding(
                    .clockApart, node: id(node),
                    problem:
                        "The clock of \(name(node)) is \(DurationText.text(milliseconds: ahead.magnitude)) "
                        + (ahead > 0 ? "ahead of" : "behind") + " the others.",
                    meaning:
                        "Events that it records as the leader have wrong times. Their order is right.",
                    host: host(node), command: "timedatectl set-ntp true"))
        }
        findings += gatewayClock(on: gatewayHost("the"))
        // The clock that misdated the log may still be wrong.
        let lags = nodes.filter(\.isReachable).map { $0.logAheadMilliseconds ?? 0 }.sorted()
        let ahead = lags.isEmpty ? 0 : lags[(lags.count - 1) / 2]
        let clocks = lags.first ?? 0 >= Self.clockMilliseconds ? "all" : "most"
        guard ahead >= Self.clockMilliseconds else { return }
        findings.append(
            Finding(
                .logAhead,
                problem:
                    "The log's time is \(DurationText.text(milliseconds: ahead)) ahead of \(clocks) clocks, because a "
                    + "leader's clock was ahead, or because the clocks are now behind.",
                meaning:
                    "If the clocks are behind, correct them: the heartbeat stops, and beyond a day monitors "
                    + "wait too. New events get times in the future until the clocks have caught up, and "
                    + "periods of recording that begin or end among them are refused. Tokens whose end "
                    + "the log's time has passed stay expired: create new ones. "
                    + "Compaction by age does not run while the gap exceeds 5 minutes, and other "
                    + "scheduled compactions may wait as long. No event is lost. If the clocks are right, "
                    + "select events by sequence or by start time until then.",
                command: daybook("status")))
    }

    // MARK: Compactions and erasures

    mutating func lookAtCompaction() {
        guard let run = view.compaction?.run else { return }
        let state = run.state
        guard state == "no-majority" || state == "stopped" else { return }
        let (done, all) = (run.doneSegments, run.segments)
        // The status does not say how many days.
        let kind = run.policy
        let policy: String = kind == "latest" || kind == "drop-damaged" ? kind : "\(kind):DAYS"
        findings.append(
            Finding(
                .compactionFailed,
                problem: "The last compaction ended early (\(state))"
                    + (all == 0
                        ? "." : ", with \(done) of \(Counted.text(all, "segment")) done."),
                meaning:
                    "No event is lost, but the unfinished segments freed no disk space. Run it "
                    + "again, with the policy in `daybook compaction list`, to see which nodes do not take part, and why.",
                command: daybook("compact --policy \(policy) --wait")))
    }

    mutating func lookAtRetention() {
        guard let schedule = view.retention?.schedule, let cause = schedule.suspendedBy
        else { return }
        let isRestored: Bool = cause == "restore"
        findings.append(
            Finding(
                .retentionSuspended,
                problem: isRestored
                    ? "The retention setting is suspended since the restore."
                    : "The policy \(schedule.rule.policy ?? "-") waits for the end of the upgrade.",
                meaning: "No scheduled compaction removes old events."
                    + (isRestored
                        ? " Add missing legal holds, preview the setting, and repeat with --confirm."
                        : ""),
                command: daybook(isRestored ? "retention set" : "upgrade finish")))
    }

    mutating func lookAtErasures() {
        guard let since = view.erasuresWaitSince, isLongAgo(since) else { return }
        let count = view.compaction?.pendingErasures ?? 0
        findings.append(
            Finding(
                .erasuresPending,
                problem:
                    "\(Counted.text(count, "erasure is", "erasures are")) not finished, and none "
                    + "has finished since \(RFC3339.text(since)).",
                meaning:
                    "The events are hidden, but their bytes are still in files. A majority of the "
                    + "nodes must rewrite those files. Look for nodes that are down, low on "
                    + "disk space or damaged.",
                command: daybook("status")))
    }

    private func isLongAgo(_ time: Timestamp) -> Bool {
        time.advanced(byMicroseconds: Self.patienceMicroseconds) < now
    }

    // MARK: Mail and sinks

    mutating func lookAtDeliveries() {
        lookAtMail()
        for sink in view.sinks ?? [] { look(atSink: sink) }
        findings += overdueSubscriptions
        findings += missingLibrary(at: nil) + unreadableTargets(at: nil) + missingHeartbeat(at: nil)
        findings += forbiddenTargets(at: nil)
        findings += unreadableClientSecret(at: nil) + failingSignIn(at: nil) + tokensOfAbsentUsers
        findings += revokedTokensTried(at: nil) + refusedEvents + unknownSenders
    }

    /// The end of a sentence that counts things and names the first.
    private static func list(_ first: ArraySlice<String>, of count: Int, _ noun: String) -> String {
        "\(Counted.text(count, noun)): \(first.joined(separator: ", "))"
            + (count > first.count ? " and more." : ".")
    }

    /// Stored targets that a gateway cannot decrypt.
    func unreadableTargets(at gateway: (url: String, host: String)?) -> [Finding] {
        let names = view.unreadableTargets ?? []
        guard !names.isEmpty else { return [] }
        return [
            Finding(
                .targetUnreadable, subject: "key",
                problem: "The gateway\(gateway.map { " \($0.url)" } ?? "") cannot decrypt "
                    + Self.list(names.prefix(10), of: names.count, "target"),
                meaning: "It sends nothing there. Each needs the target key or its URL again: give "
                    + "the gateway genesis.target-key with \(installation.setting("target-key")). If the key is lost, run "
                    + "`daybook target update NAME --new-key` for each.",
                command: daybook("target list"))
        ]
    }

    /// Stored targets whose addresses a gateway may not reach.
    func forbiddenTargets(at gateway: (url: String, host: String)?) -> [Finding] {
        let names = view.forbiddenTargets ?? []
        let isShared = view.isServe && !view.isOneProcess
        guard let first = names.first, !view.isRehearsal else { return [] }
        return [
            Finding(
                .targetUnreadable, subject: "address",
                problem:
                    "Daybook\(gateway.map { " at \($0.url)" } ?? "") is not allowed to send to "
                    + Self.list(names.prefix(10), of: names.count, "target"),
                meaning: "For safety, Daybook sends only to public https addresses. To allow this "
                    + "one, add its host name to \(installation.setting("sink-allow")), and restart Daybook."
                    + (isShared
                        ? " Each host needs it: a test that "
                            + "succeeds on one says nothing about the others." : ""),
                host: isShared ? "each host" : nil,
                command: daybook("target test \(first)"))
        ]
    }

    /// In a rehearsal, forbidden targets are only a warning: it sends nothing, and one from a bucket
    /// runs without the saved settings.
    var forbiddenTargetWarnings: [String] {
        guard view.isRehearsal, let names = view.forbiddenTargets, !names.isEmpty else { return [] }
        return [
            "With this rehearsal's settings, a real server would not be allowed to send to "
                + Self.list(names.prefix(10), of: names.count, "target")
                + " Check that your saved settings have each one's host name in "
                + "\(installation.setting("sink-allow"))."
        ]
    }

    /// A client secret that a gateway cannot decrypt.
    func unreadableClientSecret(at gateway: (url: String, host: String)?) -> [Finding] {
        guard view.isClientSecretReadable == false else { return [] }
        return [
            Finding(
                .targetUnreadable, subject: "sign-in",
                problem: "The gateway\(gateway.map { " \($0.url)" } ?? "") cannot decrypt the "
                    + "client secret of sign-in.",
                meaning: "Nobody can sign in there. Give the gateway genesis.target-key with "
                    + "\(installation.setting("target-key")). If the key is lost, run `daybook sso set --new-secret`.",
                command: daybook("sso show"))
        ]
    }

    func failingSignIn(at gateway: (url: String, host: String)?) -> [Finding] {
        guard let error = view.signInError else { return [] }
        return [
            Finding(
                .signInFailing,
                problem:
                    "Sign-in with the company's account fails\(gateway.map { " at \($0.url)" } ?? "").",
                meaning: "\(error) If the client secret has expired, enter a new one with "
                    + "`daybook sso set --new-secret`. Sessions and tokens go on working. This "
                    + "warning ends when somebody signs in.",
                command: daybook("sso test"))
        ]
    }

    private var tokensOfAbsentUsers: [Finding] {
        guard let tokens = view.tokensOfAbsentUsers else { return [] }
        let (count, names) = (Int(clamping: tokens.count), tokens.first)
        return [
            Finding(
                .tokensOfAbsentUsers,
                problem: "Users who are suspended, have no role from the provider at present, or "
                    + "have not signed in for 30 days made "
                    + Self.list(names[...], of: count, "active token"),
                meaning: "These people may have left, and their tokens still work. Suspend "
                    + "whoever has left, which keeps their name in the history: `daybook user "
                    + "update EMAIL --access none --revoke-tokens`. Have the others sign in.",
                command: daybook("token list"))
        ]
    }

    func revokedTokensTried(at gateway: (url: String, host: String)?) -> [Finding] {
        guard let tokens = view.revokedTokensTried else { return [] }
        return [
            Finding(
                .revokedTokenTried,
                problem: "Requests still arrive\(gateway.map { " at \($0.url)" } ?? "") with "
                    + Self.list(tokens.first[...], of: Int(clamping: tokens.count), "revoked token"),
                meaning: "They are refused. If they come from a program of yours, it needs a new "
                    + "token. This warning ends an hour after the last try. The records of the "
                    + "refusals have the sender's address.",
                command: daybook(
                    "replay --resource administration --unique-id tokens/refuse --newest 10"))
        ]
    }

    /// A gateway whose --heartbeat names nothing that it can send to.
    func missingHeartbeat(at gateway: (url: String, host: String)?) -> [Finding] {
        guard let name = view.missingHeartbeatTarget else { return [] }
        return [
            Finding(
                .targetUnreadable, subject: "heartbeat",
                problem: "The gateway\(gateway.map { " \($0.url)" } ?? "") sends no heartbeat: "
                    + "it has no json target \(name).",
                meaning:
                    "Correct its \(installation.setting("heartbeat")), or run `daybook target create \(name) --kind json`.",
                command: daybook("target list"))
        ]
    }

    /// A gateway that is set up to deliver, and has no libcurl that can.
    func missingLibrary(at gateway: (url: String, host: String)?) -> [Finding] {
        guard let error = view.libraryError else { return [] }
        return [
            Finding(
                .gatewayLacksLibcurl,
                problem: "The gateway\(gateway.map { " \($0.url)" } ?? "") cannot deliver: "
                    + "\(error).",
                meaning: "Its HTTP sinks, mail and witnesses wait until the library is installed.",
                host: gateway?.host ?? "the host of the gateway",
                command: "apt-get install libcurl4 ca-certificates")
        ]
    }

    private mutating func lookAtMail() {
        findings += unusableMail(at: nil) + failingMail
        guard let mail = view.mail else { return }
        if mail.owed > 0, let oldest = mail.oldestUnmutedAt ?? mail.oldestOwedAt, isLongAgo(oldest)
        {
            findings.append(
                Finding(
                    .mailStuck,
                    problem:
                        "\(Counted.text(mail.owed, "email or chat message has", "email or chat messages have")) "
                        + "not been sent. The oldest has been waiting since \(RFC3339.text(oldest)).",
                    meaning:
                        "Alerts of rules are dropped after 24 hours. Daybook's log says why they wait. For "
                        + "mail, run `daybook mail set` if no mail server is set up; "
                        + "a chat target needs `daybook target create`.",
                    host: gatewayHost("a"), step: installation.journal(.gateway, "-g mail"))
            )
        }
        if case let unread = mail.unreadNotifications, unread > 0 {
            findings.append(
                Finding(
                    .notificationsUnread,
                    problem: "Daybook has \(Counted.text(unread, "unread notification")).",
                    meaning:
                        "A notification says what went wrong, such as an alert that could not be sent. "
                        + "Mark them as read to clear this warning.",
                    command: daybook("notification list --unread")))
        }
    }

    private mutating func look(atSink sink: SinkView) {
        let (name, state, behind) = (sink.name, sink.state, sink.behind)
        if sink.skipped > 0 {
            findings.append(
                Finding(
                    .sinkSkipped, subject: name,
                    problem:
                        "The sink \(name) has skipped \(Counted.text(sink.skipped, "event")).",
                    meaning:
                        "Its receiver may lack up to that many, since every sequence in a skipped "
                        + "range is counted. Fix the cause and run `daybook sink resend`, or "
                        + "dismiss them with `daybook sink dismiss`.",
                    command: daybook("sink skipped \(ShellWord.quoted(name))")))
        }
        guard state == "failing" || (state != "delivering" && behind > 0) else { return }
        let help = help(for: sink)
        findings.append(
            Finding(
                state == "paused" ? .sinkPaused : state == "failing" ? .sinkFailing : .sinkWaiting,
                subject: name,
                problem: "The sink \(name) is \(state) and \(behind) events behind"
                    + (sink.reason.isEmpty ? "." : ": \(sink.reason)."),
                meaning: help.meaning, host: help.host, command: help.command))
    }

    private func help(for sink: SinkView) -> (meaning: String, host: String?, command: String) {
        let name = ShellWord.quoted(sink.name)
        switch sink.state {
        case "paused" where sink.reason == SinkPause.restored:
            return (
                "Resume it only if this server has replaced the original one. The receiver's copy may "
                    + "have events that the backup lacked: save those first.",
                nil, daybook("sink resume \(name)")
            )
        case "paused":
            return (
                "Nothing is forwarded to it. Events that are removed before you resume it "
                    + "will never reach it. A restore pauses a sink that was deleted or changed after "
                    + "the backup: check its receiver first, and delete it if it is not wanted.",
                nil, daybook("sink resume \(name)")
            )
        case "failing":
            return (
                "The events are forwarded when it works again, unless they are removed first. "
                    + "The command sends it a test event.",
                nil, daybook("sink test \(name)")
            )
        default:
            return (
                "No gateway has its secret. Store a URL with `daybook target create`; for a sink with "
                    + "an address, set \(installation.setting("sink-secrets")).",
                gatewayHost("a"), daybook("sink test \(name)")
            )
        }
    }
}
