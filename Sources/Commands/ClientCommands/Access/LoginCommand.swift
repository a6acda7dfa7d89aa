package import CommandLine
import Linux

/// `daybook login [NAME]` and `logout NAME`.
package enum LoginCommand {
    package static let commands: [Command] = [
        Command(
            words: ["login"], operands: "[NAME]", operandCount: 1, isLastOptional: true,
            summary: "save a gateway and its token under a name, for --as NAME",
            details: """
                Logins are saved in $XDG_CONFIG_HOME/daybook/connections, which only you can read.
                Without NAME, lists the saved logins.
                """,
            flags: Flag.gateway,
            examples: [
                "daybook login prod --to https://gateway.example.com --token-file admin-token",
                "daybook status --as prod", "daybook login",
            ], run: login),
        Command(
            words: ["logout"], operands: "NAME", operandCount: 1,
            summary: "delete a saved login", flags: [],
            examples: ["daybook logout prod", "daybook logout -- -odd-name"],
            run: logout),
    ]

    static func login(_ arguments: Arguments) throws -> ExitCode {
        guard let name = arguments.positional.first else {
            guard !Flag.gateway.contains(where: { arguments.origins[$0.name] == .flag }) else {
                throw UsageError(
                    "NAME is missing, so nothing was saved: choose one, as in `daybook login prod --to …`"
                )
            }
            var table = Table([("NAME", .left), ("GATEWAY", .left)])
            for connection in try SavedConnections.all() {
                table.append([connection.name, connection.to])
            }
            StandardStream.output.write(table.text())
            return .done
        }
        guard !name.isEmpty, name.utf8.count <= 64, !name.hasPrefix("-") else {
            throw UsageError("NAME must be 1 to 64 bytes long and must not begin with a dash")
        }
        let to =
            arguments.value("to")
            ?? (LocalServer.find() == nil ? Endpoint.standard : SavedConnection.localServer)
        // The login is used from other directories too.
        let authority = try arguments.value("ca").map { path throws(SystemError) in
            try Paths.absolute(path)
        }
        let connection = SavedConnection(
            name: name, to: to, token: try TokenSource.read(arguments),
            authority: authority)
        // A token that nobody takes is not kept.
        _ = try HTTPClient(arguments).answer(to: HTTPRequest(target: "/v1/permissions"))
        try SavedConnections.save(
            try SavedConnections.all().filter { $0.name != name } + [connection])
        StandardStream.output.write(
            Printable.text("\(name) is \(to): use it by --as \(name)") + "\n")
        return .done
    }

    static func logout(_ arguments: Arguments) throws -> ExitCode {
        let name = arguments.positional[0]
        let known = try SavedConnections.all()
        guard known.contains(where: { $0.name == name }) else {
            throw CommandFailure(.refused, "there is no saved login \(name)")
        }
        try SavedConnections.save(known.filter { $0.name != name })
        StandardStream.output.write(
            Printable.text("\(name) is forgotten here; its token stays valid") + "\n")
        return .done
    }
}
