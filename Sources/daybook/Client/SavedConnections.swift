import JSON
import Linux

/// A gateway with its token, under a name that `--as` takes.
struct SavedConnection: Equatable, Sendable {
    let name: String
    /// As `--to` takes it.
    let to: String
    let token: String
    let authority: String?
}

/// The connections that `daybook login` keeps, in a file that its owner alone may read.
enum SavedConnections {
    private static let limit = 1_048_576

    /// `$XDG_CONFIG_HOME/daybook/connections`, by default below `~/.config`.
    static func path() throws(CommandFailure) -> String {
        if let directory = Environment.value("XDG_CONFIG_HOME"), directory.hasPrefix("/") {
            return directory + "/daybook/connections"
        }
        guard let home = Environment.value("HOME"), !home.isEmpty else {
            throw CommandFailure(
                .local, "neither XDG_CONFIG_HOME nor HOME says where connections are kept")
        }
        return home + "/.config/daybook/connections"
    }

    static func all() throws -> [SavedConnection] {
        let path = try path()
        guard SmallFile.exists(path) else { return [] }
        guard try SmallFile.mode(of: path) & 0o077 == 0 else {
            throw CommandFailure(
                .local,
                "\(path) holds tokens, and others may read it: chmod 600 \(ShellWord.quoted(path))")
        }
        return try read(try SmallFile.read(path, limit: limit), path)
    }

    static func read(_ bytes: [UInt8], _ path: String) throws(CommandFailure) -> [SavedConnection] {
        var found: [SavedConnection] = []
        for line in bytes.split(separator: 0x0A) {
            guard let answer = try? JSONAnswer(Array(line)), case let root = answer.document.root,
                answer.member("name", root) != nil, answer.member("to", root) != nil,
                answer.member("token", root) != nil
            else {
                throw CommandFailure(
                    .local, "line \(found.count + 1) of \(path) is no connection: remove it")
            }
            let authority = answer.member("ca", root) == nil ? nil : answer.text("ca", root)
            found.append(
                SavedConnection(
                    name: answer.text("name", root), to: answer.text("to", root),
                    token: answer.text("token", root), authority: authority))
        }
        return found
    }

    static func encoded(_ connections: [SavedConnection]) -> [UInt8] {
        var output: [UInt8] = []
        for connection in connections {
            var object = JSONObjectWriter(to: &output)
            object.member("name", connection.name, to: &output)
            object.member("to", connection.to, to: &output)
            object.member("token", connection.token, to: &output)
            if let authority = connection.authority { object.member("ca", authority, to: &output) }
            object.close(to: &output)
            output.append(0x0A)
        }
        return output
    }

    static func save(_ connections: [SavedConnection]) throws {
        let path = try path()
        try SmallFile.createDirectory(SmallFile.parent(of: path))
        try SmallFile.writeDurably(path, encoded(connections), mode: 0o600)
    }

    /// The one that `--as` names; nil without the flag.
    static func chosen(_ arguments: Arguments) throws -> SavedConnection? {
        guard let name = arguments.value("as") else { return nil }
        let known = try all()
        guard let connection = known.first(where: { $0.name == name }) else {
            let names = known.map(\.name).joined(separator: ", ")
            throw UsageError(
                "there is no connection \(name): "
                    + (names.isEmpty
                        ? "make it with `daybook login \(name)`" : "there are \(names)"))
        }
        return connection
    }
}

/// `daybook login [NAME]` and `logout NAME`.
enum LoginCommand {
    static func login(_ arguments: Arguments) throws -> ExitCode {
        guard let name = arguments.positional.first else {
            var table = Table([("NAME", .left), ("GATEWAY", .left)])
            for connection in try SavedConnections.all() {
                table.append([connection.name, connection.to])
            }
            StandardStream.output.write(table.text())
            return .done
        }
        guard !name.isEmpty, name.utf8.count <= 64, !name.hasPrefix("-") else {
            throw UsageError("NAME has 1 to 64 bytes and begins with no dash")
        }
        let to = arguments.value("to") ?? Endpoint.standard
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
            throw CommandFailure(.refused, "there is no connection \(name)")
        }
        try SavedConnections.save(known.filter { $0.name != name })
        StandardStream.output.write(
            Printable.text("\(name) is forgotten here; its token stays valid") + "\n")
        return .done
    }
}

extension CommandTable {
    static let loginCommands: [Command] = [
        Command(
            words: ["login"], operands: "[NAME]", operandCount: 1, isLastOptional: true,
            summary: "keep a gateway and its token under a name, for --as NAME",
            details:
                "They are kept in $XDG_CONFIG_HOME/daybook/connections, which only you can read. Without "
                + "NAME\nit lists what is kept.",
            flags: Flag.gateway,
            examples: [
                "daybook login prod --to https://gateway.example.com --token-file admin-token",
                "daybook status --as prod", "daybook login",
            ], run: LoginCommand.login),
        Command(
            words: ["logout"], operands: "NAME", operandCount: 1,
            summary: "forget what `login` keeps under a name", flags: [],
            examples: ["daybook logout prod", "daybook logout -- -odd-name"],
            run: LoginCommand.logout),
    ]
}
