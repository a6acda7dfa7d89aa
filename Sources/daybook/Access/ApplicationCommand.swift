import JSON
import Linux

/// `daybook application create | index | update | delete`.
enum ApplicationCommand {
    static func create(_ arguments: Arguments) throws -> ExitCode {
        try change("create", arguments)
    }

    static func update(_ arguments: Arguments) throws -> ExitCode {
        try change("update", arguments)
    }

    static func delete(_ arguments: Arguments) throws -> ExitCode {
        try change("delete", arguments)
    }

    static func index(_ arguments: Arguments) throws -> ExitCode {
        try DirectoryCall.list(
            "applications", arguments,
            [
                ("ID", "id"), ("SLUG", "slug"), ("NAME", "name"), ("TIME ZONE", "time_zone"),
                ("DATES", "date_order"),
            ])
    }

    private static func change(_ action: String, _ arguments: Arguments) throws -> ExitCode {
        let answer = try DirectoryCall.call("applications", action, body(arguments), arguments)
        if arguments.isSet("json") {
            StandardStream.output.write(answer.raw(try DirectoryCall.data(answer)) + "\n")
        } else {
            StandardStream.output.write("\(action)d \(arguments.positional[0])\n")
        }
        return .done
    }

    static func body(_ arguments: Arguments) -> [UInt8] {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("slug", arguments.positional[0], to: &body)
        if let name = arguments.value("name") { object.member("name", name, to: &body) }
        if let zone = arguments.value("time-zone") { object.member("time_zone", zone, to: &body) }
        if let order = arguments.value("date-order") {
            object.member("date_order", order, to: &body)
        }
        if let roles = arguments.value("roles") {
            let slugs = roles.split(separator: ",").map(String.init).filter { $0 != "none" }
            object.member("roles", slugs, to: &body)
        }
        object.close(to: &body)
        return body
    }
}

extension CommandTable {
    static let applicationCommands: [Command] = [
        Command(
            words: ["application", "create"], operands: "SLUG", operandCount: 1,
            summary: "make an application with its first roles",
            details:
                "The roles reach the application's own events, and hold no more than you do.",
            flags: Flag.connection + [
                name,
                .value(
                    "roles", "ROLE,…",
                    "which of administrator, application, client, employee and liaison (none: no "
                        + "role); all by default"), timeZone, dateOrder, .json,
            ],
            examples: [
                "daybook application create planoblue --name PlanoBlue --time-zone Europe/Vienna",
                "daybook application create imports --roles application,administrator",
            ], run: ApplicationCommand.create),
        Command(
            words: ["application", "index"],
            summary: "list the applications, and how their times are read",
            flags: Flag.connection + [.json],
            examples: ["daybook application index", "daybook application index --json"],
            run: ApplicationCommand.index),
        Command(
            words: ["application", "update"], operands: "SLUG", operandCount: 1,
            summary: "change an application; what is not named stays",
            details: "Events that are recorded keep their times.",
            flags: Flag.connection + [name, timeZone, dateOrder, .json],
            examples: [
                "daybook application update planox2 --time-zone Europe/Vienna --date-order dmy",
                "daybook application update planoblue --name Blue --json",
            ], run: ApplicationCommand.update),
        Command(
            words: ["application", "delete"], operands: "SLUG", operandCount: 1,
            summary: "delete an application that no token and no user's role belongs to",
            flags: Flag.connection + [.json],
            examples: [
                "daybook application delete planoblue",
                "daybook application delete planoblue --token-file admin-token",
            ], run: ApplicationCommand.delete),
    ]

    private static let name = Flag.value("name", "NAME", "what people call it")
    private static let timeZone = Flag.value(
        "time-zone", "ZONE", "of times without one, such as Europe/Vienna; UTC at first")
    private static let dateOrder = Flag.value(
        "date-order", "ORDER", "of dates in numbers: mdy (at first), dmy or ymd")
}
