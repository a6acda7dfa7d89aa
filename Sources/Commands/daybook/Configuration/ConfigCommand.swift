import CommandLine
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
        ServerSettings.warn(of: server.name, arguments)
        var problems = arguments.problems + ServerSettings.problems(of: server, arguments)
        if let name = arguments.value("user") {
            guard let user = SystemUser(name) else { throw UsageError("there is no user \(name)") }
            problems += try unreadableFiles(of: server, arguments, by: user)
        } else if SystemUser.isRoot, let user = SystemUser(HostFiles.user) {
            // A warning only: the server may not run as the packaged service.
            for problem in (try? unreadableFiles(of: server, arguments, by: user)) ?? [] {
                StandardStream.error.write("warning: \(Printable.text(problem))\n")
            }
        }
        for problem in problems {
            StandardStream.error.write("wrong: \(Printable.text(problem))\n")
        }
        return problems.isEmpty ? .done : .usage
    }

    /// The server's input files that this process can read and `user` cannot, a sentence each.
    private static func unreadableFiles(
        of server: Command, _ arguments: Arguments, by user: SystemUser
    ) throws(SystemError) -> [String] {
        let skipped = [ConfigurationFile.flagName, "access-log", "founding"]
        let files = server.flags.compactMap { flag -> (flag: String, path: String)? in
            guard flag.form == .value("FILE"), !skipped.contains(flag.name),
                arguments.origins[flag.name] != .credential, let path = arguments.value(flag.name),
                let resolved = try? Paths.resolved(path)
            else { return nil }
            // The services give their user access to this directory when they start.
            let isGranted =
                user.name == HostFiles.user && resolved.hasPrefix(HostFiles.directory + "/")
            return isGranted ? nil : (flag.name, path)
        }
        return try user.impersonate {
            files.compactMap { flag, path in
                SystemUser.readError(of: path).map {
                    "--\(flag): the user \(user.name) cannot read \(path): \($0.text) (\($0.name))"
                }
            }
        }
    }

    /// A row for each setting. Secrets are in files, of which only the names are shown.
    static func settings(of server: Command, _ arguments: Arguments) -> String {
        var table = Table([("SETTING", .left), ("VALUE", .left), ("FROM", .left)])
        for flag in server.flags {
            let given = arguments.all(flag.name).map { OutboundFlags.listed($0, of: flag) }
                .joined(separator: ",")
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
            # Each line is `name = value`. Uncomment the settings that you need. Variables such as
            # DAYBOOK_LISTEN override this file, and flags such as --listen override both.
            # `daybook config \(server.name) --config FILE` shows the effective settings and any errors.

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

extension ConfigCommand {
    private static let servers: [Command] = ServerCommandTable.commands.filter {
        $0.words.count == 1
    }

    /// `config` for each server, with the server's flags.
    static let commands: [Command] = servers.map {
        server in
        var flags = server.flags.map { flag in
            var flag = flag
            flag.isRequired = false
            return flag
        }
        flags.append(.value("user", "NAME", "as root: fail if this user cannot read the files"))
        flags.append(.toggle("example", "print an example file that explains every setting"))
        return Command(
            words: ["config", server.name],
            summary: "show the settings of `daybook \(server.name)`, and where they come from",
            details: "Reads flags, environment variables and the configuration file as the "
                + "server would.\n"
                + "Does not start the server.",
            flags: flags,
            examples: [
                "daybook config \(server.name) --config /etc/daybook/\(server.name).conf",
                "daybook config \(server.name) --example",
            ], run: { try ConfigCommand.run(server, $0) }, collectsProblems: true)
    }
}
