package import CommandLine
import JSON
import Linux

/// `daybook notification list | read`.
package enum NotificationCommand {
    package static let commands: [Command] = [
        Command(
            words: ["notification", "list"],
            summary: "list notifications, such as mail that could not be sent",
            flags: Flag.connection + [.toggle("unread", "only unread notifications"), .json],
            examples: ["daybook notification list", "daybook notification list --unread --json"],
            run: list),
        Command(
            words: ["notification", "read"], operands: "ID", operandCount: 1,
            summary: "show a notification and mark it as read",
            flags: Flag.connection + [.json],
            examples: [
                "daybook notification read 7",
                "daybook notification read 7 --json --token-file admin-token",
            ], run: read),
    ]

    static func list(_ arguments: Arguments) throws -> ExitCode {
        let filters = arguments.isSet("unread") ? ["read:false"] : []
        return try DirectoryCall.list(
            "notifications", arguments, filters: filters,
            [
                ("ID", "id"), ("STATE", "state"), ("CREATED", "created_at"),
                ("RECIPIENT", "recipient"), ("ATTEMPTS", "attempts"), ("READ", "read_at"),
                ("REASON", "reason"), ("SINK", "sink"), ("SUBSCRIPTION", "subscription"),
            ])
    }

    static func read(_ arguments: Arguments) throws -> ExitCode {
        let answer = try DirectoryCall.call(
            "notifications", "read", ["id": arguments.positional[0]], arguments)
        let data = try DirectoryCall.data(answer)
        if arguments.isSet("json") {
            StandardStream.output.write(answer.raw(data) + "\n")
            return .done
        }
        var text = Printable.text(answer.text("message", data)) + "\n"
        for name: StaticString in [
            "state", "recipient", "user_id", "alert", "sink", "subscription", "witness", "sequence",
            "attempts", "reason", "created_at", "updated_at", "read_at",
        ] where answer.member(name, data) != nil {
            text += "  \(name): \(Printable.text(answer.text(name, data)))\n"
        }
        StandardStream.output.write(text)
        return .done
    }
}
