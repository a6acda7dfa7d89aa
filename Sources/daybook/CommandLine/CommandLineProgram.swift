import ClientCommands
import Linux
import Records
import SegmentLog

/// From words to a command and its end.
enum CommandLineProgram {
    static func run(_ words: [String]) -> ExitCode {
        do {
            return try dispatch(words)
        } catch {
            let code = exitCode(of: error)
            let text =
                "daybook: \(Printable.text(message(of: error)))\n"
                + (code == .usage ? hint(words) : "")
            let servers = ServerCommandTable.commands.map(\.words)
            if servers.contains(Array(words.prefix(1))) {
                // A server ends, whether somebody reads why or not.
                _ = StandardStream.error.offer(text)
            } else {
                StandardStream.error.write(text)
            }
            return code
        }
    }

    private static func message(of error: any Error) -> String {
        guard let disk = error as? DiskError else { return "\(error)" }
        return "\(SystemError(call: "\(disk.operation) \(disk.file)", code: disk.code))"
    }

    private static func dispatch(_ words: [String]) throws -> ExitCode {
        guard let first = words.first else {
            StandardStream.error.write(Help.overview)
            return .usage
        }
        if first == "help" || first == "--help" || first == "-h" {
            return try help(Array(words.dropFirst()))
        }
        if first == "--version" { return try dispatch(["version"]) }
        guard let command = CommandTable.find(words) else {
            if isGroup(words) {
                StandardStream.output.write(Help.group(first))
                return .done
            }
            throw unknown(words)
        }
        var arguments = try Arguments(
            Array(words.dropFirst(command.words.count)), flags: command.flags,
            collectsProblems: command.collectsProblems)
        if arguments.asksForHelp {
            StandardStream.output.write(Help.text(command))
            return .done
        }
        try checkOperands(command, arguments)
        try arguments.refuseRepeats(
            removesEvents: ["erase", "compact", "retention set"].contains(command.name))
        for warning in arguments.warnings {
            _ = StandardStream.error.offer("daybook: warning: \(Printable.text(warning))\n")
        }
        arguments.notice = ClusterNotice(isDestructive: command.isDestructive(arguments))
        return try command.run(arguments)
    }

    private static func help(_ words: [String]) throws -> ExitCode {
        if words.isEmpty {
            StandardStream.output.write(Help.overview)
        } else if let command = CommandTable.find(words) {
            StandardStream.output.write(Help.text(command))
        } else if words.count == 1, isGroup(words + ["--help"]) {
            StandardStream.output.write(Help.group(words[0]))
        } else {
            throw unknown(words)
        }
        return .done
    }

    /// Whether the words ask for the help of a group, such as `token --help`.
    private static func isGroup(_ words: [String]) -> Bool {
        guard words.count == 2, words[1] == "--help" || words[1] == "-h" else { return false }
        return CommandTable.commands.contains { $0.words.count == 2 && $0.words[0] == words[0] }
    }

    private static func checkOperands(
        _ command: Command, _ arguments: Arguments
    ) throws(UsageError) {
        let count = arguments.positional.count
        if count > command.operandCount, !command.repeatsLast {
            throw UsageError(
                "unexpected argument \"\(arguments.positional[command.operandCount])\" for "
                    + "`\(command.name)`")
        }
        let least = command.operandCount - (command.isLastOptional ? 1 : 0)
        if count < least { throw UsageError("\(command.operands) is missing") }
    }

    private static func unknown(_ words: [String]) -> UsageError {
        let names = CommandTable.commands.map(\.name)
        let group = names.filter { $0.hasPrefix(words[0] + " ") }
        if !group.isEmpty {
            return UsageError("expected one of: \(group.joined(separator: ", "))")
        }
        let candidates = CommandTable.commands.map { $0.words[0] } + ["help"]
        let near = Spelling.nearest(to: words[0], among: candidates)
        return UsageError(
            "unknown command \(words[0])" + (near.map { "; did you mean \($0)?" } ?? ""))
    }

    private static func hint(_ words: [String]) -> String {
        "Try `daybook \(CommandTable.find(words).map { "\($0.name) --help" } ?? "help")`.\n"
    }

    private static func exitCode(of error: any Error) -> ExitCode {
        switch error {
        case is UsageError: .usage
        case let failure as CommandFailure: failure.code
        // The kernel, and what a server command says of files and addresses.
        default: .local
        }
    }
}
