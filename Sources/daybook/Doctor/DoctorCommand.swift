import Linux

/// `daybook doctor`: what is wrong with a cluster or a node's directory, and which command helps.
enum DoctorCommand {
    static func run(_ arguments: Arguments) throws -> ExitCode {
        if let node = try arguments.number("can-stop", in: 1...UInt64(UInt32.max)) {
            return try StopCheck.run(node, arguments)
        }
        var diagnosis = Diagnosis()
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

extension CommandTable {
    static let doctorCommands: [Command] = [
        Command(
            words: ["doctor"], operands: "[DIR]", operandCount: 1, isLastOptional: true,
            summary: "say what is wrong with a cluster or a node's directory, and what helps",
            details:
                "Looks at the cluster behind --to, at DIR, which is a node's or a backup, or at both, and "
                + "changes nothing.\nEnds with 0 when all is well, 1 when something is to be done, "
                + "3 when no events are taken.\nWith --can-stop it watches the cluster for 4 s and ends "
                + "with 0 when the node can be stopped, 1 when it cannot, 2 when there is no such "
                + "node, 3 when that could not be checked.",
            flags: Flag.connection + [
                .json,
                .value("can-stop", "NODE", "only check that the cluster can do without this node"),
            ],
            examples: [
                "daybook doctor --to http://gateway:7400 --token-file admin-token",
                "daybook doctor /var/lib/daybook/node",
                "daybook doctor --to http://a:7400,http://b:7400 --json",
                "daybook doctor --can-stop 2 --to http://a:7400,http://b:7400",
            ], run: DoctorCommand.run)
    ]
}
