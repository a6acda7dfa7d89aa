package import CommandLine
import Diagnosis
import Linux

/// `daybook doctor`: what is wrong with a cluster or a node's directory, and which command helps.
package enum DoctorCommand {
    static func run(_ arguments: Arguments) throws -> ExitCode {
        if let node = try arguments.number("can-stop", in: 1...UInt64(UInt32.max)) {
            return try StopCheck.run(node, arguments)
        }
        var diagnosis = DoctorReport()
        var cluster: ClusterView?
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
        if let path, Bucket.isURL(path) {
            diagnosis.add(
                try BucketExamination.report(
                    path, server: cluster?.serves == true ? arguments : nil))
        } else if let path {
            diagnosis.add(
                try DirectoryReport.make(
                    path, cluster: cluster, flags: Gateways.flags(arguments)))
            if cluster?.serves == true, let backup = BackupExamination(path) {
                diagnosis.add(backup.comparison(withServerOf: arguments))
            }
        }
        let text: String =
            StandardStream.output.isTerminal ? diagnosis.terminalText : diagnosis.text
        StandardStream.output.write(arguments.isSet("json") ? diagnosis.json : Array(text.utf8))
        return diagnosis.code
    }
}

extension DoctorCommand {
    package static let commands: [Command] = [
        Command(
            words: ["doctor"], operands: "[DIR]", operandCount: 1, isLastOptional: true,
            summary: "find out what is wrong with a server or a backup, and how to fix it",
            details: """
                Checks the running server, or DIR (a data directory, a backup or a bucket). With
                --to and DIR, it checks both. It changes nothing.

                Exits with 0 if all is well, 1 if you need to act, 3 if no events are accepted.
                --can-stop is for several servers (nodes). It exits with 0 if the node can be stopped,
                1 if it cannot, 2 if there is no such node, 3 if the check did not finish.
                """,
            flags: Flag.connection + [
                .json,
                .value("can-stop", "NODE", "only check whether this node can be stopped safely"),
            ],
            examples: [
                "daybook doctor --token-file daybook-data/admin-token",
                "daybook doctor /var/lib/daybook/node",
                "daybook doctor --to http://a:7400,http://b:7400 --json",
                "daybook doctor --can-stop 2 --to http://a:7400,http://b:7400",
            ], run: DoctorCommand.run)
    ]
}
