package import CommandLine
import Crypto
import Linux
import PeerWire
package import Records

/// `daybook token reset`.
package enum TokenResetCommand {
    package static let commands: [Command] = [
        Command(
            words: ["token", "reset"],
            summary: "get a new administrator's token on a server's host",
            details: """
                Run it as root or as the owner of DIR, while the server runs. It needs no token, but a
                majority of the nodes. The log records it, and no other token is revoked.
                For `serve` it replaces DIR/admin-token. For a node it prints the token.
                """,
            flags: [
                Flag.value(
                    "data", "DIR", "data directory of `serve`, or of any node", isRequired: true),
                Flag.value("out", "FILE", "write the token to this new file instead"),
                Flag.value("wait", "SECONDS", "how long to wait for a majority (default: 10)"),
                Flag.json,
            ].map(\.withoutVariable),
            examples: [
                "daybook token reset --data /var/lib/daybook",
                "daybook token reset --data node1 --out new.token",
            ], run: reset)
    ]

    private static func reset(_ arguments: Arguments) throws -> ExitCode {
        guard let directory = arguments.value("data"), !directory.isEmpty else {
            throw UsageError("--data is missing")
        }
        let seconds = try arguments.seconds("wait", in: 1...3_600, allowsNumber: true) ?? 10
        let out = try TokenCommand.newFile(arguments)
        let owner = try FileOwner(of: directory)
        let token = makeToken()
        try commit(token, in: directory, seconds: seconds)
        let replacesFile = out == nil && SmallFile.exists(directory + "/genesis")
        let path = replacesFile ? directory + "/admin-token" : out
        if let path { try write(token, to: path, owner: replacesFile ? owner : nil) }
        TokenCommand.show(token.text, id: "\(token.id)", writtenTo: path, arguments)
        StandardStream.error.write(
            "No token was revoked. Find a lost one with `daybook token list`, and revoke it with "
                + "`daybook token delete ID`.\n")
        return .done
    }

    package static func makeToken() -> TokenText {
        TokenText(
            kind: .administrator, id: TokenID(max(RandomBytes.makeSeed(), 1)),
            secret: RandomBytes.make(count: TokenText.secretByteCount))
    }

    /// Returns when the local node has applied the token's entry.
    package static func commit(_ token: TokenText, in directory: String, seconds: UInt64) throws {
        var request: [UInt8] = []
        TokenReset(id: token.id, secretDigest: SHA256().hash(token.secret)).append(to: &request)
        let deadline = Clock.monotonicNanoseconds() + seconds * 1_000_000_000
        var mayBeProposed = false
        while true {
            let response = try send(request, to: directory)
            var progress: TokenReset.Progress?
            if case .byte(let byte) = response { progress = TokenReset.Progress(rawValue: byte) }
            if progress == .done { return }
            if progress == .pending || response == .silence { mayBeProposed = true }
            if response == .noListener || Clock.monotonicNanoseconds() >= deadline {
                let reason =
                    response == .noListener ? notRunning(directory) : obstacle(progress, directory)
                let leftover =
                    ". If token \(token.id) appears later, revoke it: nobody has its secret"
                throw CommandFailure(.notReady, reason + (mayBeProposed ? leftover : ""))
            }
            Thread.sleep(milliseconds: 50)
        }
    }

    /// The node of `serve` has its files in DIR/node, or after a restore in DIR.
    private static func send(_ request: [UInt8], to directory: String) throws
        -> OwnerSocket.Response
    {
        for lock in [directory + "/lock", directory + "/node/lock"] {
            do throws(SystemError) {
                let response = try OwnerSocket.send(
                    request, toHolderOf: lock, timeoutMilliseconds: 3_000)
                if response != .noListener { return response }
            } catch {
                throw CommandFailure(
                    .local,
                    error.isInUse
                        ? "the process on the server's socket does not own \(lock), so nothing was "
                            + "sent. `ss -xlp | grep @daybook` names it"
                        : "\(error). Run this command as root, or as the owner of \(directory)")
            }
        }
        return .noListener
    }

    private static func notRunning(_ directory: String) -> String {
        "no running server was found for \(directory). Start it, wait until it is ready, and try "
            + "again. If it runs in a container, run this command there"
    }

    private static func obstacle(_ progress: TokenReset.Progress?, _ directory: String) -> String {
        switch progress {
        case nil: "the server of \(directory) does not respond: read its log, and try again"
        case .noLeader, .pending, .done:
            "no majority of the nodes confirmed the new token. Start the nodes that are down, check "
                + "that their disks have free space, and try again"
        }
    }

    private static func write(_ token: TokenText, to path: String, owner: FileOwner?) throws {
        do throws(SystemError) {
            // `writeDurably` does not replace a file that has fewer permissions.
            if let mode = try? SmallFile.mode(of: path), mode & 0o600 != 0o600 {
                try Links.remove(path)
            }
            try SmallFile.writeDurably(path, Array((token.text + "\n").utf8))
            if SystemUser.isRoot { try owner?.take(file: path) }
        } catch {
            throw CommandFailure(
                .local,
                "\(error). Try again with --out and a file elsewhere, and then revoke the unused "
                    + "token with `daybook token delete \(token.id)`")
        }
    }
}
