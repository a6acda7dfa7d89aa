import CommandLine
import JSON
import Linux

/// The tokens that still work after their maker was deleted or got another access. The response lists them as `active_tokens`.
enum RemainingTokens {
    static let flag: Flag = .toggle(
        "revoke-tokens", "also revoke the applications' tokens that the user made")

    /// Lists them, and revokes them or says how to.
    static func settle(_ answer: JSONAnswer, _ arguments: Arguments) throws {
        let data = try DirectoryCall.data(answer)
        let revokes = arguments.isSet("revoke-tokens")
        guard !revokes || answer.member("active_tokens", data) != nil else {
            throw CommandFailure(.refused, "no token was revoked: you may not list tokens")
        }
        let rows = answer.elements("active_tokens", data)
        guard !rows.isEmpty else { return }
        var table = Table(["ID", "KIND", "APPLICATION", "NAME"].map { ($0, .left) })
        for row in rows {
            table.append([
                answer.text("id", row), answer.text("kind", row), answer.text("application", row),
                answer.text("name", row),
            ])
        }
        say(
            "Active tokens that the user made, or that such tokens made:\n" + table.text(),
            arguments)
        let ids = rows.map { Printable.text(answer.text("id", $0)) }
        guard !revokes else { return try revoke(ids, arguments) }
        let commands = ids.map { "  daybook token revoke \($0)\n" }.joined()
        say(
            "They still work. To revoke them:\n" + commands,
            arguments)
    }

    /// One failure does not keep the other tokens alive.
    private static func revoke(_ ids: [String], _ arguments: Arguments) throws {
        var firstFailure: (any Error)?
        for id in ids {
            do {
                try TokenCommand.revoke(id, arguments)
                say("revoked \(id)\n", arguments)
            } catch {
                firstFailure = firstFailure ?? error
                StandardStream.error.write("not revoked; run: daybook token revoke \(id)\n")
            }
        }
        if let firstFailure { throw firstFailure }
    }

    private static func say(_ text: String, _ arguments: Arguments) {
        (arguments.isSet("json") ? StandardStream.error : StandardStream.output).write(text)
    }
}
