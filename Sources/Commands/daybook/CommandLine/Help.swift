import CommandLine

/// The text that `help` and `--help` print.
enum Help {
    /// The first screen's commands, each with the task that it is for. It has 24 lines of 80 columns.
    static let everyday: [(name: String, task: String)] = [
        ("demo", "try Daybook with sample data; nothing is kept"),
        ("serve", "start the server and its web console"),
        ("host invite", "add hosts, so that any one may fail"),
        ("replay", "read the history in order, from any point"),
        ("compact", "free disk space by removing outdated revisions"),
        ("run", "run any job, and record whether it worked"),
        ("collect filemaker", "record the script runs in FileMaker Server's logs"),
        ("append", "import events from a JSON, CSV or FileMaker file"),
        ("search", "find events, such as last night's failed runs"),
        ("scripts", "see which scripts failed, did not run, hang or got slower"),
        ("monitor create", "get an alert when a script fails or does not run"),
        ("token create", "make a token, which is a password for a script or program"),
        ("backup", "copy the server's events into a directory"),
        ("status", "check that the server is working"),
        ("doctor", "find out what is wrong, and how to fix it"),
    ]

    private static let head: String = """
        Daybook is a replicated store for audit events.
        It runs on several hosts, replays history, and compacts segments.

        usage: daybook COMMAND [FLAGS]

        """

    static var overview: String {
        """
        \(head)
        \(columns(everyday.map { ($0.name, $0.task) }))
        `daybook help COMMAND` explains a command, with examples.
        `daybook help all` lists all commands.

        """
    }

    static var all: String {
        let width: Int = CommandTable.commands.map(\.name.count).max() ?? 0
        let groups: [String] = CommandTable.groups.map { group in
            "\n\(group.title):\n" + columns(group.commands.map { ($0.name, listed($0)) }, width)
        }
        return """
            \(head)\(groups.joined())
            `daybook help COMMAND` explains a command, with examples.
            Singular and plural both work, and a noun alone lists: `daybook users` is `daybook user list`.
            Most flags have an environment variable, such as DAYBOOK_TOKEN_FILE for --token-file.
            Exit codes: 0 success, 1 refused or some events not recorded, 2 usage error, \
            3 unreachable or not ready, 4 local error.

            """
    }

    /// The commands of a noun; nil if `noun` is none.
    static func group(_ noun: String) -> String? {
        let verbs = CommandNames.verbs(of: noun)
        guard !verbs.isEmpty else { return nil }
        return "usage: daybook \(noun) COMMAND [FLAGS]\n\n"
            + columns(verbs.map { ("\(noun) \($0.verb)", listed($0.command)) })
    }

    static func text(_ command: Command) -> String {
        let operands = command.operands.isEmpty ? "" : " " + command.operands
        let usage: String = command.isWrapper ? " [FLAGS] --\(operands)" : "\(operands) [FLAGS]"
        let aliases: [String] = command.spellings.dropFirst().map {
            "alias: daybook \($0.joined(separator: " "))\n"
        }
        let sections: [String] = [
            "daybook \(command.name): \(command.summary)\n",
            "usage: daybook \(command.name)\(usage)\n", aliases.joined(),
            command.details.isEmpty ? "" : "\(command.details)\n",
            section("flags", command.flags.filter { !$0.isForConnection }),
            section("connection flags", command.flags.filter(\.isForConnection)),
            "examples:\n" + command.examples.map { "  \($0)\n" }.joined(),
        ]
        return sections.filter { !$0.isEmpty }.joined(separator: "\n")
    }

    private static func section(_ heading: String, _ flags: [Flag]) -> String {
        guard !flags.isEmpty else { return "" }
        return "\(heading):\n"
            + columns(
                flags.map { (title(of: $0), $0.summary + ($0.isRequired ? " (required)" : "")) })
    }

    /// The summary with the aliases, for a list of commands.
    private static func listed(_ command: Command) -> String {
        guard !command.aliases.isEmpty else { return command.summary }
        return "\(command.summary) (alias: \(command.aliases.joined(separator: ", ")))"
    }

    private static func title(of flag: Flag) -> String {
        "--\(flag.name)" + (flag.placeholder.map { " \($0)" } ?? "")
            + (flag.short.map { ", \($0)" } ?? "")
    }

    /// Indented lines whose second column begins after `leastWidth` or the widest first one.
    private static func columns(_ rows: [(String, String)], _ leastWidth: Int = 0) -> String {
        let width: Int = max(rows.map(\.0.count).max() ?? 0, leastWidth) + 2
        return rows.map { "  \($0)\(String(repeating: " ", count: width - $0.count))\($1)\n" }
            .joined()
    }
}
