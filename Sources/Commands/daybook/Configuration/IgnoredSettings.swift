import Bytes
import CommandLine
import Diagnosis
import Linux
import Records
import StoreCommands

/// What a server's environment seems to set, and the server does not use. No text quotes a value,
/// which may be a secret.
struct IgnoredSettings {
    /// A setting that was surely meant to count.
    struct Mistake {
        let name: String
        let problem: String
    }

    private static let prefix: String = "DAYBOOK"
    /// Last words that people add to a name, or leave out.
    private static let pathWords: Set<Substring> = ["DIR", "DIRECTORY", "FILE", "PATH"]
    /// A shorter beginning of a word is no abbreviation.
    private static let shortestAbbreviation: Int = 3
    /// With more edits, Kubernetes' DAYBOOK_CLUSTER_PORT would be taken for DAYBOOK_CLUSTER_HOSTS.
    private static let mostEdits: Int = 2

    private(set) var mistakes: [Mistake] = []
    /// The DAYBOOK_ variables that resemble no setting.
    private var others: [String] = []

    /// `server` is the name of its command.
    init(of server: String, _ arguments: Arguments) {
        let known: Set<String> = Self.knownVariables
        let settings: [String] = Self.variables(of: server)
        for (name, value) in Environment.variables(prefix: "")
        where !value.isEmpty && !known.contains(name) {
            if let meant = Self.setting(meantBy: name, among: settings) {
                let problem = "\(Printable.text(name)) is not a setting and is ignored"
                mistakes.append(Mistake(name: name, problem: "\(problem); did you mean \(meant)?"))
            } else if name.hasPrefix(Self.prefix + "_") {
                others.append(name)
            }
        }
        if server == "serve", arguments.value("cluster-hosts") == nil,
            let source = HostList.secretSource(arguments)
        {
            let problem = "\(source) is ignored without --cluster-hosts or DAYBOOK_CLUSTER_HOSTS."
            mistakes.append(Mistake(name: source, problem: problem))
        }
    }

    var warnings: [String] {
        mistakes.map(\.problem) + others.map { "\($0) is not a setting and is ignored" }
    }

    func findings(on host: String) -> [Finding] {
        mistakes.map { SetupFindings.ignored($0.name, problem: $0.problem, on: host) }
    }

    /// Throws if there is a mistake and `directory` has no store yet, because the new store might be a
    /// second one, or lack its backups.
    func checkBeforeFounding(in directory: String) throws(UsageError) {
        guard !mistakes.isEmpty, case .new? = try? StoreLayout(directory) else { return }
        throw UsageError(
            "\(directory) has no store, and none is created while a setting seems wrong. "
                + mistakes.map(\.problem).joined(separator: " ")
                + " Correct or remove \(mistakes.count == 1 ? "it" : "them"), and start again")
    }

    /// The one of `settings` that `variable` misspells or abbreviates; nil if there is none.
    static func setting(meantBy variable: String, among settings: [String]) -> String? {
        let given: [Substring] = words(of: variable)
        guard given.count > 1, Spelling.distance(Array(given[0]), Array(prefix)) <= 1 else {
            return nil
        }
        let name: [Substring] = Array(given.dropFirst())
        let near: [String] = settings.filter {
            let setting: [Substring] = Array(words(of: $0).dropFirst())
            return isNear(name, setting) || isNear(withoutPathWord(name), withoutPathWord(setting))
        }
        return near.min { edits(given, words(of: $0)) < edits(given, words(of: $1)) }
    }

    private static func isNear(_ name: [Substring], _ setting: [Substring]) -> Bool {
        // A third of the letters, so that short names do not all look alike.
        if edits(name, setting) <= min(mostEdits, name.joined().count / 3) { return true }
        return name.count == setting.count
            && zip(name, setting).allSatisfy { word, whole in
                word == whole || word.count >= shortestAbbreviation && whole.hasPrefix(word)
            }
    }

    private static func edits(_ one: [Substring], _ other: [Substring]) -> Int {
        Spelling.distance(Array(one.joined()), Array(other.joined()))
    }

    private static func words(of variable: String) -> [Substring] {
        variable.uppercased().split { "_-.".contains($0) }
    }

    private static func withoutPathWord(_ words: [Substring]) -> [Substring] {
        words.count > 1 && pathWords.contains(words[words.count - 1])
            ? Array(words.dropLast()) : words
    }

    private static func variables(of server: String) -> [String] {
        let flags: [Flag] = CommandTable.commands.first { $0.name == server }?.flags ?? []
        return
            (server == "serve"
            ? [HostList.secretVariable, KeySecret.variable] + NightlyBackup.defaults.keys.sorted()
            : [])
            + flags.map(\.variable)
    }

    /// Those that any command reads.
    private static var knownVariables: Set<String> {
        let others: [String] = [
            "DAYBOOK_TOKEN", ServerCommands.defaultListenVariable, LocalServer.variable,
            UnitChoice.variable, Installation.containerVariable, HostList.secretVariable,
            ImageDefaults.dataVariable, KeySecret.variable,
        ]
        return Set(CommandTable.commands.flatMap(\.flags).map(\.variable) + others)
    }
}
