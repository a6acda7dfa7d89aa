import Bytes
package import CommandLine
import Diagnosis
import JSON
import Linux
import Records

/// `daybook status`: what the cluster is and whether it takes events.
package enum StatusCommand {
    package static let commands: [Command] = [
        Command(
            words: ["status"], summary: "check that the server is working and accepts events",
            details: """
                Exits with 3 if the server accepts no events. Output to a file or pipe has all details.
                --space can be slow, changes nothing, and needs an
                administrator's token.

                Of several gateways, it shows the first that reaches a serving leader. In the details, a
                dash is an unknown figure. LAG counts the entries that a node lacks, as far as the
                present leader has heard. LOW marks a full disk. REACHABLE is the gateway's link to the
                node.

                With --space --json, each of the policies has:
                  events_gone                 how many it would remove
                  segment_bytes_freed         negative if the segments would grow
                  index_and_tree_bytes_freed  an estimate
                  effect                      the effect on the whole directory, as in `compact --json`
                """,
            flags: Flag.connection + [
                .toggle("verbose", "show technical details")
                    .withoutVariable,
                .toggle("space", "also show how much disk space deleting old data would free"),
                .value(
                    "days", "DAYS",
                    "with --space: estimate for keeping this many days (default: as set, or 90)"),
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
        if let warning = LinkText.olderGatewayWarning(survey.best.view) {
            Warnings.print("warning: \(warning)")
        }
        let body = survey.best.answer.bytes
        let (text, serves) = describe(
            survey.best.view, flags: Gateways.flags(arguments),
            form: !StandardStream.output.isTerminal
                ? .piped : arguments.isSet("verbose") ? .verbose : .brief)
        let isJSON: Bool = arguments.isSet("json")
        if !isJSON { StandardStream.output.write(text) }
        // A cluster with full disks still has a leader for dry runs.
        if arguments.isSet("space"), survey.best.view.serves {
            let savings = try PolicySavings(
                days: days, survey.best.view, survey.best.client)
            StandardStream.output.write(
                isJSON ? savings.json(appendedTo: body) : Array(savings.text.utf8))
        } else if isJSON {
            StandardStream.output.write(body + (body.last == 0x0A ? [] : [0x0A]))
        }
        return serves ? .done : .notReady
    }

    enum Form {
        /// The lines that scripts read. They do not change.
        case piped
        /// One sentence, and what an administrator may have to act on.
        case brief
        /// The sentence, and then the piped lines.
        case verbose
    }

    /// The cluster's state for people, and whether it takes events.
    static func describe(
        _ view: ClusterView, flags: String = "", form: Form = .piped
    ) -> (text: String, serves: Bool) {
        let examination = ClusterExamination(view, flags: flags, now: Timestamp.now)
        let serves = examination.takesEvents
        let headline = StatusSummary.headline(examination)
        guard form != .brief else {
            let sections: [String] = [
                headline, findings(examination),
                StatusSummary.facts(view) + BackupLines.text(view)
                    + (view.serves ? compaction(view) : "")
                    + StatusSummary.unsentMessages(view) + StatusSummary.alerting(view),
                StatusSummary.nodes(view), "`daybook status --verbose` shows all details.\n",
            ]
            return (sections.filter { !$0.isEmpty }.joined(separator: "\n"), serves)
        }
        let low = view.nodes.filter { $0.hasDiskRoom == false }.map { "\($0.id)" }.joined(
            separator: ", ")
        let obstacle: String =
            view.disksAreFull
            ? "too little free space on the disk of node \(low)" : LinkText.noService(view)
        let leader = cell(view.leader)
        let verdict =
            serves
            ? "accepts events: node \(leader) leads in term \(view.term)"
            : "accepts no events at the moment: \(obstacle)"
        let text =
            Printable.text("cluster \(view.clusterID), ")
            + Printable.text("version \(view.version)") + "\n"
            + ([verdict] + LinkText.lines(view)).map { Printable.text($0) + "\n" }.joined()
            + RetentionLines.text(view) + compaction(view) + trees(view) + mail(view)
            + AccessLines.text(view) + SpaceLines.text(view) + BackupLines.text(view)
            + findings(examination)
            + nodes(view)
        return (
            form == .piped ? text : headline + StatusSummary.alerting(view) + "\n" + text, serves
        )
    }

    /// The table of nodes. A dash stands for a figure that is unknown.
    private static func nodes(_ view: ClusterView) -> String {
        var table = Table([
            ("NODE", .right), ("ADDRESS", .left), ("ROLE", .left), ("TERM", .right),
            ("COMMIT", .right), ("APPLIED", .right), ("LAG", .right), ("FREE", .right),
            ("DAYS LEFT", .right), ("REACHABLE", .left),
        ])
        for node in view.nodes {
            var row = [cell(node.id), node.address, node.role]
            row += [node.term, node.commit, node.applied].map { cell(node.isReachable ? $0 : nil) }
            row += [cell(view.confirmedLag(of: node)), free(node.storage), daysLeft(node.storage)]
            table.append(row + [node.isReachable ? "yes" : "no"])
        }
        return table.text()
    }

    /// An idle store's forecast is cut off here. The cell stays a number, for scripts.
    static let forecastDays: UInt64 = 9_999

    private static func daysLeft(_ storage: StorageView) -> String {
        cell(storage.daysLeft.map { min($0, forecastDays) })
    }

    /// The number, or a dash if it is unknown.
    static func cell(_ number: UInt64?) -> String { number.map { "\($0)" } ?? "-" }

    /// Each finding with its command. `daybook doctor` adds what it means.
    private static func findings(_ examination: ClusterExamination) -> String {
        var lines = examination.findings.flatMap {
            [
                "\($0.severity): \($0.problem)",
                "  " + ($0.commandLine ?? $0.meaning),
            ]
        }
        if examination.findings.contains(where: { $0.commandLine != nil }) {
            lines.append(
                "Before you run these commands, read what `daybook doctor` says about them.")
        }
        lines += examination.warnings.map { "warning: \($0)" }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }

    /// One line on compactions; none when there was none and nothing is held.
    private static func compaction(_ view: ClusterView) -> String {
        guard let log = view.compaction else { return "" }
        var parts: [String] = []
        if let run = log.run {
            parts.append(
                "compaction \(run.state) (policy \(run.policy)): \(run.doneSegments) of "
                    + Counted.text(run.segments, "segment"))
            parts += run.waitedFor.map { "it waited for \($0.title)" }
        }
        if log.pendingErasures > 0 {
            parts.append(
                Counted.text(log.pendingErasures, "erasure is", "erasures are") + " under way")
        }
        if !parts.isEmpty, let damage = CompactionObstacles(status: view).damageWarning {
            parts.append(damage)
        }
        if log.holds > 0 { parts.append(Counted.text(log.holds, "legal hold")) }
        if log.caseHolds > 0 { parts.append(Counted.text(log.caseHolds, "case hold")) }
        guard !parts.isEmpty else { return "" }
        if !view.serves { parts.append("this may be out of date, because no leader confirms it") }
        return Printable.text(parts.joined(separator: "; ")) + "\n"
    }

    /// Events that a tree may lack unsaid: some seconds' worth.
    private static let treeEvents: UInt64 = 200_000

    /// One line for each node that makes the tree over all events, as after an upgrade.
    private static func trees(_ view: ClusterView) -> String {
        let lines = view.nodes.compactMap { node -> String? in
            guard let made = node.treeEvents, made.saturatingAdd(treeEvents) < node.nextSequence
            else { return nil }
            return
                "node \(node.id) makes the signed tree: it has \(made) of \(node.nextSequence) events"
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }

    /// One line on mail; none when none is owed.
    private static func mail(_ view: ClusterView) -> String {
        guard let mail = view.mail, mail.owed > 0, let since = mail.oldestOwedAt else { return "" }
        let owed = Counted.text(mail.owed, "message is", "messages are")
        return "\(owed) owed, since \(RFC3339.text(since))\n"
    }

    /// Free bytes of the node's disk in MiB, marked where that is too little for events.
    private static func free(_ disk: StorageView) -> String {
        guard disk.totalBytes > 0 else { return "" }
        return "\(disk.freeBytes / 1_048_576) MiB" + (disk.isLow ? " LOW" : "")
    }
}
