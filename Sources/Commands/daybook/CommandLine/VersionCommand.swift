import CommandLine
import JSON
import Linux
import Records

/// `daybook version`: the release, and what it is told apart by (docs/guides/upgrading.md).
enum VersionCommand {
    static let commands: [Command] = [
        Command(
            words: ["version"], summary: "print the version", flags: [.json],
            examples: ["daybook version", "daybook version --json"], run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let (spoken, rules) = (PeerVersion.newest.rawValue, LogRules.newest.rawValue)
        guard arguments.isSet("json") else {
            StandardStream.output.write(
                "daybook \(Version.current.withCommit), protocol \(spoken), rules \(rules)\n")
            return .done
        }
        let commit = Version.current.commit
        let object: JSONObject = [
            "version": Version.text, "protocol": Int(spoken), "rules": Int(rules),
            "commit": commit.orNull, "dirty": commit == nil ? nil : Version.current.isDirty,
        ]
        StandardStream.output.write(object.jsonLine)
        return .done
    }
}
