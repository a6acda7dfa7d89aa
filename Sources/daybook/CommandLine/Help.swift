import ClientCommands

/// What `help` and `--help` print.
enum Help {
    static var overview: String {
        let width = (CommandTable.commands.map(\.name.count).max() ?? 0) + 2
        let lines = CommandTable.groups.flatMap { group in
            ["\n\(group.title):\n"]
                + group.commands.map { "  \(pad($0.name, width))\(listed($0))\n" }
        }
        return """
            daybook: a replicated store of audit events

            usage: daybook COMMAND [FLAGS]
            \(lines.joined())
            `daybook COMMAND --help` shows a command's flags with examples.
            Each flag has an environment variable, such as DAYBOOK_TOKEN_FILE for --token-file.
            Exit codes: 0 success, 1 refused or some events not recorded, 2 usage error, \
            3 unreachable or not ready, 4 local error.

            """
    }

    static func group(_ word: String) -> String {
        CommandTable.commands.filter { $0.words.count == 2 && $0.words[0] == word }
            .map { "daybook \($0.name): \(listed($0))\n" }.joined()
    }

    static func text(_ command: Command) -> String {
        let operands = command.operands.isEmpty ? "" : " " + command.operands
        let usage: String = command.isWrapper ? " [FLAGS] --\(operands)" : "\(operands) [FLAGS]"
        let flags = command.flags.map {
            (title(of: $0), $0.summary + ($0.isRequired ? " (required)" : ""))
        }
        let width = (flags.map(\.0.count).max() ?? 0) + 2
        let aliases: [String] = command.spellings.dropFirst().map {
            "alias: daybook \($0.joined(separator: " "))\n"
        }
        let flagLines: [String] = flags.map { "  \(pad($0.0, width))\($0.1)\n" }
        let exampleLines: [String] = command.examples.map { "  \($0)\n" }
        let sections: [String] = [
            "daybook \(command.name): \(command.summary)\n",
            "usage: daybook \(command.name)\(usage)\n", aliases.joined(),
            command.details.isEmpty ? "" : "\(command.details)\n",
            "flags:\n\(flagLines.joined())", "examples:\n\(exampleLines.joined())",
        ]
        return sections.filter { !$0.isEmpty }.joined(separator: "\n")
    }

    /// The summary with the aliases, for a list of commands.
    private static func listed(_ command: Command) -> String {
        guard !command.aliases.isEmpty else { return command.summary }
        return "\(command.summary) (alias: \(command.aliases.joined(separator: ", ")))"
    }

    private static func title(of flag: Flag) -> String {
        switch flag.form {
        case .toggle: "--\(flag.name)"
        case .value(let placeholder), .repeated(let placeholder): "--\(flag.name) \(placeholder)"
        }
    }

    private static func pad(_ text: String, _ width: Int) -> String {
        text + String(repeating: " ", count: max(width - text.count, 0))
    }
}
