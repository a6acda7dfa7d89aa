import Linux

/// `daybook config`: what a server would run with, and what its settings mean.
enum ConfigCommand {
    private static let exampleColumns = 90

    /// Prints the settings of `server`, or an example of its file.
    static func run(_ server: Command, _ arguments: Arguments) throws -> ExitCode {
        guard !arguments.isSet("example") else {
            StandardStream.output.write(example(of: server))
            return .done
        }
        StandardStream.output.write(settings(of: server, arguments))
        let problems = arguments.problems + ServerSettings.problems(of: server, arguments)
        for problem in problems {
            StandardStream.error.write("wrong: \(Printable.text(problem))\n")
        }
        return problems.isEmpty ? .done : .usage
    }

    /// A row for each setting. Secrets are in files, of which only the names are shown.
    static func settings(of server: Command, _ arguments: Arguments) -> String {
        var table = Table([("SETTING", .left), ("VALUE", .left), ("FROM", .left)])
        for flag in server.flags {
            let given = arguments.all(flag.name).joined(separator: ",")
            let isGiven = arguments.origins[flag.name] != nil
            table.append([
                flag.name,
                isGiven ? given : flag.standard ?? (flag.form == .toggle ? "false" : "-"),
                arguments.origins[flag.name].map { "\($0)" }
                    ?? (flag.isRequired ? "nowhere: required" : "default"),
            ])
        }
        return table.text()
    }

    /// A file that sets nothing and explains everything.
    static func example(of server: Command) -> String {
        var text = """
            # Settings of `daybook \(server.name)`: \(server.summary).
            #
            # Each line is `name = value`. Remove the # in front of those that you need. Variables such as
            # DAYBOOK_LISTEN come before this file, and flags such as --listen before both.
            # `daybook config \(server.name) --config FILE` shows what is in force, and what is wrong.

            """
        for flag in server.flags where flag.name != ConfigurationFile.flagName {
            text += "\n" + comment(flag.summary + (flag.isRequired ? " (required)" : ""))
            switch flag.form {
            case .toggle: text += "#\(flag.name) = true\n"
            case .value(let placeholder):
                text += "#\(flag.name) = \(flag.standard ?? placeholder)\n"
            case .repeated(let placeholder): text += "#\(flag.name) = \(placeholder)\n"
            }
        }
        return text
    }

    /// The text in lines that begin with `#`.
    private static func comment(_ text: String) -> String {
        var lines: [String] = []
        for word in text.split(separator: " ") {
            if let last = lines.last, last.count + word.count < exampleColumns {
                lines[lines.count - 1] = "\(last) \(word)"
            } else {
                lines.append("# \(word)")
            }
        }
        return lines.map { $0 + "\n" }.joined()
    }
}

extension CommandTable {
    /// `config` for each server, with the server's flags.
    static let configCommands: [Command] = serverCommands.filter { $0.words.count == 1 }.map {
        server in
        var flags = server.flags.map { flag in
            var flag = flag
            flag.isRequired = false
            return flag
        }
        flags.append(.toggle("example", "print a file with all settings, explained"))
        return Command(
            words: ["config", server.name],
            summary: "show the settings of `daybook \(server.name)`, and where they come from",
            details: "It reads flags, variables and the file like the server, and starts nothing.",
            flags: flags,
            examples: [
                "daybook config \(server.name) --config /etc/daybook/\(server.name).conf",
                "daybook config \(server.name) --example",
            ], run: { try ConfigCommand.run(server, $0) }, collectsProblems: true)
    }
}
