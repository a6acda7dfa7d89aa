import Bytes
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
        let body = survey.best.answer.bytes
        let (text, serves) = try describe(
            body, survey.best.view, flags: GatewayVisit.flags(arguments),
            form: !StandardStream.output.isTerminal
                ? .piped : arguments.isSet("verbose") ? .verbose : .brief)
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
        _ body: [UInt8], _ known: ClusterView? = nil, flags: String = "", form: Form = .piped
    ) throws(CommandFailure) -> (text: String, serves: Bool) {
        let answer = try JSONAnswer(body)
        let view = known ?? ClusterView(answer)
        let root = answer.document.root
        let low = view.nodes.filter { $0.hasDiskRoom == false }.map { "\($0.id)" }.joined(
            separator: ", ")
        let serves = answer.isTrue("serves", root) && !view.disksAreFull
        let obstacle: String =
            view.disksAreFull
            ? "too little room on the disk of node \(low)" : LinkText.noService(view)
        let examination = ClusterExamination(answer, view: view, flags: flags, now: Timestamp.now)
        let sentence: String = StatusSummary.sentence(
            obstacle: serves ? nil : obstacle, examination)
        guard form != .brief else {
            let sections: [String] = [
                sentence, findings(examination),
                StatusSummary.facts(answer, view) + compaction(answer)
                    + StatusSummary.unsentMessages(answer),
                view.nodes.count > 1 ? nodes(answer, hasPositions: false) : "",
                "`daybook status --verbose` shows all details.\n",
            ]
            return (sections.filter { !$0.isEmpty }.joined(separator: "\n"), serves)
        }
        let leader = answer.text("leader", root)
        let verdict =
            serves
            ? "takes events: node \(leader) leads in term \(answer.text("term", root))"
            : "takes no events at the moment: \(obstacle)"
        let text =
            Printable.text("cluster \(answer.text("cluster_id", root)), ")
            + Printable.text("version \(answer.text("version", root))") + "\n"
            + ([verdict] + LinkText.lines(view)).map { Printable.text($0) + "\n" }.joined()
            + RetentionLines.text(answer) + compaction(answer) + trees(answer) + mail(answer)
            + AccessLines.text(answer) + SpaceLines.text(answer) + findings(examination)
            + nodes(answer, hasPositions: true)
        return (form == .piped ? text : sentence + "\n" + text, serves)
    }

    /// The table of nodes. `hasPositions`: with each one's term and indexes.
    private static func nodes(_ answer: JSONAnswer, hasPositions: Bool) -> String {
        let positions: [StaticString] = hasPositions ? ["term", "commit", "applied"] : []
        let first: [(title: String, alignment: Table.Alignment)] = [
            ("NODE", .right), ("ADDRESS", .left), ("ROLE", .left),
        ]
        let last: [(title: String, alignment: Table.Alignment)] = [
            ("LAG", .right), ("FREE", .right), ("DAYS LEFT", .right), ("REACHABLE", .left),
        ]
        var table = Table(first + positions.map { ("\($0)".uppercased(), .right) } + last)
        let members: [StaticString] = ["id", "address", "role"] + positions + ["lag_entries"]
        for node in answer.elements("nodes", answer.document.root) {
            table.append(
                members.map { answer.text($0, node) } + [
                    free(of: node, in: answer), answer.text("days_left", node),
                    answer.isTrue("reachable", node) ? "yes" : "no",
                ])
        }
        return table.text()
    }

    /// Each finding with its command. `daybook doctor` adds what it means.
    private static func findings(_ examination: ClusterExamination) -> String {
        var lines = examination.findings.flatMap {
            [
                "\($0.severity): \($0.problem)",
                "  " + ($0.host.map { "On \($0): " } ?? "") + $0.command,
            ]
        }
        if !lines.isEmpty {
            lines.append(
                "Before you run these commands, read what `daybook doctor` says about them.")
        }
        lines += examination.warnings.map { "warning: \($0)" }
        return lines.map { Printable.text($0) + "\n" }.joined()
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

    /// One line on mail; none when none is owed.
    private static func mail(_ answer: JSONAnswer) -> String {
        guard let mail = answer.member("mail", answer.document.root),
            case let count = answer.text("owed", mail), count != "0"
        else { return "" }
        let owed = Counted.text(count, "message is", "messages are")
        return Printable.text("\(owed) owed, since \(answer.text("oldest_owed_at", mail))") + "\n"
    }

    /// Free bytes of the node's disk in MiB, marked where that is too little for events.
    private static func free(of node: Int, in answer: JSONAnswer) -> String {
        guard let bytes = UInt64(answer.text("disk_free_bytes", node)),
            answer.text("disk_total_bytes", node) != "0"
        else { return "" }
        return "\(bytes / 1_048_576) MiB" + (answer.isTrue("disk_low", node) ? " LOW" : "")
    }
}
