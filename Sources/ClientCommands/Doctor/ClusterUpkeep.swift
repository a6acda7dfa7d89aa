import Bytes
import JSON
import Records

// What goes wrong slowly: disks, clocks, files, deliveries, releases.

extension ClusterExamination {
    // MARK: Disks

    /// Damage that peers mend, and damage that none of them can.
    mutating func lookAtDamage() {
        let reachable = nodes.filter(isReachable)
        let damage = reachable.map { EntryRanges(answer.text("damaged_entries", $0)) }
        for (place, node) in reachable.enumerated() where !damage[place].isEmpty {
            let isLost = view.lostEntries.overlaps(damage[place])
            let isWhole = reachable.count == nodes.count
            let meaning =
                if !isLost {
                    "It is copying them from other nodes. No event is lost."
                } else if isWhole {
                    "No other node has an intact copy. Reading these events fails; all others are "
                        + "readable. Backups fail, searches and erasures that reach them wait, and expiry skips them. "
                        + "List the damaged files, then copy them from a backup. Without one, "
                        + "`daybook compact --policy drop-damaged --dry-run` shows how many events "
                        + "have to be given up."
                } else {
                    "No reachable node has an intact copy. Start the other nodes: one of them may "
                        + "have it."
                }
            findings.append(
                Finding(
                    name: isLost ? "damage-unmended" : "damage-under-repair", node: id(node),
                    problem: "\(title(node)) has damaged entries: "
                        + "\(answer.text("damaged_entries", node)).",
                    meaning: meaning, host: host(node),
                    command: "daybook segment verify --data /var/lib/daybook/node"))
        }
        findings += reachable.compactMap(alteration)
        for node in reachable where answer.member("differed_from", node) != nil {
            findings.append(
                Finding(
                    name: "events-differed", node: id(node),
                    problem: "\(title(node)) had events that differed from the majority's, "
                        + "first at sequence \(number("differed_from", node)), and has "
                        + "repaired its log.",
                    meaning:
                        "The majority's events are intact. Events from that sequence on that only "
                        + "this node had are gone. Its checksums were valid, so its files were "
                        + "edited, or restored from a different backup than the other nodes. "
                        + "Keep that backup. The administrative event nodes/repair has the "
                        + "hashes.",
                    host: host(node), command: "journalctl -u daybook-node --grep majority"))
        }
        for node in reachable {
            let repaired = number("repaired_chunks", node)
                .saturatingAdd(number("repaired_entries", node))
            guard repaired > 0 else { continue }
            findings.append(
                Finding(
                    name: "disk-damages", node: id(node),
                    problem:
                        "\(title(node)) has repaired \(Counted.text(repaired, "damaged piece")) of "
                        + "its files since its start.",
                    meaning:
                        "No event is lost, but its disk returned wrong bytes. Check the disk. "
                        + "Restarting the node resets the count.",
                    host: host(node), command: "journalctl -k -p warning"))
        }
    }

    private func alteration(of node: Int) -> Finding? {
        guard answer.member("alteration", node) != nil else { return nil }
        // Damage has a finding of its own.
        let damage = Alteration.message(.damaged, at: Sequence(number("altered_from", node)))
        guard
            answer.text("alteration", node) != damage
                || answer.text("damaged_entries", node).isEmpty
        else { return nil }
        return Finding(
            name: "files-altered", node: id(node),
            problem: "\(title(node)) has altered files: \(answer.text("alteration", node)).",
            meaning:
                "It repairs them once a majority of the nodes has intact ones. Until then readers "
                + "may get the altered events. Without such a majority, copy its directory as "
                + "evidence and restore a backup.",
            host: host(node), command: "journalctl -u daybook-node --grep altered")
    }

    static let freeSpace: String = "df -h /var/lib/daybook"

    mutating func lookAtRoom(of node: Int) {
        let advice = RoomAdvice(status: answer)
        guard let need = advice.need(of: node) else { return }
        let isLow = answer.isTrue("disk_low", node)
        let free = ByteText.text(Int(clamping: number("disk_free_bytes", node)))
        let effect =
            if !isLow {
                "The work goes on when there is room."
            } else if lacksRoom {
                "Too few nodes have disk space, so events are refused."
            } else {
                "Events are refused once a majority of the nodes is low on space."
            }
        let remedy =
            advice.expiry == nil
            ? "Remove other files or enlarge the disk: no event is old enough to expire."
            : "Remove other files, enlarge the disk, or let old events expire. The command removes "
                + "nothing, and shows what that would free."
        findings.append(
            Finding(
                name: isLow ? "disk-full" : "room-needed", node: id(node),
                problem: "\(title(node)) has \(free) free, and \(need).",
                meaning: "\(effect) Nothing is lost, and reads still work. \(remedy)",
                host: advice.expiry == nil ? host(node) : nil,
                command: advice.expiry.map(daybook) ?? Self.freeSpace))
    }

    /// `rate`: sequences a day; nil while nobody knows.
    mutating func look(atGrowth rate: Double?) {
        guard let rate, rate > 0 else { return }
        let events = Double(max(number("next_sequence", root), 1))
        for node in nodes where isReachable(node) && !answer.isTrue("disk_low", node) {
            let (free, watermark) = (
                number("disk_free_bytes", node), number("disk_watermark_bytes", node)
            )
            // A node's own figure knows of compression, expired events, index and tree.
            let measured: Double? = answer.member("space", node).flatMap {
                Double(answer.text("bytes_per_day", $0))
            }
            let bytesPerDay: Double = measured ?? Double(number("log_bytes", node)) / events * rate
            guard bytesPerDay > 0, number("disk_total_bytes", node) > 0 else { continue }
            let days = Double(free - min(free, watermark)) / bytesPerDay
            guard days <= Double(Self.daysLeft) else { continue }
            findings.append(
                Finding(
                    name: "disk-fills", node: id(node),
                    problem: "The disk of \(name(node)) will be full in "
                        + "\(Counted.text(Int(days), "day")) at the rate of the last week.",
                    meaning: "The node will then accept no more events. Check how much a "
                        + "compaction would free.",
                    command: daybook("compact --dry-run")))
        }
    }

    mutating func lookAtCertificates() {
        findings += ExpiringCertificate.all(in: answer).map { certificate in
            let name = "certificate-runs-out"
            let problem = "The \(certificate.summary)."
            let effect = "Once it has expired, new connections fail. No event is lost. "
            guard let issuer = certificate.externalIssuer else {
                return Finding(
                    name: name, problem: problem,
                    meaning: effect + "Renew it on the machine that has the CA key.",
                    command: "daybook tls renew --dir setup")
            }
            return Finding(
                name: name, problem: problem,
                meaning: effect + "Get a new one from its issuer, \"\(issuer)\", and reload the "
                    + "gateway. The command is for certbot; docs/guides/tls.md has the others.",
                host: "the host of the gateway", command: "certbot renew")
        }
    }

    // MARK: Clocks

    mutating func lookAtClocks() {
        for node in nodes where isReachable(node) {
            guard let ahead = Int64(answer.text("clock_ahead_ms", node)),
                ahead.magnitude >= Self.clockMilliseconds
            else { continue }
            findings.append(
                Finding(
                    name: "clock-apart", node: id(node),
                    problem: "The clock of \(name(node)) is \(Self.span(ahead.magnitude)) "
                        + (ahead > 0 ? "ahead of" : "behind") + " the others.",
                    meaning:
                        "Events that it records as the leader have wrong times. Their order is right.",
                    host: host(node), command: "timedatectl set-ntp true"))
        }
        // The clock that misdated the log may still be wrong.
        let lags = nodes.filter(isReachable).map { number("log_ahead_ms", $0) }.sorted()
        let ahead = lags.isEmpty ? 0 : lags[(lags.count - 1) / 2]
        let clocks = lags.first ?? 0 >= Self.clockMilliseconds ? "all" : "most"
        guard ahead >= Self.clockMilliseconds else { return }
        findings.append(
            Finding(
                name: "log-ahead",
                problem:
                    "The log's time is \(Self.span(ahead)) ahead of \(clocks) clocks, because a "
                    + "leader's clock was ahead.",
                meaning:
                    "New events get times in the future until the clocks have caught up. "
                    + "Compaction by age does not run while the gap exceeds 5 minutes. No "
                    + "event is lost; wait.",
                command: daybook("status")))
    }

    /// `250 ms`, `12 s`, `3 min`, `2 h`.
    static func span(_ milliseconds: UInt64) -> String {
        switch milliseconds {
        case ..<1_000: "\(milliseconds) ms"
        case ..<120_000: "\(milliseconds / 1_000) s"
        case ..<7_200_000: "\(milliseconds / 60_000) min"
        default: "\(milliseconds / 3_600_000) h"
        }
    }

    // MARK: Compactions and erasures

    mutating func lookAtCompaction() {
        guard let run = answer.member("run", compaction) else { return }
        let state = answer.text("state", run)
        guard state == "no-majority" || state == "stopped" else { return }
        let (done, all) = (answer.text("done_segments", run), answer.text("segments", run))
        // The status does not say how many days.
        let kind: String = answer.text("policy", run)
        let policy: String = kind == "latest" || kind == "drop-damaged" ? kind : "\(kind):DAYS"
        findings.append(
            Finding(
                name: "compaction-failed",
                problem: "The last compaction ended early (\(state))"
                    + (all == "0"
                        ? "." : ", with \(done) of \(Counted.text(all, "segment")) done."),
                meaning:
                    "No event is lost, but the unfinished segments freed no disk space. Run it "
                    + "again to see which nodes do not take part, and why.",
                command: daybook("compact --policy \(policy) --wait")))
    }

    mutating func lookAtRetention() {
        guard let retention = answer.member("retention", answer.document.root),
            case let cause = answer.text("suspended_by", retention), cause != "-"
        else { return }
        let isRestored: Bool = cause == "restore"
        findings.append(
            Finding(
                name: "retention-suspended",
                problem: isRestored
                    ? "The retention setting is suspended since the restore."
                    : "The policy \(answer.text("policy", retention)) waits for the end of the upgrade.",
                meaning: "No scheduled run removes old events."
                    + (isRestored
                        ? " Add missing legal holds, preview the setting, and repeat with --confirm."
                        : ""),
                command: daybook(isRestored ? "retention set" : "upgrade finish")))
    }

    /// `last`: when something was erased last.
    mutating func look(atErasures last: String?) {
        let patient = RFC3339.text(now.advanced(byMicroseconds: -Self.patienceMicroseconds))
        guard let last, last < patient else { return }
        let count = answer.text("pending_erasures", compaction)
        findings.append(
            Finding(
                name: "erasures-pending",
                problem:
                    "\(Counted.text(count, "erasure is", "erasures are")) not finished; the last "
                    + "one was requested at \(last).",
                meaning:
                    "The events are hidden, but their bytes are still in files. A majority of the "
                    + "nodes must rewrite those files. Look for nodes that are down, low on "
                    + "disk space or damaged.",
                command: daybook("status")))
    }

    // MARK: Mail and sinks

    mutating func lookAtDeliveries() {
        lookAtMail()
        for sink in answer.elements("sinks", root) { look(atSink: sink) }
    }

    private mutating func lookAtMail() {
        guard let mail = answer.member("mail", root) else { return }
        let oldest = answer.text("oldest_owed_at", mail)
        let patient = RFC3339.text(now.advanced(byMicroseconds: -Self.patienceMicroseconds))
        if case let owed = answer.text("owed", mail), owed != "0", oldest < patient {
            findings.append(
                Finding(
                    name: "mail-stuck",
                    problem:
                        "\(Counted.text(owed, "mail waits", "mails wait")) to be sent, since \(oldest).",
                    meaning:
                        "No gateway has delivered them, and they are dropped after 24 hours. The "
                        + "gateways' logs say why. At least one gateway needs a mail server or "
                        + "a Mandrill key; a chat target needs its file in --sink-secrets.",
                    host: "the host of a gateway", command: "journalctl -u daybook-gateway -g mail")
            )
        }
        if case let unread = answer.text("unread_notifications", mail), unread != "0", unread != "-"
        {
            findings.append(
                Finding(
                    name: "notifications-unread",
                    problem:
                        "\(Counted.text(unread, "notification has", "notifications have")) not been read.",
                    meaning: "They report problems with mail, sinks or settings that need "
                        + "attention.",
                    command: daybook("notification list --unread")))
        }
    }

    private mutating func look(atSink sink: Int) {
        let (name, state) = (answer.text("name", sink), answer.text("state", sink))
        let behind = answer.text("behind", sink)
        if SinkCommand.hasSkipped(answer, sink) {
            findings.append(
                Finding(
                    name: "sink-skipped",
                    problem:
                        "The sink \(name) has skipped \(Counted.text(answer.text("skipped", sink), "event")).",
                    meaning:
                        "Its receiver may lack up to that many, since every sequence in a skipped "
                        + "range is counted. Fix the cause and run `daybook sink resend`, or "
                        + "dismiss them with `daybook sink dismiss`.",
                    command: daybook("sink skipped \(ShellWord.quoted(name))")))
        }
        guard state == "failing" || (state != "delivering" && behind != "0") else { return }
        let reason = answer.text("reason", sink)
        let help = help(forSink: ShellWord.quoted(name), state)
        findings.append(
            Finding(
                name: "sink-\(state)",
                problem: "The sink \(name) is \(state) and \(behind) events behind"
                    + (reason == "-" ? "." : ": \(reason)."),
                meaning: help.meaning, host: help.host, command: help.command))
    }

    private func help(
        forSink name: String, _ state: String
    ) -> (meaning: String, host: String?, command: String) {
        switch state {
        case "paused":
            return (
                "Nothing is delivered. Events that a compaction removes before it is resumed are "
                    + "never delivered.",
                nil, daybook("sink resume \(name)")
            )
        case "failing":
            return (
                "Events wait in the log, except those that a compaction removes first. The command "
                    + "sends the sink a test event.",
                nil, daybook("sink test \(name)")
            )
        default:
            return (
                "No gateway delivers to it. Start one with --sink-secrets; its log says more.",
                "the host of a gateway", "journalctl -u daybook-gateway -g sink"
            )
        }
    }
}
