import Testing

@testable import CommandLine
@testable import daybook

struct CommandTableTests {
    @Test(arguments: [
        ("token index", "token list"), ("user index", "user list"), ("role index", "role list"),
        ("application index", "application list"), ("alert list", "alert show"),
        ("token revoke", "token delete"), ("member remove", "member delete"),
        ("hold remove", "hold delete"),
    ])
    func `an alias finds its command, and the help shows it`(alias: String, name: String) throws {
        let words: [String] = alias.split(separator: " ").map(String.init)
        let command: Command = try #require(CommandTable.find(words + ["operand"]))
        #expect(command.name == name)
        #expect(Help.text(command).contains("\nalias: daybook \(alias)\n"))
        #expect(Help.all.contains("\(command.summary) (alias: \(words[1]))\n"))
    }

    @Test func `every noun that lists or deletes has the verbs list and delete`() {
        let usualVerbs: [String: String] = [
            "index": "list", "show": "list", "remove": "delete", "revoke": "delete",
            "release": "delete",
        ]
        for command in CommandTable.commands where command.words.count == 2 {
            guard let verb = usualVerbs[command.words[1]] else { continue }
            // `show NAME` shows one thing, and is no list.
            if verb == "list", command.operandCount > 0 { continue }
            #expect(command.aliases.contains(verb), "\(command.name)")
        }
    }

    @Test func `every noun that has a list shows one, in singular and plural`() throws {
        for spelling in CommandNames.spellings where spelling.words.dropFirst() == ["list"] {
            let noun: String = spelling.words[0]
            #expect(CommandTable.find([noun])?.name == spelling.command.name)
            #expect(try #require(CommandNames.match([noun, "show", "a"])).rest == ["a"], "\(noun)")
        }
    }

    @Test func `no name or alias hides another command`() {
        for command in CommandTable.commands {
            for words in command.spellings {
                #expect(CommandTable.find(words)?.name == command.name, "\(words)")
            }
        }
    }

    @Test(arguments: [
        ("token revoke a", true), ("token delete a", true), ("token list", false),
        ("hold remove a", true), ("member remove 1", true), ("erase a", true),
        ("erase --dry-run", false), ("compact", true), ("compact --dry-run", false),
        ("settings", false), ("settings record_reads=true", true), ("sink resume a", false),
        ("sink resume a --from 1", true),
    ])
    func `the arguments decide whether a command is destructive`(
        line: String, isDestructive: Bool
    ) throws {
        let words: [String] = line.split(separator: " ").map(String.init)
        let command: Command = try #require(CommandTable.find(words))
        let arguments = try Arguments(
            Array(words.dropFirst(command.words.count)), flags: command.flags
        ) { _ in nil }
        #expect(command.isDestructive(arguments) == isDestructive)
    }
}
