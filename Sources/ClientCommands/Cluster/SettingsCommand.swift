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
                notify=TARGET,... chooses the targets and mail addresses that hear of
                Daybook's own problems. notify=none tells nobody, and notify=default the
                targets of the monitors of all scripts. `daybook settings notify` shows it.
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
        if let operand, operand != "notify" {
            request.method = "POST"
            request.contentType = "application/json"
            request.body = try body(operand)
        }
        // Scripts compare the whole output with `record_reads=…`, so only people get both lines.
        let showsAll = operand == nil && StandardStream.output.isTerminal
        let isNotify = operand?.hasPrefix("notify") ?? false
        return try HTTPClient.show(request, arguments) { body throws(CommandFailure) in
            let answer = try JSONAnswer(body)
            let reads = "record_reads=\(answer.isTrue("record_reads", answer.document.root))\n"
            return (isNotify ? "" : reads) + (isNotify || showsAll ? notifyLine(answer) : "")
        }
    }

    private static func body(_ operand: String) throws -> [UInt8] {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        let targets = operand.dropFirst("notify=".count).split { $0 == "," || $0 == " " }
        if let isOn = ["record_reads=true": true, "record_reads=false": false][operand] {
            object.member("record_reads", isOn, to: &body)
        } else if operand.hasPrefix("notify="), !targets.isEmpty {
            object.member("notify", targets.map { String($0) }, to: &body)
        } else {
            throw UsageError(
                "expected record_reads=true or record_reads=false, or notify= and targets, none or default"
            )
        }
        object.close(to: &body)
        return body
    }

    private static func notifyLine(_ answer: JSONAnswer) -> String {
        let root = answer.document.root
        let targets = answer.texts("notify", root)
        let list = targets.isEmpty ? "none" : Printable.text(targets.joined(separator: ","))
        return "notify=\(answer.isTrue("notify_is_default", root) ? "default (\(list))" : list)\n"
    }
}
