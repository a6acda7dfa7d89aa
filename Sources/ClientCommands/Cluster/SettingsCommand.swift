import JSON

/// `daybook settings [NAME=VALUE]`: what holds for the whole cluster.
package enum SettingsCommand {
    package static let commands: [Command] = [
        Command(
            words: ["settings"], operands: "[NAME=VALUE]", operandCount: 1, isLastOptional: true,
            summary: "show or change cluster-wide settings",
            details: """
                record_reads=true records searches, reads and replays in the log. Exports are
                always recorded. Requires an administrator token.
                """,
            flags: Flag.connection + [.json],
            examples: [
                "daybook settings --token-file admin-token",
                "daybook settings record_reads=true --token-file admin-token",
            ], isDestructive: { !$0.positional.isEmpty }, run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        var request = HTTPRequest(target: "/v1/cluster/settings")
        if let text = arguments.positional.first {
            guard let isOn = ["record_reads=true": true, "record_reads=false": false][text] else {
                throw UsageError("expected record_reads=true or record_reads=false")
            }
            request.method = "POST"
            request.contentType = "application/json"
            request.body = Array("{\"record_reads\":\(isOn)}".utf8)
        }
        return try HTTPClient.show(request, arguments, describe)
    }

    /// The answer for people.
    static func describe(_ body: [UInt8]) throws(CommandFailure) -> String {
        let answer = try JSONAnswer(body)
        return "record_reads=\(answer.isTrue("record_reads", answer.document.root))\n"
    }
}
