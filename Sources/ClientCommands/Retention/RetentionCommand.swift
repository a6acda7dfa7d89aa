import Bytes
import JSON
import Linux
import Records

/// `daybook retention show | set | clear`: the cluster's schedule of compactions.
package enum RetentionCommand {
    private static let target: String = "/v1/retention"

    package static let commands: [Command] = [
        Command(
            words: ["retention", "show"], aliases: ["list"],
            summary: "show the retention schedule in force",
            flags: Flag.connection + [.json],
            examples: ["daybook retention show", "daybook retention show --json"], run: show),
        Command(
            words: ["retention", "set"],
            summary: "preview the cluster's retention setting, and store it with --confirm",
            details: """
                Shows what the setting would remove now, and changes nothing without --confirm.
                With it, the first run begins at once. Values that you leave out stay as they are.
                The setting overrides --compact-every and --compact-policy of all nodes.
                """,
            flags: Flag.connection + [
                .value("policy", "POLICY", CompactionOrder.policySyntax),
                .value("every", "INTERVAL", "interval of the runs, such as 7d (at first: 24h)"),
                .repeated(
                    "period", "APPLICATION:DAYS",
                    "shorter period of an application; APPLICATION:none removes it"),
                .toggle("confirm", "store the setting"), .json,
            ],
            examples: [
                "daybook retention set --policy expire:365",
                "daybook retention set --policy expire:365 --period planox2:30 --confirm",
            ], isDestructive: { $0.isSet("confirm") }, run: set),
        Command(
            words: ["retention", "clear"],
            summary: "remove the retention setting, so that the nodes' flags apply",
            flags: Flag.connection + [
                .toggle("confirm", "remove it even if a node's flags may schedule compactions")
            ],
            examples: ["daybook retention clear", "daybook retention clear --confirm"],
            isDestructive: { _ in true }, run: clear),
    ]

    private static func show(_ arguments: Arguments) throws -> ExitCode {
        let current: JSONAnswer = try fetch(target, try HTTPClient(arguments))
        StandardStream.output.write(
            arguments.isSet("json")
                ? current.raw(current.document.root) + "\n" : RetentionLines.setting(current))
        return .done
    }

    private static func set(_ arguments: Arguments) throws -> ExitCode {
        let change = try RetentionChange(arguments)
        let client = try HTTPClient(arguments)
        let current: JSONAnswer = try fetch(target, client)
        let wanted: RetentionChange.Setting = try change.applied(to: current)
        guard arguments.isSet("confirm") else {
            let total: EstimateSum = try CompactionPreview.fetch(
                target, client, members: wanted.append)
            let before: String = RetentionLines.summary(current.document.root, current)
            StandardStream.output.write(
                arguments.isSet("json")
                    ? total.json(wanted.policy)
                    : Printable.lines("now: \(before)\nnew: \(wanted.text)\n") + total.summary
                        + "repeat with --confirm to store the setting and begin the first run\n")
            CompactionPreview.warn(policy: wanted.policy, isDryRun: true, client)
            return .done
        }
        CompactionPreview.warn(policy: wanted.policy, isDryRun: false, client)
        let earlier: [String] = runWarnings(try? fetch("/v1/cluster", client))
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        wanted.append(&object, to: &body)
        object.member("confirm", true, to: &body)
        object.close(to: &body)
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
        let current: JSONAnswer = try fetch(target, client)
        guard current.text("source", current.document.root) == "setting" else {
            StandardStream.output.write("there is no retention setting\n")
            return .done
        }
        let status: JSONAnswer = try fetch("/v1/cluster", client)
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

    /// A change of the setting does not stop a run that began before it.
    private static func runWarnings(_ status: JSONAnswer?) -> [String] {
        guard let status, let compaction = status.member("compaction", status.document.root),
            let run = status.member("run", compaction), status.text("state", run) == "under-way"
        else { return [] }
        let name: String = "\(status.text("id", run)) (\(status.text("policy", run)))"
        return [
            Printable.text("warning: run \(name) began earlier, and continues unchanged") + "\n"
        ]
    }

    private static func fetch(_ target: String, _ client: HTTPClient) throws -> JSONAnswer {
        try JSONAnswer(try client.answer(to: HTTPRequest(target: target)))
    }
}
