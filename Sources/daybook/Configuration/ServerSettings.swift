import Gateway
import Linux
import Server

/// Reads the settings of a server as its start does, and starts nothing.
enum ServerSettings {
    /// What the server would refuse, a sentence each.
    static func problems(of server: Command, _ arguments: Arguments) -> [String] {
        var found: [String] = []
        func check(_ read: () throws -> Void) {
            do { try read() } catch { found.append("\(error)") }
        }
        for flag in server.flags where flag.isRequired && arguments.value(flag.name) == nil {
            found.append("--\(flag.name) is missing")
        }
        if server.name != "gateway" {
            check { _ = try ServerCommands.replicaSettings(arguments) }
        }
        if server.name != "serve" {
            check { _ = try TLSFlags.security(arguments) }
            check { _ = try arguments.value("nodes").map { try nodes($0, of: server) } }
        }
        guard server.name != "node" else {
            check { _ = try TLSFlags.monitorFiles(arguments).map(TLSContext.web) }
            return found
        }
        check {
            let files = try TLSFlags.webFiles(
                arguments, listen: ServerCommands.listenAddress(arguments))
            _ = try files.map { files throws(TLSFailure) in try TLSContext.web(files) }
        }
        check { _ = try ServerCommands.gatewaySettings(arguments) }
        check { _ = try MailFlags.delivery(arguments) }
        check { _ = try SinkFlags.delivery(arguments) }
        check { _ = try WitnessFlags.witnesses(arguments) }
        check { _ = try arguments.number("loops", in: 1...64) }
        if let path = arguments.value("genesis") {
            check { _ = try Founding.readGenesis(path) }
        }
        return found
    }

    /// A gateway may name addresses alone.
    private static func nodes(_ text: String, of server: Command) throws {
        if server.name == "node" || text.contains("=") { _ = try Founding.members(text) }
    }
}
