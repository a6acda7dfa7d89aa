import CommandLine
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
        check { try checkBeforeFounding(by: server.name, arguments) }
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
            let files =
                try server.name == "serve"
                ? MemberFlags(arguments).configuredWeb : ServerCommands.webFiles(arguments)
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

    /// Prints what the server ignores though it looks like a setting.
    static func warn(of server: String, _ arguments: Arguments) {
        var warnings: [String] = IgnoredSettings(of: server, arguments).warnings
        if let policy = arguments.value("compact-policy"), arguments.value("compact-every") == nil {
            warnings.append("--compact-policy \(policy) has no effect without --compact-every")
        }
        for warning in warnings {
            _ = StandardStream.error.offer("daybook: warning: \(Printable.text(warning))\n")
        }
    }

    /// Throws if this start would create a store, and a setting seems wrong.
    static func checkBeforeFounding(by server: String, _ arguments: Arguments) throws {
        let mayFound =
            server == "serve" || arguments.value("founding") != nil
        guard mayFound, let directory = arguments.value("data") else { return }
        try IgnoredSettings(of: server, arguments).checkBeforeFounding(in: directory)
    }

    /// A gateway may name addresses alone.
    private static func nodes(_ text: String, of server: Command) throws {
        if server.name == "node" || text.contains("=") { _ = try Founding.members(text) }
    }
}
