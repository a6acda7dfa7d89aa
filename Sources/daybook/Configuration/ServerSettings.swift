import CommandLine
import Diagnosis
import Gateway
import Linux
import Records
import Server

/// Reads the settings of a server as its start does, and starts nothing.
enum ServerSettings {
    /// The settings that the server would refuse, a sentence each.
    static func problems(of server: Command, _ arguments: Arguments) -> [String] {
        var found: [String] = []
        func check(_ read: () throws -> Void) {
            // Mail, sinks and witnesses each read the proxy's flags.
            do { try read() } catch { if !found.contains("\(error)") { found.append("\(error)") } }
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
            let files = try MemberFlags(arguments).configuredWeb
            _ = try files.map { files throws(TLSFailure) in try TLSContext.web(files) }
        }
        check { _ = try ServerCommands.gatewaySettings(arguments) }
        check { _ = try MailFlags.delivery(arguments) }
        check { _ = try HeartbeatFlags.settings(arguments, sinks: SinkFlags.delivery(arguments)) }
        check { _ = try TargetKeyCommand.givenKey(arguments) }
        check { _ = try WitnessFlags.witnesses(arguments) }
        check { _ = try arguments.number("loops", in: 1...64) }
        if let path = arguments.value("genesis") {
            check { _ = try Founding.readGenesis(path) }
        }
        return found
    }

    /// Prints what the server ignores though it looks like a setting. It starts all the same.
    static func warn(of server: String, _ arguments: Arguments) {
        var warnings: [String] = unknownVariables(for: server)
        if let policy = arguments.value("compact-policy"), arguments.value("compact-every") == nil {
            warnings.append("--compact-policy \(policy) has no effect without --compact-every")
        }
        for warning in warnings {
            _ = StandardStream.error.offer("daybook: warning: \(Printable.text(warning))\n")
        }
    }

    /// A sentence for each DAYBOOK_ variable that no command reads. Values may be secrets.
    private static func unknownVariables(for server: String) -> [String] {
        let commands: [Command] = CommandTable.commands
        let others: [String] =
            [
                "DAYBOOK_TOKEN", ServerCommands.defaultListenVariable, LocalServer.variable,
                UnitChoice.variable, Installation.containerVariable, HostList.secretVariable,
            ] + ImageDefaults.variables.values
        let known: Set<String> = Set(commands.flatMap(\.flags).map(\.variable) + others)
        let flags: [Flag] = commands.first { $0.name == server }?.flags ?? []
        let prefix: String = "DAYBOOK_"
        // Without the common prefix, which would make all short names look alike.
        let names: [String] = flags.map { String($0.variable.dropFirst(prefix.count)) }
        return Environment.variables(prefix: prefix).map(\.name).filter { !known.contains($0) }
            .map { variable in
                let name: String = variable.dropFirst(prefix.count).uppercased()
                let nearest: String? = Spelling.nearest(to: name, among: names)
                return "\(variable) is not a setting and is ignored"
                    + (nearest.map { "; did you mean \(prefix)\($0)?" } ?? "")
            }
    }

    /// A gateway may name addresses alone.
    private static func nodes(_ text: String, of server: Command) throws {
        if server.name == "node" || text.contains("=") { _ = try Founding.members(text) }
    }
}
