import CommandLine

/// The words that name each command.
///
/// Beside its declared name and aliases, a command of a noun that has a list can be written in
/// singular and plural. The noun alone, and `NOUN list`, give that list. Common verbs have synonyms.
enum CommandNames {
    struct Spelling {
        let words: [String]
        let command: Command
    }

    /// Commands of one word that are a verb of a noun.
    private static let verbs: [String: [[String]]] = [
        "scripts": [["script", "list"]], "incidents": [["incident", "list"]],
        "settings": [["setting", "list"], ["setting", "show"]],
        "search": [["event", "list"]], "history": [["event", "show"]],
    ]

    /// Where a noun has one verb of a group, the others mean the same.
    private static let synonyms: [[String]] = [
        ["create", "add"], ["delete", "remove", "rm"], ["list", "ls"],
    ]

    /// Every spelling but a noun alone. Declared ones come first.
    static let spellings: [Spelling] =
        withPlurals
        + withPlurals.filter { $0.words.count == 2 }.flatMap { (spelling: Spelling) -> [Spelling] in
            let group: [String] = synonyms.first { $0.contains(spelling.words[1]) } ?? []
            return group.filter { $0 != spelling.words[1] }.map {
                Spelling(words: [spelling.words[0], $0], command: spelling.command)
            }
        }

    private static let withPlurals: [Spelling] = {
        let declared: [Spelling] = CommandTable.commands.flatMap { command in
            (command.spellings + verbs[command.name, default: []]).map {
                Spelling(words: $0, command: command)
            }
        }
        let nouns: Set<String> = Set(
            declared.filter { $0.words.dropFirst() == ["list"] }.map { singular($0.words[0]) })
        return declared
            + declared.filter { $0.words.count == 2 && nouns.contains(singular($0.words[0])) }.map {
                let noun: String = $0.words[0]
                let other: String = noun == singular(noun) ? noun + "s" : singular(noun)
                return Spelling(words: [other, $0.words[1]], command: $0.command)
            }
    }()

    /// The command that `words` begin with, and the words after its name. `scripts dismiss` goes
    /// before `scripts`.
    static func match(_ words: [String]) -> (command: Command, rest: [String])? {
        let fitting: [Spelling] = spellings.filter { words.starts(with: $0.words) }
        if let found = fitting.first(where: { $0.words.count == 2 }) ?? fitting.first {
            return (found.command, Array(words.dropFirst(found.words.count)))
        }
        // A noun alone. With a mistyped verb or with --help, its verbs are listed instead.
        guard let noun = words.first, !asksForVerbs(words),
            words.count == 1 || words[1].hasPrefix("-"),
            let list = spellings.first(where: { $0.words == [noun, "list"] })
        else { return nil }
        return (list.command, Array(words.dropFirst()))
    }

    /// The commands that have `noun` as the first of two words, each with its usual verb.
    static func verbs(of noun: String) -> [(verb: String, command: Command)] {
        CommandTable.commands.compactMap { command in
            spellings.first {
                $0.words.count == 2 && $0.words[0] == noun && $0.command.words == command.words
            }.map { ($0.words[1], command) }
        }
    }

    /// Whether `words` are one word and a request for help, such as `token --help`.
    static func asksForVerbs(_ words: [String]) -> Bool {
        words.count == 2 && ["--help", "-h"].contains(words[1])
    }

    private static func singular(_ noun: String) -> String {
        noun.hasSuffix("s") ? String(noun.dropLast()) : noun
    }
}
