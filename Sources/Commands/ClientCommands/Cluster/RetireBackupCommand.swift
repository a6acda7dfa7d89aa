package import CommandLine
import Diagnosis
import JSON
import Linux

/// `daybook retire-backup HOST:DIR`.
package enum RetireBackupCommand {
    package static let commands: [Command] = [
        Command(
            words: ["retire-backup"], operands: "HOST:DIR", operandCount: 1,
            summary: "stop expecting backups at a destination",
            details: """
                Daybook forgets the destination, and no longer reports it as failed or late. No
                file is deleted, and the next backup there brings it back. `daybook status` lists
                the destinations. Needs an administrator's token.
                """,
            flags: Flag.connection + [.json],
            examples: [
                "daybook retire-backup db1:/var/backups/daybook",
                "daybook retire-backup db1:/backup/old --token-file admin-token",
            ], isDestructive: { _ in true }, run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        // A name that was copied from a chat message has an invisible word joiner after its colon.
        let name = String(arguments.positional[0].unicodeScalars.filter { $0 != "\u{2060}" })
        let client = try HTTPClient(arguments)
        if let known = try ClusterView(asking: client).backups?.names, !known.contains(name) {
            throw CommandFailure(
                .refused,
                "no backup to \(name) is on record"
                    + (known.isEmpty
                        ? "" : ". The destinations are \(known.joined(separator: ", "))"))
        }
        let request = HTTPRequest(
            method: "POST", target: "/v1/cluster/backups/retire", contentType: "application/json",
            body: JSONObject(["destination": name]).jsonBytes)
        let answer = try JSONAnswer(try client.answer(to: request))
        StandardStream.output.write(
            arguments.isSet("json")
                ? answer.raw(answer.document.root) + "\n"
                : "retired \(Printable.text(name)); its files were not deleted\n")
        return .done
    }
}
