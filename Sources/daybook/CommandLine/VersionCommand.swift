import CommandLine
import JSON
import Linux
import Records

/// `daybook version`: the release, and what it is told apart by (docs/reference/versions.md).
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
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("version", Version.text, to: &body)
        object.member("protocol", UInt64(spoken), to: &body)
        object.member("rules", UInt64(rules), to: &body)
        if let commit = Version.current.commit {
            object.member("commit", commit, to: &body)
            object.member("dirty", Version.current.isDirty, to: &body)
        } else {
            object.name("commit", to: &body)
            body += "null".utf8
        }
        object.close(to: &body)
        StandardStream.output.write(body + [0x0A])
        return .done
    }
}
