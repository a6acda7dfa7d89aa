package import CommandLine
import JSON
import Linux

/// `daybook application create | list | update | delete`.
package enum ApplicationCommand {
    package static let commands: [Command] = [
        Command(
            words: ["application", "create"], operands: "SLUG", operandCount: 1,
            summary: "create an application and its initial roles",
            details: """
                The roles cover only the application's own events, and get no permission that you
                lack. Nobody has them until they are assigned. But client, employee or liaison, if
                --roles names them, also go to every user with the account type of that name.
                """,
            flags: Flag.connection + [
                name,
                .value(
                    "roles", "ROLE,…",
                    "any of administrator, application, client, employee and liaison, or none "
                        + "(default: all)"
                ), timeZone, dateOrder, .json,
            ],
            examples: [
                "daybook application create planoblue --name PlanoBlue --time-zone Europe/Vienna",
                "daybook application create imports --roles application,administrator",
            ], run: { try change("create", $0) }),
        Command(
            words: ["application", "list"], aliases: ["index"],
            summary: "list applications with their time zones and date orders",
            flags: Flag.connection + [.json],
            examples: ["daybook application list", "daybook application list --json"],
            run: list),
        Command(
            words: ["application", "update"], operands: "SLUG", operandCount: 1,
            summary: "update an application",
            details: "Only the given settings change. Recorded events keep their times.",
            flags: Flag.connection + [name, timeZone, dateOrder, .json],
            examples: [
                "daybook application update planox2 --time-zone Europe/Vienna --date-order dmy",
                "daybook application update planoblue --name Blue --json",
            ], isDestructive: { _ in true }, run: { try change("update", $0) }),
        Command(
            words: ["application", "delete"], operands: "SLUG", operandCount: 1,
            summary: "delete an application that no event, token or user's role refers to",
            flags: Flag.connection + [.json],
            examples: [
                "daybook application delete planoblue",
                "daybook application delete planoblue --token-file admin-token",
            ], isDestructive: { _ in true }, run: { try change("delete", $0) }),
    ]

    private static let name: Flag = .value("name", "NAME", "display name")
    private static let timeZone: Flag = .value(
        "time-zone", "ZONE",
        "zone of times that have no offset, such as Europe/Vienna (initially the store's)")
    private static let dateOrder: Flag = .value(
        "date-order", "ORDER",
        "order of numeric dates: mdy, dmy or ymd (initially detected for each post)")

    static func list(_ arguments: Arguments) throws -> ExitCode {
        try DirectoryCall.list(
            "applications", arguments,
            [
                ("ID", "id"), ("SLUG", "slug"), ("NAME", "name"), ("TIME ZONE", "time_zone"),
                ("DATES", "date_order"),
            ])
    }

    private static func change(_ action: String, _ arguments: Arguments) throws -> ExitCode {
        try AccessChanges.change("applications", action, body(arguments), arguments)
    }

    static func body(_ arguments: Arguments) -> JSONObject {
        let roles = arguments.value("roles")?.split(separator: ",").map(String.init)
        return [
            "slug": arguments.positional[0], "name": arguments.value("name"),
            "time_zone": arguments.value("time-zone"), "date_order": arguments.value("date-order"),
            "roles": roles?.filter { $0 != "none" },
        ]
    }
}
