import Bytes
import Linux
import Records

/// One flag of a command.
package struct Flag: Sendable {
    package enum Form: Sendable, Equatable {
        /// `--name`; `--name=false` takes it back.
        case toggle
        /// `--name VALUE`; the last one counts.
        case value(String)
        /// `--name VALUE`, any number of times.
        case repeated(String)
    }

    /// Without the dashes.
    package let name: String
    package let form: Form
    package let summary: String
    package var isRequired: Bool
    /// In place of the one that the name gives: two commands may mean different things by one name.
    var ownVariable: String?
    /// The default value, if it is a single fixed value.
    package var standard: String?
    /// Whether it names a file with a secret, which systemd can hand over as a credential of its name.
    var isCredential = false
    var hasVariable: Bool = true

    /// The same flag for the command line only, where a forgotten variable would change the result.
    package var withoutVariable: Flag {
        var flag: Flag = self
        flag.hasVariable = false
        return flag
    }

    package static func toggle(_ name: String, _ summary: String) -> Flag {
        Flag(name: name, form: .toggle, summary: summary, isRequired: false)
    }

    package static func value(
        _ name: String, _ placeholder: String, _ summary: String, isRequired: Bool = false,
        variable: String? = nil, standard: String? = nil
    ) -> Flag {
        Flag(
            name: name, form: .value(placeholder),
            summary: summary + (standard.map { " (default: \($0))" } ?? ""),
            isRequired: isRequired, ownVariable: variable, standard: standard)
    }

    /// A file with a secret.
    package static func credential(_ name: String, _ summary: String) -> Flag {
        Flag(
            name: name, form: .value("FILE"), summary: summary, isRequired: false,
            isCredential: true)
    }

    package static func repeated(
        _ name: String, _ placeholder: String, _ summary: String, variable: String? = nil
    ) -> Flag {
        Flag(
            name: name, form: .repeated(placeholder), summary: summary, isRequired: false,
            ownVariable: variable)
    }

    /// The word that stands for the flag in every command that has it.
    package var short: String? { ["query": "-q", "out": "-o"][name] }

    /// Whether `word` is the flag's long or short name, with the dashes.
    package func isNamed(_ word: String) -> Bool { word == "--\(name)" || word == short }

    /// The name of the flag's value in the help; nil for a toggle.
    package var placeholder: String? {
        switch form {
        case .toggle: nil
        case .value(let placeholder), .repeated(let placeholder): placeholder
        }
    }

    /// Whether it is one of `connection`, and not another flag of the same name.
    package var isForConnection: Bool {
        Self.connection.contains { $0.name == name && $0.summary == summary }
    }

    /// The environment variable that stands in for the flag where it is not given.
    package var variable: String {
        ownVariable
            ?? "DAYBOOK_" + name.uppercased().map { $0 == "-" ? "_" : String($0) }.joined()
    }
}

/// The command line says what cannot be done; the text says what can.
package struct UsageError: Error, Equatable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// Where the value of a flag came from.
package enum FlagOrigin: Equatable, Sendable, CustomStringConvertible {
    case flag
    case variable(String)
    case file(String, line: Int)
    /// One that systemd hands over.
    case credential

    package var description: String {
        switch self {
        case .flag: "flag"
        case .variable(let name): name
        case .file(let path, let line): "\(path):\(line)"
        case .credential: "credential"
        }
    }
}

/// The arguments of one command: flags by name and what stands between them.
package struct Arguments: Sendable {
    package var positional: [String] = []
    /// Whether `--help` or `-h` is among them; nothing is required then.
    package private(set) var asksForHelp = false
    private var values: [String: [String]] = [:]
    /// Values of single-value flags that a different, later value replaced, by flag name.
    package private(set) var overridden: [String: [String]] = [:]
    /// The source of each flag's value, by flag name.
    package private(set) var origins: [String: FlagOrigin] = [:]
    /// Errors in environment variables and the configuration file, if they are collected.
    package private(set) var problems: [String] = []
    /// Settings of a server that probably do not mean what their author meant.
    package private(set) var warnings: [String] = []
    /// The notice that clients print about their cluster.
    package var notice = ClusterNotice()

    /// Reads `words` by `flags`; a flag that is missing there is looked up in `environment` by its
    /// variable's name, and an empty variable counts as none. Then comes the file that `--config` names,
    /// where the command has this flag, and then systemd's credentials.
    ///
    /// `collectsProblems`: what is wrong outside the words is noted, and not thrown.
    package init(
        _ words: [String], flags: [Flag], collectsProblems: Bool = false,
        environment: (String) -> String? = Environment.value
    ) throws(UsageError) {
        var place = 0
        var onlyPositional = false
        while place < words.count {
            let word = words[place]
            place += 1
            if onlyPositional || word == "-" || !word.hasPrefix("-") {
                positional.append(word)
            } else if word == "--" {
                onlyPositional = true
            } else if word == "--help" || word == "-h" {
                asksForHelp = true
            } else {
                try take(word, words, &place, flags)
            }
        }
        guard !asksForHelp else { return }
        for name in values.keys { origins[name] = .flag }
        try fallBack(flags, environment, collectsProblems)
    }

    /// The flag's value, the last one where it was given more than once.
    package func value(_ name: String) -> String? { values[name]?.last }

    /// All values of the flag, in order.
    package func all(_ name: String) -> [String] { values[name] ?? [] }

    /// These arguments with a value that the command has chosen for a flag.
    package func setting(_ name: String, to value: String) -> Arguments {
        var changed: Arguments = self
        changed.values[name] = [value]
        return changed
    }

    mutating func set(_ name: String, to value: String, from origin: FlagOrigin) {
        (values[name], origins[name]) = ([value], origin)
    }

    /// Whether the toggle is set.
    package func isSet(_ name: String) -> Bool { value(name) == "true" }

    /// The flag's value as a whole number from `range`; nil when it is not given.
    package func number(_ name: String, in range: ClosedRange<UInt64>) throws(UsageError) -> UInt64?
    {
        guard let text = value(name) else { return nil }
        guard let number = UInt64(text), range.contains(number) else {
            let bounds =
                range.upperBound == .max
                ? "from \(range.lowerBound)" : "from \(range.lowerBound) to \(range.upperBound)"
            throw UsageError("--\(name) takes a whole number \(bounds), not \"\(text)\"")
        }
        return number
    }

    /// Refuses a second value where dropping the first would select other events. `removesEvents`: that
    /// goes for every flag but those of the connection.
    package func refuseRepeats(removesEvents: Bool) throws(UsageError) {
        let selects = ["query", "failed-query", "search"]
        for name in overridden.keys.sorted()
        where !Flag.connection.contains(where: { $0.name == name }) {
            guard removesEvents || selects.contains(name) else { continue }
            throw UsageError(
                "--\(name) is given more than once"
                    + (selects.contains(name)
                        ? ": join the conditions in one query, with AND or OR" : ""))
        }
    }

    // MARK: Reading

    private mutating func take(
        _ word: String, _ words: [String], _ place: inout Int, _ flags: [Flag]
    ) throws(UsageError) {
        let parts = word.split(ascii: "=", maxSplits: 1, omittingEmptySubsequences: false)
        let inline = parts.count == 2 ? parts[1] : nil
        guard let flag = flags.first(where: { $0.isNamed(parts[0]) }) else {
            throw Self.unknown(parts[0], flags)
        }
        switch flag.form {
        case .toggle:
            values[flag.name] = [try Self.toggle(inline ?? "true", "--\(flag.name)")]
        case .value(let placeholder), .repeated(let placeholder):
            var value = inline
            if value == nil, place < words.count, !Self.looksLikeFlag(words[place]) {
                value = words[place]
                place += 1
            }
            guard let value else {
                throw UsageError("--\(flag.name) needs a value: --\(flag.name) \(placeholder)")
            }
            if case .repeated = flag.form {
                values[flag.name, default: []].append(value)
            } else {
                if let earlier = values[flag.name], earlier != [value] {
                    overridden[flag.name, default: []] += earlier
                }
                values[flag.name] = [value]
            }
        }
    }

    /// `--flag` cannot be a value unless it is joined by an equals sign; `-` and `-5` can.
    private static func looksLikeFlag(_ word: String) -> Bool { word.hasPrefix("--") }

    private mutating func fallBack(
        _ flags: [Flag], _ environment: (String) -> String?, _ collectsProblems: Bool
    ) throws(UsageError) {
        for flag in flags where flag.hasVariable && values[flag.name] == nil {
            guard let text = environment(flag.variable), !text.isEmpty else { continue }
            if flags.contains(where: { $0.name == ConfigurationFile.flagName }),
                ConfigurationFile.commentStart(in: text[...]) != nil
            {
                warnings.append("\(flag.variable) is \"\(text)\": \(ConfigurationFile.systemdHint)")
            }
            do throws(UsageError) {
                switch flag.form {
                case .toggle: values[flag.name] = [try Self.toggle(text, flag.variable)]
                case .value: values[flag.name] = [text]
                case .repeated: values[flag.name] = text.split(ascii: ",")
                }
                origins[flag.name] = .variable(flag.variable)
            } catch {
                guard collectsProblems else { throw error }
                problems.append("\(error)")
            }
        }
        do throws(UsageError) { try takeFile(flags) } catch {
            guard collectsProblems else { throw error }
            problems.append("\(error)")
        }
        if !collectsProblems, let first = problems.first { throw UsageError(first) }
        ImageDefaults.apply(to: &self, flags: flags, environment)
        let credentials = environment("CREDENTIALS_DIRECTORY")
        for flag in flags where values[flag.name] == nil {
            if flag.isCredential, let path = credentials.map({ "\($0)/\(flag.name)" }),
                SmallFile.exists(path)
            {
                values[flag.name] = [path]
                origins[flag.name] = .credential
            } else if flag.isRequired {
                throw UsageError("--\(flag.name) is missing")
            }
        }
    }

    /// Takes what is not set yet from the file of settings, if there is one.
    private mutating func takeFile(_ flags: [Flag]) throws(UsageError) {
        guard let path = value(ConfigurationFile.flagName),
            flags.contains(where: { $0.name == ConfigurationFile.flagName })
        else { return }
        let file = try ConfigurationFile(path, flags: flags)
        problems += file.problems
        warnings += file.warnings
        for flag in flags where values[flag.name] == nil {
            let settings = file.values(of: flag)
            guard let last = settings.last else { continue }
            if flag.form == .toggle {
                do throws(UsageError) {
                    values[flag.name] = [try Self.toggle(last.value, flag.name)]
                } catch {
                    problems.append("\(path):\(last.line): \(error)")
                    continue
                }
            } else {
                values[flag.name] = settings.map(\.value)
            }
            origins[flag.name] = .file(path, line: last.line)
        }
    }

    private static func toggle(_ text: String, _ name: String) throws(UsageError) -> String {
        switch text.lowercased() {
        case "true", "1", "yes", "on": return "true"
        case "false", "0", "no", "off": return "false"
        default: throw UsageError("\(name) must be true or false, not \"\(text)\"")
        }
    }

    private static func unknown(_ word: String, _ flags: [Flag]) -> UsageError {
        let names = flags.map { "--" + $0.name } + ["--help"]
        let hint = Spelling.nearest(to: word, among: names).map { "; did you mean \($0)?" } ?? ""
        return UsageError("unknown flag \(word)\(hint)")
    }
}
