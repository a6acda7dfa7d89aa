import Bytes
package import CommandLine
import Diagnosis
import JSON
import Linux
import Records

/// `daybook compaction list | stop`: past runs, and the one that is under way.
package enum CompactionCommand {
    package static let commands: [Command] = [
        Command(
            words: ["compaction", "list"],
            summary: "list compactions: who started them, how they ended, what they removed",
            details: """
                The newest is first. FREED is the change of one node's segment files, without later
                compression. A dash means that the log does not say. The policy expire also removes
                old compactions from the list. Requires an administrator token.
                """,
            flags: Flag.connection + [.json],
            examples: ["daybook compaction list", "daybook compaction list --json"], run: list),
        Command(
            words: ["compaction", "stop"], summary: "stop the compaction that is under way",
            details: """
                What it has removed stays removed. Erasures go on, and so does a retention schedule,
                at its next time. Requires an administrator token.
                """,
            flags: Flag.connection + [.json],
            examples: ["daybook compaction stop", "daybook compaction stop --json"],
            isDestructive: { _ in true }, run: stop),
    ]

    static func pages(_ arguments: Arguments, _ visit: Listing.Visitor) throws {
        let client = try HTTPClient(arguments)
        var (watch, next) = (PageWatch(), String?.none)
        repeat {
            let request = HTTPRequest(
                target: "/v1/compactions?limit=1000" + (next.map { "&before=\($0)" } ?? ""))
            let page = try JSONAnswer(try client.answer(to: request))
            try visit(page, page.elements("runs", page.document.root))
            next = CompactionListView(page).next.map { "\($0)" }
            try watch.advance(to: next)
        } while next != nil
    }

    private static func list(_ arguments: Arguments) throws -> ExitCode {
        var all = CompactionListView()
        try pages(arguments) { response, _ in
            let page = CompactionListView(response)
            (all.runs, all.expiredThrough) = (
                all.runs + page.runs, page.expiredThrough ?? all.expiredThrough
            )
        }
        if let time = all.expiredThrough {
            Warnings.print(
                "note: compactions through \(RFC3339.text(time)) may be missing: their records expire with the events"
            )
        }
        StandardStream.output.write(
            arguments.isSet("json") ? all.jsonLine : Array(table(all.runs).utf8))
        return .done
    }

    private static func table(_ runs: [CompactionListView.Run]) -> String {
        var table = Table([
            ("STARTED", .left), ("BY", .left), ("POLICY", .left), ("RESULT", .left),
            ("REVISIONS", .right), ("FREED", .right),
        ])
        for run in runs {
            table.append([
                SinkCommand.seconds(RFC3339.text(run.startedAt)),
                run.writerName.isEmpty ? run.writtenBy : run.writerName, run.policy,
                run.result ?? "-",
                run.removed.revisions.map { "\($0)" } ?? "-",
                run.removed.freedBytes.map { ($0 < 0 ? "-" : "") + EffectText.size($0) } ?? "-",
            ])
        }
        return table.text()
    }

    private static func stop(_ arguments: Arguments) throws -> ExitCode {
        let request = HTTPRequest(
            method: "POST", target: "/v1/compactions/stop", headers: [IdempotentRequest.key])
        let status = try? ClusterView(asking: try HTTPClient(arguments))
        let isScheduled = !(status?.retention?.schedule.rule.policy ?? "").isEmpty
        return try HTTPClient.show(request, arguments) { body throws(CommandFailure) in
            let run = CompactionView.Run(try JSONAnswer(body))
            guard run.state == "cancelled" else {
                return "the compaction had ended already: see `daybook compaction list`\n"
            }
            let removed =
                run.removed.revisions.map { count in
                    let freed = run.removed.freedBytes ?? 0
                    return "it had removed \(Counted.text(count, "revision"))"
                        + (freed > 0 ? ", which freed \(EffectText.size(freed))" : "")
                } ?? "the log does not say how many revisions it had removed"
            return EffectText.lines([
                "stopped the compaction (policy \(run.policy)) after "
                    + "\(Counted.text(run.doneSegments, "segment")): \(removed)",
                isScheduled
                    ? "the retention schedule goes on at its next time: see `daybook retention show`"
                    : "",
            ])
        }
    }
}
