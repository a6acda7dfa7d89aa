import Bytes
import CommandLine
import Linux
import Records
import SegmentLog

/// From words to a command and its end.
enum CommandLineProgram {
    static func run(_ words: [String]) -> ExitCode {
        do {
            return try dispatch(words)
        } catch {
            ProgressLine.erase()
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
        if first == CompletionCommand.request {
            StandardStream.output.write(CompletionCommand.response(to: Array(words.dropFirst())))
            return .done
        }
        guard let (command, rest) = CommandNames.match(words) else {
            if CommandNames.asksForVerbs(words) { return try help([first]) }
            guard words.count == 1, let verbs = Help.group(first) else { throw unknown(words) }
            StandardStream.error.write(verbs)
            return .usage
        }
        var arguments = try Arguments(
            rest, flags: command.flags, collectsProblems: command.collectsProblems)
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
        } else if words == ["all"] {
            StandardStream.output.write(Help.all)
        } else if let command = CommandTable.find(words + ["--help"]) {
            StandardStream.output.write(Help.text(command))
        } else if words.count == 1, let verbs = Help.group(words[0]) {
            StandardStream.output.write(verbs)
        } else {
            throw unknown(words)
        }
        return .done
    }

    private static func checkOperands(
        _ command: Command, _ arguments: Arguments
    ) throws(UsageError) {
        let count = arguments.positional.count
        if count > command.operandCount, !command.repeatsLast {
            let words: String = ShellWord.quoted(arguments.positional.joined(separator: " "))
            let advice: String =
                command.name == "search"
                ? ": put several words in quotes, as in daybook search --query \(words)" : ""
            throw UsageError(
                "unexpected argument \"\(arguments.positional[command.operandCount])\" for "
                    + "`\(command.name)`\(advice)")
        }
        let least = command.operandCount - (command.isLastOptional ? 1 : 0)
        if count < least { throw UsageError("\(command.operands) is missing") }
    }

    /// Words that people try, and the command that does what they want.
    private static let guesses: [String: String] = [
        "log": "search", "logs": "search", "find": "search", "query": "search",
        "import": "append",
        "failed": "search --query outcome:failed", "failures": "search --query outcome:failed",
        "errors": "search --query outcome:failed",
        "tail": "replay --newest 10 --follow", "follow": "replay --follow",
        "watch": "replay --follow", "consume": "replay --subscription NAME",
        "post": "append", "send": "append", "lag": "subscription list, or sink list",
        "nodes": "status", "hosts": "status", "cluster": "status", "rewind": "subscription reset",
    ]

    private static func unknown(_ words: [String]) -> UsageError {
        if words.starts(with: ["user", "revoke"]) {
            return UsageError(
                "unknown command user revoke; to suspend a user: "
                    + "daybook user update EMAIL --access none --revoke-tokens")
        }
        if words[0] == "host", let verb = words.dropFirst().first,
            ["list", "ls", "remove", "rm", "delete"].contains(verb)
        {
            let meant = verb.hasPrefix("l") ? "member list" : "member delete NODE"
            return UsageError("unknown command host \(verb); did you mean \(meant)?")
        }
        let group = CommandNames.verbs(of: words[0]).map { "\(words[0]) \($0.verb)" }
        if !group.isEmpty {
            return UsageError("expected one of: \(group.joined(separator: ", "))")
        }
        let candidates = CommandNames.spellings.map { $0.words[0] } + ["help"]
        let near: String? = guesses[words[0]] ?? Spelling.nearest(to: words[0], among: candidates)
        return UsageError(
            "unknown command \(words[0])" + (near.map { "; did you mean \($0)?" } ?? ""))
    }

    private static func hint(_ words: [String]) -> String {
        "Try `daybook \(CommandTable.find(words).map { "\($0.name) --help" } ?? "help all")`.\n"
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
