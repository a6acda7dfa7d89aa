import Bytes
import JSON
import Linux

/// `daybook status`: what the cluster is and whether it takes events.
package enum StatusCommand {
    package static let commands: [Command] = [
        Command(
            words: ["status"], summary: "show the nodes and whether the cluster accepts events",
            details: """
                Exits with 3 if the cluster accepts no events. --space reads the whole log once
                for each policy, changes nothing, and requires an administrator token.
                """,
            flags: Flag.connection + [
                .toggle("space", "also show what each retention policy would free"),
                .value(
                    "days", "DAYS", "the days that --space keeps (default: the schedule's, or 90)"),
                .json,
            ],
            examples: [
                "daybook status --token-file admin-token",
                "daybook status --to http://gateway:7400 --json",
                "daybook status --space --days 365",
            ], run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let days: String? = try PolicySavings.days(arguments)
        let survey = try ClusterSurvey(arguments, until: \.serves)
        for report in survey.reports where report.endpoint.url != survey.best.endpoint.url {
            let line = "warning: \(report.endpoint.url): \(LinkText.noService(report.view))"
            StandardStream.error.write(Printable.text(line) + "\n")
        }
        let body = survey.best.answer.bytes
        let (text, serves) = try describe(body, survey.best.view)
        let isJSON: Bool = arguments.isSet("json")
        if !isJSON { StandardStream.output.write(text) }
        // A cluster with full disks still has a leader for dry runs.
        if arguments.isSet("space"), survey.best.view.serves {
            let savings = try PolicySavings(
                days: days, survey.best.answer, survey.best.client)
            StandardStream.output.write(
                isJSON ? savings.json(appendedTo: body) : Array(savings.text.utf8))
        } else if isJSON {
            StandardStream.output.write(body + (body.last == 0x0A ? [] : [0x0A]))
        }
        return serves ? .done : .notReady
    }

    /// The cluster's state for people, and whether it takes events.
    static func describe(
        _ body: [UInt8], _ known: ClusterView? = nil
    ) throws(CommandFailure) -> (text: String, serves: Bool) {
        let answer = try JSONAnswer(body)
        let view = known ?? ClusterView(answer)
        let root = answer.document.root
        let full = full(answer)
        let serves = answer.isTrue("serves", root) && full.isEmpty
        var table = Table([
            ("NODE", .right), ("ADDRESS", .left), ("ROLE", .left), ("TERM", .right),
            ("COMMIT", .right), ("APPLIED", .right), ("LAG", .right), ("FREE", .right),
            ("DAYS LEFT", .right), ("REACHABLE", .left),
        ])
        for node in answer.elements("nodes", root) {
            table.append([
                answer.text("id", node), answer.text("address", node), answer.text("role", node),
                answer.text("term", node), answer.text("commit", node),
                answer.text("applied", node), answer.text("lag_entries", node),
                free(of: node, in: answer), answer.text("days_left", node),
                answer.isTrue("reachable", node) ? "yes" : "no",
            ])
        }
        let leader = answer.text("leader", root)
        let verdict =
            serves
            ? "takes events: node \(leader) leads in term \(answer.text("term", root))"
            : "takes no events at the moment: "
                + (full.isEmpty ? LinkText.noService(view) : full)
        let text =
            Printable.text("cluster \(answer.text("cluster_id", root)), ")
            + Printable.text("version \(answer.text("version", root))") + "\n"
            + Printable.text(verdict) + "\n" + LinkText.lines(view) + RetentionLines.text(answer)
            + compaction(answer) + takeovers(answer) + RoomAdvice(status: answer).lines
            + damage(answer) + trees(answer) + SigningFindings.lines(answer, view)
            + mail(answer) + sinks(answer) + AccessLines.text(answer) + doubts(answer)
            + clocks(answer)
            + moved(answer) + certificates(answer) + SpaceLines.text(answer)
            + table.text()
        return (text, serves)
    }

    /// One line on compactions; none when there was none and nothing is held.
    private static func compaction(_ answer: JSONAnswer) -> String {
        guard let log = answer.member("compaction", answer.document.root) else { return "" }
        var parts: [String] = []
        if let run = answer.member("run", log), answer.text("id", run) != "-" {
            parts.append(
                "compaction \(answer.text("id", run)) (\(answer.text("policy", run))) "
                    + "\(answer.text("state", run)): \(answer.text("done_segments", run)) of "
                    + Counted.text(answer.text("segments", run), "segment"))
        }
        if case let count = answer.text("pending_erasures", log), count != "0" {
            parts.append(Counted.text(count, "erasure is", "erasures are") + " under way")
        }
        if !parts.isEmpty, let damage = CompactionObstacles(status: answer).damageWarning {
            parts.append(damage)
        }
        if case let count = answer.text("holds", log), count != "0" {
            parts.append(count == "1" ? "1 legal hold" : "\(count) legal holds")
        }
        if let count = UInt64(answer.text("case_holds", log)), count > 0 {
            parts.append(Counted.text(count, "case hold"))
        }
        return parts.isEmpty ? "" : Printable.text(parts.joined(separator: "; ")) + "\n"
    }

    /// Whether events are refused for want of room. Older gateways do not say; there the leader's disk does.
    static func disksAreFull(_ answer: JSONAnswer) -> Bool {
        let root = answer.document.root
        return answer.isTrue("disks_full", root)
            || answer.elements("nodes", root).contains {
                answer.isTrue("disk_low", $0)
                    && answer.text("id", $0) == answer.text("leader", root)
            }
    }

    /// Why there is no room for events; empty where there is.
    private static func full(_ answer: JSONAnswer) -> String {
        guard disksAreFull(answer) else { return "" }
        let nodes = answer.elements("nodes", answer.document.root)
        let full = nodes.filter { answer.isTrue("disk_low", $0) }.map { answer.text("id", $0) }
        return "too little room on the disk of node \(full.joined(separator: ", "))"
    }

    /// Lines for nodes with altered files or damaged entries.
    private static func damage(_ answer: JSONAnswer) -> String {
        let nodes: [Int] = answer.elements("nodes", answer.document.root)
        let damage: [EntryRanges] = nodes.filter { answer.isTrue("reachable", $0) }
            .map { EntryRanges(answer.text("damaged_entries", $0)) }
        var lines: [String] = []
        for node in nodes {
            let name: String = "node \(answer.text("id", node))"
            let isAltered: Bool = answer.member("alteration", node) != nil
            if isAltered {
                lines.append(
                    "\(name) has ALTERED FILES that are not repaired: "
                        + answer.text("alteration", node))
            }
            let entries: String = answer.text("damaged_entries", node)
            guard !entries.isEmpty, entries != "-" else { continue }
            if damage.allSatisfy(EntryRanges(entries).overlaps) {
                lines.append(
                    "\(name) has DAMAGED ENTRIES, and no reachable node has an intact copy: "
                        + "\(entries); run `daybook doctor`")
            } else if !isAltered {
                lines.append("\(name) gets damaged entries from its peers: \(entries)")
            }
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }

    /// One line for each node that takes over a peer's archive.
    private static func takeovers(_ answer: JSONAnswer) -> String {
        func mebibytes(_ name: StaticString, _ part: Int) -> UInt64 {
            (UInt64(answer.text(name, part)) ?? 0) / 1_048_576
        }
        let lines = answer.elements("nodes", answer.document.root).compactMap { node in
            answer.member("takeover", node).map { part in
                "node \(answer.text("id", node)) is far behind and takes over a peer's archive: "
                    + "\(mebibytes("fetched_bytes", part)) of "
                    + "\(mebibytes("total_bytes", part)) MiB"
            }
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }

    /// Events that a tree may lack unsaid: some seconds' worth.
    private static let treeEvents: UInt64 = 200_000

    /// One line for each node that makes the tree over all events, as after an upgrade.
    private static func trees(_ answer: JSONAnswer) -> String {
        let lines = answer.elements("nodes", answer.document.root).compactMap { node -> String? in
            guard let made = UInt64(answer.text("tree_events", node)),
                let all = UInt64(answer.text("next_sequence", node)),
                made.saturatingAdd(treeEvents) < all
            else { return nil }
            return "node \(answer.text("id", node)) makes the signed tree: it has \(made) of "
                + "\(all) events"
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }

    /// Milliseconds that a node's clock may be apart from the others' unsaid.
    private static let clockMilliseconds: UInt64 = 1_000

    /// One line for each node whose clock is wrong, and for each whose clock the log is ahead of.
    private static func clocks(_ answer: JSONAnswer) -> String {
        let nodes = answer.elements("nodes", answer.document.root)
        let ahead = nodes.compactMap { node -> String? in
            guard let ahead = UInt64(answer.text("log_ahead_ms", node)), ahead >= clockMilliseconds
            else { return nil }
            return "the log's time is \(ahead) ms ahead of the clock of node "
                + "\(answer.text("id", node)): what is recorded now has a time in the future"
        }
        let lines = nodes.compactMap { node -> String? in
            guard let ahead = Int64(answer.text("clock_ahead_ms", node)),
                ahead.magnitude >= clockMilliseconds
            else { return nil }
            return "the clock of node \(answer.text("id", node)) is \(ahead.magnitude) ms "
                + (ahead > 0 ? "ahead of" : "behind") + " the others"
        }
        return (lines + ahead).map { Printable.text($0) + "\n" }.joined()
    }

    /// One line for each member that nodes reach at another address than the log says.
    private static func moved(_ answer: JSONAnswer) -> String {
        var lines: [String] = []
        for node in answer.elements("nodes", answer.document.root) {
            for member in answer.elements("reaches_elsewhere", node) {
                let (id, address) = (answer.text("id", member), answer.text("address", member))
                let line =
                    "node \(id) is reached at \(address), which the log does not say yet: "
                    + "daybook member move \(id) --address \(address)"
                if !lines.contains(line) { lines.append(line) }
            }
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }

    /// One line for each certificate that runs out soon.
    private static func certificates(_ answer: JSONAnswer) -> String {
        ExpiringCertificate.all(in: answer).map { certificate in
            let remedy = certificate.externalIssuer.map { "get a new one from \($0)" }
            return Printable.text("the \(certificate.summary): \(remedy ?? "daybook tls renew")")
                + "\n"
        }.joined()
    }

    /// One line on mail; none when none is owed and everything was read.
    private static func mail(_ answer: JSONAnswer) -> String {
        guard let mail = answer.member("mail", answer.document.root) else { return "" }
        var parts: [String] = []
        if case let count = answer.text("owed", mail), count != "0" {
            parts.append(
                Counted.text(count, "mail is", "mails are")
                    + " owed, since \(answer.text("oldest_owed_at", mail))")
        }
        if case let count = answer.text("unread_notifications", mail), count != "0" {
            parts.append(
                Counted.text(count, "unread notification") + " (daybook notification list)")
        }
        return parts.isEmpty ? "" : Printable.text(parts.joined(separator: "; ")) + "\n"
    }

    /// One line for each sink that does not get its events.
    private static func sinks(_ answer: JSONAnswer) -> String {
        answer.elements("sinks", answer.document.root)
            .filter {
                answer.text("state", $0) != "delivering" || SinkCommand.hasSkipped(answer, $0)
            }
            .map { SinkCommand.line(answer, $0) + "\n" }.joined()
    }

    /// One line for each host that speaks against a setting of its application, with what mends it.
    private static func doubts(_ answer: JSONAnswer) -> String {
        let lines = answer.elements("doubted_settings", answer.document.root).map { doubt in
            "\(answer.text("message", doubt)): \(answer.text("command", doubt))"
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }

    /// Free bytes of the node's disk in MiB, marked where that is too little for events.
    private static func free(of node: Int, in answer: JSONAnswer) -> String {
        guard let bytes = UInt64(answer.text("disk_free_bytes", node)),
            answer.text("disk_total_bytes", node) != "0"
        else { return "" }
        return "\(bytes / 1_048_576) MiB" + (answer.isTrue("disk_low", node) ? " LOW" : "")
    }
}
