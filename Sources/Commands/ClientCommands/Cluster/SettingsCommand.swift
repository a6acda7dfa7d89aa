package import CommandLine
import JSON
import Linux

/// `daybook settings [NAME=VALUE]`: what holds for the whole cluster.
package enum SettingsCommand {
    package static let commands: [Command] = [
        Command(
            words: ["settings"], operands: "[NAME=VALUE]", operandCount: 1, isLastOptional: true,
            summary: "show or change cluster-wide settings",
            details: """
                record_reads=true records searches, reads and replays in the log. Exports are
                always recorded. Requires an administrator token.
                notify=TARGET,... chooses the targets and mail addresses that get
                Daybook's health alerts. notify=none tells nobody, and notify=default the
                targets of the monitors of all scripts. `daybook settings notify` shows it.
                watch_backups=false ends the reports of missing, failed and late backups.
                """,
            flags: Flag.connection + [.json],
            examples: [
                "daybook settings --token-file admin-token",
                "daybook settings record_reads=true --token-file admin-token",
                "daybook settings notify=ntfy:phone,ops@example.com",
            ], isDestructive: { $0.positional.first?.contains("=") ?? false }, run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        var request = HTTPRequest(target: "/v1/cluster/settings")
        let operand = arguments.positional.first
        if let operand, !["notify", "watch_backups"].contains(operand) {
            request.method = "POST"
            request.contentType = "application/json"
            request.body = try body(operand).jsonBytes
        }
        // Scripts compare the whole output with `record_reads=…`, so only people get all lines.
        let showsAll = operand == nil && StandardStream.output.isTerminal
        let shown = operand?.prefix { $0 != "=" } ?? "record_reads"
        return try HTTPClient.show(request, arguments) { body throws(CommandFailure) in
            let answer = try JSONAnswer(body)
            let root = answer.document.root
            let lines = [
                "record_reads=\(answer.isTrue("record_reads", root))\n", notifyLine(answer),
                "watch_backups=\(answer.isTrue("watch_backups", root))\n",
            ]
            return lines.filter { showsAll || $0.hasPrefix(shown) }.joined()
        }
    }

    private static func body(_ operand: String) throws -> JSONObject {
        let targets = operand.dropFirst("notify=".count).split { $0 == "," || $0 == " " }
        if let isOn = ["record_reads=true": true, "record_reads=false": false][operand] {
            return ["record_reads": isOn]
        } else if let isOn = ["watch_backups=true": true, "watch_backups=false": false][operand] {
            return ["watch_backups": isOn]
        } else if operand.hasPrefix("notify="), !targets.isEmpty {
            return ["notify": targets.map { String($0) }]
        } else {
            throw UsageError(
                "expected record_reads=true or record_reads=false, the same for watch_backups, "
                    + "or notify= and targets, none or default"
            )
        }
    }

    private static func notifyLine(_ answer: JSONAnswer) -> String {
        let root = answer.document.root
        let targets = answer.texts("notify", root)
        let list = targets.isEmpty ? "none" : Printable.text(targets.joined(separator: ","))
        return "notify=\(answer.isTrue("notify_is_default", root) ? "default (\(list))" : list)\n"
    }
}
