import CommandLine
import Crypto
import Linux
import Records
import Replica
import SegmentLog
import Server
import Transparency

/// The key that the checkpoints of a cluster are signed with: a file that each voter has.
enum LogKeyFile {
    static let name = FileName.logKey
    private static let limit = 4_096

    /// Where it is made, for the nodes to be.
    static func path(beside genesis: String) -> String { "\(genesis).\(name)" }

    /// Makes the key of a new cluster. Durable on return.
    static func write(for genesis: Genesis, beside path: String) throws {
        guard Ed25519.isAvailable else {
            return StandardStream.error.write(
                "daybook: warning: OpenSSL has no Ed25519 here, so the log gets no signing key and "
                    + "no proofs. Run `daybook tlog create-key` on another host to create one\n")
        }
        let signer = LogSigner(
            name: genesis.clusterID.logName, secret: RandomBytes.make(count: Ed25519.keyByteCount))
        try SmallFile.writeDurably(
            self.path(beside: path), Array("\(signer.text)\n".utf8), mode: 0o600)
    }

    /// Gives the key that lies beside a genesis to a node, where there is one.
    static func copy(beside genesis: String, to directory: String) throws {
        let path = path(beside: genesis)
        guard SmallFile.exists(path), !SmallFile.exists("\(directory)/\(name)") else { return }
        try SmallFile.writeDurably(
            "\(directory)/\(name)", try SmallFile.read(path, limit: limit), mode: 0o600)
    }

    /// Warns if a node that was just made did not get the key.
    static func warnIfMissing(beside genesis: String, in directory: String) {
        guard !SmallFile.exists("\(directory)/\(name)") else { return }
        let warning: String =
            "daybook: warning: there is no \(path(beside: genesis)), so this node cannot sign "
            + "checkpoints. Copy the log's key to \(directory)/\(name), or pass it as the "
            + "systemd credential \(name)"
        StandardStream.error.write(Printable.text(warning) + "\n")
    }

    static func pathInUse(for directory: String) -> String? {
        let folders = [Environment.value("CREDENTIALS_DIRECTORY"), directory].compactMap(\.self)
        return folders.map { "\($0)/\(name)" }.first(where: SmallFile.exists)
    }

    /// That of a node: from systemd's credentials, or from its directory; nil where it has none.
    static func read(for directory: String) throws -> LogSigner? {
        guard Ed25519.isAvailable else {
            ServerLog(source: "node").write(
                .warning, "OpenSSL has no Ed25519",
                [("effect", "this node signs no checkpoints, and serves no proofs")])
            return nil
        }
        guard let path = pathInUse(for: directory) else {
            ServerLog(source: "node").write(
                .warning, "has no \(name)",
                [
                    ("effect", "this node signs no checkpoints"),
                    ("fix", "copy the log's key to \(directory)/\(name), and restart the node"),
                ])
            return nil
        }
        let text = String(decoding: try SmallFile.read(path, limit: limit), as: UTF8.self)
        guard let signer = LogSigner(file: text) else {
            throw NodeFailure("\(path) is not a signing key")
        }
        return signer
    }

    private static func requireEd25519() throws {
        guard Ed25519.isAvailable else {
            throw NodeFailure("OpenSSL has no Ed25519 here: run this command on another host")
        }
    }

    /// `daybook tlog rotate-key`: a new key in front of those that are in the file.
    static func rotate(_ arguments: Arguments) throws -> ExitCode {
        try requireEd25519()
        let path = arguments.positional[0]
        let text = String(decoding: try SmallFile.read(path, limit: limit), as: UTF8.self)
        guard let known = LogSigner(file: text) else {
            throw NodeFailure("\(path) is not a signing key from `daybook tlog create-key`")
        }
        let signer = LogSigner(
            name: known.key.name, secret: RandomBytes.make(count: Ed25519.keyByteCount))
        let rest = arguments.isSet("drop-old") ? "" : "\(text.split(separator: "\n")[0])\n"
        try SmallFile.writeDurably(path, Array("\(signer.text)\n\(rest)".utf8), mode: 0o600)
        StandardStream.output.write(
            """
            new public key: \(signer.key)
            next: copy \(path) to each node, as \(name) in the node's directory, and start the nodes again

            """)
        return .done
    }

    /// `daybook tlog create-key`, for a cluster that was made without one.
    static func create(_ arguments: Arguments) throws -> ExitCode {
        try requireEd25519()
        let path = arguments.value("genesis") ?? ""
        let key = Self.path(beside: path)
        guard !SmallFile.exists(key) else {
            throw NodeFailure("\(key) already exists: use `daybook tlog rotate-key` to replace it")
        }
        try write(for: try Founding.readGenesis(path).genesis, beside: path)
        StandardStream.output.write(
            """
            key of the log: \(key)
            next: copy it to each node, as \(name) in the node's directory, and start the nodes again

            """)
        return .done
    }
}

extension LogKeyFile {
    static let commands: [Command] = [
        Command(
            words: ["tlog", "create-key"],
            summary: "create the key that signs checkpoints",
            details:
                "For clusters that were created without a key. Copy the same key to every node.",
            flags: [
                .value("genesis", "FILE", "the cluster's genesis file", isRequired: true)
            ],
            examples: [
                "daybook tlog create-key --genesis genesis",
                "daybook tlog create-key --genesis /etc/daybook/genesis",
            ], run: LogKeyFile.create),
        Command(
            words: ["tlog", "rotate-key"], operands: "FILE", operandCount: 1,
            summary: "replace the log's signing key",
            details:
                "Checkpoints are signed with both the old and the new key. Once every verifier has "
                + "the new\n"
                + "public key, remove the old key, which is the second line of FILE.",
            flags: [
                .toggle("drop-old", "stop signing with the old key, for example if it was leaked")
            ],
            examples: [
                "daybook tlog rotate-key genesis.tlog-key",
                "daybook tlog rotate-key genesis.tlog-key --drop-old",
            ], run: LogKeyFile.rotate),
    ]
}
