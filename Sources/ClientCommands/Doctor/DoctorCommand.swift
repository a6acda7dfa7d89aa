import JSON
import Linux

/// `daybook doctor`: what is wrong with a cluster or a node's directory, and which command helps.
package enum DoctorCommand {
    static func run(_ arguments: Arguments) throws -> ExitCode {
        if let node = try arguments.number("can-stop", in: 1...UInt64(UInt32.max)) {
            return try StopCheck.run(node, arguments)
        }
        var diagnosis = DoctorReport()
        var cluster: JSONAnswer?
        let path = arguments.positional.first
        // A directory alone needs neither gateway nor token.
        if path == nil || arguments.value("to") != nil
            || arguments.value("as") != nil
        {
            do {
                var visit = try GatewayVisit(arguments)
                diagnosis = try visit.diagnosis()
                cluster = visit.cluster
            } catch let error as UsageError where path != nil {
                // DAYBOOK_TO may be set for other commands.
                diagnosis.unseen.append("the cluster (\(error))")
            }
        }
        if let path {
            var examination = DirectoryExamination(path, cluster, GatewayVisit.flags(arguments))
            diagnosis.add(try examination.diagnosis())
        }
        StandardStream.output.write(
            arguments.isSet("json") ? diagnosis.json : Array(diagnosis.text.utf8))
        return diagnosis.code
    }
}

extension DoctorCommand {
    package static let commands: [Command] = [
        Command(
            words: ["doctor"], operands: "[DIR]", operandCount: 1, isLastOptional: true,
            summary: "diagnose a cluster, a data directory or a backup, and suggest fixes",
            details:
                "Checks the cluster at --to, DIR (a data directory or a backup), or both. Changes "
                + "nothing.\n"
                + "Exits with 0 if all is well, 1 if action is needed, 3 if the cluster "
                + "accepts no events.\n"
                + "With --can-stop, watches the cluster for 4 s and exits with 0 if the node "
                + "can be stopped,\n"
                + "1 if it cannot, 2 if there is no such node, 3 if the check could not be "
                + "completed.",
            flags: Flag.connection + [
                .json,
                .value("can-stop", "NODE", "only check whether this node can be stopped safely"),
            ],
            examples: [
                "daybook doctor --to http://gateway:7400 --token-file admin-token",
                "daybook doctor /var/lib/daybook/node",
                "daybook doctor --to http://a:7400,http://b:7400 --json",
                "daybook doctor --can-stop 2 --to http://a:7400,http://b:7400",
            ], run: DoctorCommand.run)
    ]
}
