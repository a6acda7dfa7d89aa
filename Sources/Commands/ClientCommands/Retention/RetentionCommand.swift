import Bytes
package import CommandLine
import Diagnosis
import JSON
import Linux
import Records

/// `daybook retention show | set | clear`: the cluster's schedule of compactions.
package enum RetentionCommand {
    private static let target: String = "/v1/retention"

    package static let commands: [Command] = [
        Command(
            words: ["retention", "show"], aliases: ["list"],
            summary: "show how long events are kept",
            flags: Flag.connection + [.json],
            examples: ["daybook retention show", "daybook retention show --json"], run: show),
        Command(
            words: ["retention", "set"],
            summary: "choose how long events are kept; only a preview without --confirm",
            details: """
                POLICY is one of:
                  expire:DAYS       remove what was recorded more than DAYS days ago, and free its space
                  newer-than:DAYS   the same, but keep the unique_ids; frees little space
                  latest            keep all events, but remove earlier revisions that all readers have read
                  latest:DAYS       the same, but keep what --as-of needs for the last DAYS days

                With --confirm the removal begins at once, and cannot be undone. Flags that you leave
                out keep their values. This overrides a server's --compact-every and --compact-policy.
                """,
            flags: Flag.connection + [
                .value("policy", "POLICY", CompactionOrder.policySyntax),
                .value("every", "INTERVAL", "how often to remove, such as 7d (at first: 24h)"),
                .repeated(
                    "period", "APPLICATION:DAYS",
                    "keep one application's events for fewer days; APPLICATION:none undoes that"),
                .toggle("confirm", "save the setting, and begin to remove"), .json,
            ],
            examples: [
                "daybook retention set --policy expire:365",
                "daybook retention set --policy expire:365 --period planox2:30 --confirm",
            ], isDestructive: { $0.isSet("confirm") }, run: set),
        Command(
            words: ["retention", "clear"],
            summary:
                "remove the retention setting; only a server's --compact-every then removes anything",
            flags: Flag.connection + [
                .toggle("confirm", "remove it even if a server may have --compact-every")
            ],
            examples: ["daybook retention clear", "daybook retention clear --confirm"],
            isDestructive: { _ in true }, run: clear),
    ]

    private static func show(_ arguments: Arguments) throws -> ExitCode {
        let current: JSONAnswer = try fetch(target, try HTTPClient(arguments))
        StandardStream.output.write(
            arguments.isSet("json")
                ? current.raw(current.document.root) + "\n"
                : RetentionLines.text(RetentionSettingView(current)))
        return .done
    }

    private static func set(_ arguments: Arguments) throws -> ExitCode {
        let change = try RetentionChange(arguments)
        let client = try HTTPClient(arguments)
        let current: JSONAnswer = try setting(client, needsPeriods: true)
        let wanted: RetentionChange.Setting = try change.applied(to: current)
        guard arguments.isSet("confirm") else {
            let total: EstimateSum = try CompactionPreview.fetch(
                target, client, members: wanted.json)
            let before: String = RetentionLines.summary(RetentionSettingView(current))
            StandardStream.output.write(
                arguments.isSet("json")
                    ? total.json(wanted.policy)
                    : Printable.lines("now: \(before)\nnew: \(wanted.text)\n")
                        + CompactionPreview.summary(total, policy: wanted.policy, client)
                        + "repeat with --confirm to store the setting and begin the first compaction\n"
            )
            CompactionPreview.warn(policy: wanted.policy, after: total, client)
            return .done
        }
        let earlier: [String] = runWarnings(try? ClusterView(asking: client))
        var body = wanted.json
        body.add("confirm", true)
        let response: [UInt8] = try client.answer(to: IdempotentRequest.post(target, body))
        StandardStream.output.write(
            arguments.isSet("json")
                ? String(decoding: response, as: UTF8.self) + "\n"
                : Printable.text("retention is set: \(wanted.text)") + "\n")
        for warning in earlier { StandardStream.error.write(warning) }
        return .done
    }

    private static func clear(_ arguments: Arguments) throws -> ExitCode {
        let client = try HTTPClient(arguments)
        let current: JSONAnswer = try setting(client, needsPeriods: false)
        guard RetentionSettingView(current).schedule.source == "setting" else {
            StandardStream.output.write("there is no retention setting\n")
            return .done
        }
        let status = try ClusterView(asking: client)
        let flags: [String] = RetentionLines.flagsAfterClearing(status)
        guard flags.isEmpty || arguments.isSet("confirm") else {
            throw CommandFailure(
                .refused,
                "without the setting the leader's flags apply (\(flags.joined(separator: "; "))). "
                    + "Check them with `daybook compact --dry-run`, then repeat with --confirm")
        }
        _ = try client.answer(
            to: HTTPRequest(method: "DELETE", target: target, headers: [IdempotentRequest.key]))
        let result: String = flags.isEmpty ? "events are kept" : "the leader's flags apply"
        StandardStream.output.write("the retention setting is removed: \(result)\n")
        for warning in runWarnings(status) { StandardStream.error.write(warning) }
        return .done
    }

    /// The present setting. The status shows it to any token, but only counts the applications' periods.
    private static func setting(_ client: HTTPClient, needsPeriods: Bool) throws -> JSONAnswer {
        do {
            return try fetch(target, client)
        } catch let failure as CommandFailure where failure.isDenied {
            guard let retention = try ClusterView(asking: client).retention else { throw failure }
            guard !needsPeriods || retention.periodCount == 0 else {
                throw CommandFailure(
                    .refused,
                    "nothing was changed, because the applications' periods would be lost: "
                        + "reading them needs the permission compactions/index")
            }
            var setting = RetentionSettingView()
            setting.schedule = retention.schedule
            return try JSONAnswer(setting.jsonBytes)
        }
    }

    /// A change of the setting does not stop a run that began before it.
    private static func runWarnings(_ status: ClusterView?) -> [String] {
        guard let run = status?.compaction?.run, run.state == "under-way" else { return [] }
        let name = "a compaction with the policy \(run.policy)"
        return [
            Printable.text("warning: \(name) began earlier, and continues unchanged") + "\n"
        ]
    }

    private static func fetch(_ target: String, _ client: HTTPClient) throws -> JSONAnswer {
        try JSONAnswer(try client.answer(to: HTTPRequest(target: target)))
    }
}
