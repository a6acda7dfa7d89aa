import Bytes
import JSON
import Linux

/// A gateway with its token, under a name that `--as` takes.
package struct SavedConnection: Equatable, Sendable {
    package let name: String
    /// The gateways as `--to` takes them, or `localServer`.
    package let to: String
    package let token: String
    package let authority: String?

    package static let localServer: String = "this host's server"

    package init(name: String, to: String, token: String, authority: String?) {
        (self.name, self.to, self.token, self.authority) = (name, to, token, authority)
    }

    package func endpoints() throws(UsageError) -> [Endpoint] {
        try Endpoint.list(orLocal: to == Self.localServer ? nil : to, mayAssume: false)
    }
}

/// The connections that `daybook login` keeps, in a file that its owner alone may read.
package enum SavedConnections {
    /// Bytes of the file. A longer one is neither read nor written.
    private static let limit: Int = 16 * 1_024 * 1_024
    /// Names that an error suggests. The others are counted.
    private static let suggestedNames: Int = 20

    /// `$XDG_CONFIG_HOME/daybook/connections`, by default below `~/.config`.
    static func path() throws(CommandFailure) -> String {
        if let directory = Environment.value("XDG_CONFIG_HOME"), directory.hasPrefix("/") {
            return directory + "/daybook/connections"
        }
        guard let home = Environment.value("HOME"), !home.isEmpty else {
            throw CommandFailure(
                .local,
                "cannot locate the saved logins: set HOME, or XDG_CONFIG_HOME to an absolute path")
        }
        return home + "/.config/daybook/connections"
    }

    package static func all() throws -> [SavedConnection] {
        let path = try path()
        guard SmallFile.exists(path) else { return [] }
        guard try SmallFile.mode(of: path) & 0o077 == 0 else {
            throw CommandFailure(
                .local,
                "\(path) contains tokens and is accessible to other users: run chmod 600 "
                    + "\(ShellWord.quoted(path))")
        }
        return try read(try TextFile.contents(of: path, limit: limit), path)
    }

    static func read(_ bytes: [UInt8], _ path: String) throws(CommandFailure) -> [SavedConnection] {
        var found: [SavedConnection] = []
        for line in bytes.split(separator: 0x0A) {
            guard let answer = try? JSONAnswer(Array(line)), case let root = answer.document.root,
                answer.member("name", root) != nil, answer.member("to", root) != nil,
                answer.member("token", root) != nil
            else {
                throw CommandFailure(
                    .local,
                    "line \(found.count + 1) of \(path) is not a valid login: remove that line")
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
        connections.flatMap {
            JSONObject(["name": $0.name, "to": $0.to, "token": $0.token, "ca": $0.authority])
                .jsonLine
        }
    }

    package static func save(_ connections: [SavedConnection]) throws {
        let path = try path()
        let bytes: [UInt8] = encoded(connections)
        guard bytes.count <= limit else {
            throw CommandFailure(
                .local,
                "\(path) would be larger than \(limit) bytes, the limit for saved logins, and was "
                    + "not changed: remove some with `daybook logout NAME`")
        }
        try SmallFile.createDirectory(SmallFile.parent(of: path))
        try SmallFile.writeDurably(path, bytes, mode: 0o600)
    }

    /// The one that `--as` names; nil without the flag.
    package static func chosen(_ arguments: Arguments) throws -> SavedConnection? {
        guard let name = arguments.value("as") else { return nil }
        let known = try all()
        guard let connection = known.first(where: { $0.name == name }) else {
            let more: Int = known.count - suggestedNames
            let names: String =
                known.prefix(suggestedNames).map(\.name).joined(separator: ", ")
                + (more > 0 ? " and \(more) more" : "")
            throw UsageError(
                "there is no saved login \(name): "
                    + (names.isEmpty
                        ? "create it with `daybook login \(name)`" : "choose one of \(names)"))
        }
        return connection
    }
}
