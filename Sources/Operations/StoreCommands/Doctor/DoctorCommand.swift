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

                It watches for up to 5 seconds before it reports what may pass, such as an election.
                Warnings do not change the exit code. Administrators of the cluster are warned from 80%
                of each counted limit. A node is node-stalled if it lags and has made no progress for 5
                seconds, or 30 while it copies an archive. leader-unreached gives the exit code 3,
                unless another gateway in --to reaches the leader. backup-ahead means that the server's
                log does not continue the backup in DIR.

                In a DIR with up to 256 MiB of segments it reads every event. In a larger one it checks
                only the small files, the log's end, and the headers and sizes of segments; `daybook
                verify` always reads every byte. Wrong file modes, low disk space and an unused copy of
                a restored log fail doctor. They are only notes for verify, which also checks read-only
                copies. An old data directory from a restore or repair only gives a warning. Without DIR,
                doctor knows how each backup ended, but not the state of its files.

                Fields of --json:
                  state     well, to-do or not-serving
                  findings  the problems, each with a fixed name in `finding` and an explanation
                  not_seen  what could not be checked

                --can-stop says yes only if no change of members is under way, and a majority of all
                voters, without the node, passes every check:
                  - One gateway in --to reaches them all. Name gateways on hosts that stay up.
                  - They answer the leader, and hear each other in both directions. If the leader
                    stays, links that are not reported count as working.
                  - They have stored and applied the whole log as it was when the check began.
                  - They have the files of the last compaction, and disks above the watermark.
                  - No entry that the node may have whole is known to be damaged on all of them.
                A yes reserves nothing, so stop one node at a time. If clients could not post
                afterwards, it warns, and still exits with 0.

                Fields of --can-stop --json:
                  verdict   yes, no, no-such-node or unknown, for the exit codes 0 to 3
                  warnings  why clients could not post
                  reasons   each with one of these in `reason`: gateway-silent, release-too-old,
                            not-serving, leader-changed, no-such-node, members-changing, too-few-voters,
                            node-silent, node-cut-off, node-lags, node-stalled, node-unsteady, disk-full,
                            disk-went-back, disk-unknown, compaction-missing, only-copy, link-down,
                            link-unknown, leader-link-unknown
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
