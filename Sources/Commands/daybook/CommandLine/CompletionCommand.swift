import CommandLine
import Linux

/// `daybook completion SHELL`: a script that makes the Tab key complete commands, flags and files.
///
/// The scripts know no commands. They ask `daybook __complete WORD…`, so they fit every release.
enum CompletionCommand {
    static let commands: [Command] = [
        Command(
            words: ["completion"], operands: "SHELL", operandCount: 1,
            summary: "print a script that makes the Tab key complete daybook's commands",
            details: """
                SHELL is bash, zsh or fish. Put the example for your shell into ~/.bashrc, ~/.zshrc
                (after compinit) or ~/.config/fish/config.fish.
                """,
            flags: [],
            examples: [
                "source <(daybook completion bash)", "source <(daybook completion zsh)",
                "daybook completion fish | source",
            ], run: run)
    ]

    /// The first word with which the scripts call the program.
    static let request: String = "__complete"
    /// The response that leaves it to the shell to complete a file's name.
    private static let files: String = ":files\n"

    private static func run(_ arguments: Arguments) throws -> ExitCode {
        guard let script = ["bash": bash, "zsh": zsh, "fish": fish][arguments.positional[0]] else {
            throw UsageError("SHELL must be bash, zsh or fish")
        }
        StandardStream.output.write(script + "\n")
        return .done
    }

    /// Lines of a candidate, a tab and its meaning. The last of `words` is the one being typed.
    static func response(to words: [String]) -> String {
        let current: String = words.last ?? ""
        let before: [String] = words.dropLast()
        var candidates: [(word: String, meaning: String)] = []
        if !current.hasPrefix("-") {
            candidates = names(after: before.first == "help" ? Array(before.dropFirst()) : before)
            if before == ["help"] { candidates.append(("all", "list all commands")) }
            if before.isEmpty { candidates.append(("help", "explain a command")) }
        }
        if candidates.isEmpty, let (command, rest) = CommandNames.match(before) {
            // The word of `--flag=VALUE`, or else the one before the value.
            let flagWord: Substring? =
                current.hasPrefix("--") && current.contains("=")
                ? current.prefix { $0 != "=" } : rest.last?[...]
            let flag: Flag? = command.flags.first { $0.isNamed(String(flagWord ?? "")) }
            if rest.contains("--") {
                return command.isWrapper || isPath(command.operands) ? files : ""
            } else if let placeholder = flag?.placeholder {
                return isPath(placeholder) ? files : ""
            } else if current.hasPrefix("-") {
                candidates = command.flags.map { ("--\($0.name)", $0.summary) }
                candidates.append(("--help", "explain this command"))
            } else if isPath(command.operands) {
                return files
            } else if command.name == "completion", rest.isEmpty {
                candidates = ["bash", "zsh", "fish"].map { ($0, "the script for \($0)") }
            }
        }
        return candidates.filter { $0.word.hasPrefix(current) }
            .map { "\($0.word)\t\($0.meaning)\n" }.joined()
    }

    /// The words of commands' names that can follow `words`.
    private static func names(after words: [String]) -> [(word: String, meaning: String)] {
        guard words.isEmpty else {
            guard words.count == 1 else { return [] }
            return CommandNames.verbs(of: words[0]).map { ($0.verb, $0.command.summary) }
        }
        var seen: Set<String> = []
        return CommandTable.commands.filter { seen.insert($0.words[0]).inserted }.map { command in
            let verbs: [String] = CommandNames.verbs(of: command.words[0]).map(\.verb)
            let isAlone: Bool = command.words.count == 1
            return (command.words[0], isAlone ? command.summary : verbs.joined(separator: ", "))
        }
    }

    private static func isPath(_ placeholder: String) -> Bool {
        placeholder.split { !$0.isLetter }.contains {
            ["FILE", "DIR", "FOLDER", "PATH", "NEW"].contains($0)
        }
    }

    private static let bash: String = #"""
        # Completions of daybook for bash.
        _daybook() {
            local word current=${COMP_WORDS[COMP_CWORD]} before=()
            # Of --flag=VALUE, bash makes three words.
            [[ $current != = ]] || current=''
            for word in "${COMP_WORDS[@]:1:COMP_CWORD - 1}"; do
                [[ $word == = ]] || before+=("$word")
            done
            mapfile -t COMPREPLY < <("${COMP_WORDS[0]/#\~/$HOME}" __complete "${before[@]}" "$current" 2>/dev/null)
            if [[ ${COMPREPLY[0]-} == :files ]]; then
                compopt -o filenames 2>/dev/null
                mapfile -t COMPREPLY < <(compgen -f -- "$current")
            else
                COMPREPLY=("${COMPREPLY[@]%%$'\t'*}")
            fi
        }
        complete -F _daybook daybook
        """#

    private static let zsh: String = #"""
        #compdef daybook
        # Completions of daybook for zsh.
        _daybook() {
            local -a rows
            rows=(${(f)"$(${~words[1]} __complete ${(Q)words[2,CURRENT-1]} "$PREFIX" 2>/dev/null)"})
            if [[ $rows[1] == :files ]]; then
                compset -P '--*='
                _files
            else
                rows=(${rows/$'\t'/:})
                _describe daybook rows
            fi
        }
        # The file is either loaded from $fpath at the first Tab, or sourced.
        if [[ $funcstack[1] == _daybook ]]; then _daybook "$@"; else compdef _daybook daybook; fi
        """#

    private static let fish: String = #"""
        # Completions of daybook for fish.
        function __daybook_complete
            set -l words (commandline -opc)
            set -l current (commandline -ct)
            set -l program (string replace -r '^~' $HOME -- $words[1])
            set -e words[1]
            command -q $program; and $program __complete $words "$current" 2>/dev/null
        end
        complete -c daybook -f -a '(__daybook_complete | string match -v :files)'
        complete -c daybook -F -n '__daybook_complete | string match -q :files'
        """#
}
