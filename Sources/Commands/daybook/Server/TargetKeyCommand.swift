import Bytes
import CommandLine
import Crypto
import Linux
import Server
import StoreCommands

/// `daybook target create-key`, and the flag that names such a key.
enum TargetKeyCommand {
    static let commands: [Command] = [
        Command(
            words: ["target", "create-key"], summary: "create the key that encrypts stored secrets",
            details:
                "For clusters without one; `serve` and `setup` create their own. Every gateway needs\n"
                + "the same file. Only backups in a bucket have it.",
            flags: [.value("genesis", "FILE", "the cluster's genesis file", isRequired: true)],
            examples: [
                "daybook target create-key --genesis genesis",
                "daybook target create-key --genesis /etc/daybook/genesis",
            ], run: create)
    ]

    /// The key that the flag names; nil without the flag.
    static func givenKey(_ arguments: Arguments) throws -> SecretKey? {
        try arguments.value("target-key").map { try TargetKeyFile(path: $0).read() }
    }

    /// A gateway's key file. One that the flag names is read, so that a wrong path fails the start.
    static func file(_ arguments: Arguments, genesis: String) throws -> TargetKeyFile {
        _ = try givenKey(arguments)
        return arguments.value("target-key").map(TargetKeyFile.init(path:))
            ?? standardFile(genesis: genesis)
    }

    /// The value of `--genesis` in a printed command, which works from any directory.
    static func word(_ genesis: String) -> String {
        let directory = try? Paths.resolved(SmallFile.parent(of: genesis))
        let name = genesis.split(separator: "/").last ?? ""
        return ShellWord.quoted(directory.map { "\($0)/\(name)" } ?? genesis)
    }

    static func standardFile(genesis: String) -> TargetKeyFile {
        TargetKeyFile(path: TargetKeyPath.standard(genesis: genesis))
    }

    private static func create(_ arguments: Arguments) throws -> ExitCode {
        let genesis = arguments.value("genesis") ?? ""
        _ = try Founding.readGenesis(genesis)
        let file = standardFile(genesis: genesis)
        guard !file.exists else {
            throw NodeFailure(
                (try? file.read()) == nil
                    ? "\(file.path) cannot be read as a key: put a good copy back, or move it away and try again"
                    : "\(file.path) already exists, and stored targets or sign-in may need it")
        }
        try file.write(.random())
        if SystemUser.isRoot { try FileOwner(of: genesis).take(file: file.path) }
        let text = """
            target key: \(file.path)
            next: copy it to every other gateway, and keep a copy: only backups in a bucket have it
            Its place is GENESIS.target-key, or DIR.target-key if the genesis is in a data directory DIR.
            Gateways read it within a second. Under systemd, run `systemctl reload daybook-gateway` (or
            daybook-serve), which lets the service read the file.

            """
        StandardStream.output.write(Printable.lines(text))
        return .done
    }
}
