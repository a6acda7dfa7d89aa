import Bytes
import CommandLine
import Diagnosis
import Linux
import Records
import Restoration
import SegmentLog
import StoreCommands

/// `daybook recover`: gives the running server what old stores have beyond it.
enum RecoverCommand {
    static let commands: [Command] = [
        Command(
            words: ["recover"], operands: "OLD…", operandCount: 1, repeatsLast: true,
            summary: "bring back the events, erasures, holds and revocations of replaced stores",
            details: """
                Run it on a server's host, with an administrator's token. OLD is the server's directory,
                which stands for all old data directories kept there. It can also be one of those, a
                backup, a bucket, or a copy of a stopped node's directory. None of them is changed.
                After an interruption, run it again.

                The events raise no alerts, and get a new sequence, time of recording and writer.
                Only the revision that was posted last can become current. Erased events stay erased.
                Other administrative changes are only listed.
                """,
            flags: Flag.connection + [
                .value(
                    "data", "DIR",
                    "the running server's directory (default: OLD, or the one that holds it)"),
                .toggle("dry-run", "list what OLD has beyond the server, and change nothing"),
                Flag.toggle("without-erasures", "keep the server's events that OLD has erased")
                    .withoutVariable,
                Flag.toggle("without-events", "repeat only the erasures, holds and revocations")
                    .withoutVariable,
            ],
            examples: [
                "daybook recover /var/lib/daybook --dry-run",
                "daybook recover old-db1 old-db2 --data /var/lib/daybook --token-file admin-token",
            ], isDestructive: { !$0.isSet("dry-run") }, run: run)
    ]

    private static func run(_ arguments: Arguments) throws -> ExitCode {
        var opened: [OpenedBackup] = []
        defer { for backup in opened { backup.close() } }
        let given = try arguments.positional.map { path in
            guard Bucket.isURL(path) else { return try StoreDirectory(path) }
            let backup = try OpenedBackup(path)
            opened.append(backup)
            return backup.directory
        }
        return try recover(RecoverySources(given, arguments), arguments)
    }

    private static func recover(_ sources: RecoverySources, _ arguments: Arguments) throws
        -> ExitCode
    {
        let client = arguments.isSet("dry-run") ? nil : try HTTPClient(arguments, records: true)
        let status = try client.map { try ClusterView(asking: $0) }
        if let status, status.clusterID != sources.server.identity.map({ "\($0.clusterID)" }) {
            throw CommandFailure(
                .refused,
                "the server that responds does not run on \(sources.server.path): check --to and --data"
            )
        }
        let end = status?.nextSequence ?? 0
        var plan = try sources.compare(through: end, skipsErasures: false)
        guard !plan.paths.isEmpty else {
            throw CommandFailure(
                .refused,
                (plan.foreign + [
                    "\(sources.server.path) has no old store to recover from: name one"
                ])
                .joined(separator: ". "))
        }
        StandardStream.output.write(plan.text)
        guard let client else {
            StandardStream.output.write(try reading(plan.remarks))
            return .done
        }
        var recovery = Recovery(client)
        let skipsErasures = try !plan.erasures.isEmpty && !wantsErasures(arguments)
        do {
            if skipsErasures { plan = try sources.compare(through: end, skipsErasures: true) }
            try recovery.repeatChanges(plan)
            if !arguments.isSet("without-events"), !recovery.hasLiveDroppedSink {
                try reading { try recovery.postMissing(plan) }
                StandardStream.output.write(try reading(plan.remarks))
            }
            try recovery.record(plan, skipsErasures: skipsErasures)
        } catch {
            let failure = (error as? ServiceRefusal)?.failure ?? error as? CommandFailure
            throw CommandFailure(
                failure?.code ?? .local,
                "\(failure ?? error). The recovery is unfinished: run the command again")
        }
        StandardStream.output.write(recovery.text)
        return recovery.refusedCount + sources.unreadableCount == 0 ? .done : .refused
    }

    private static func wantsErasures(_ arguments: Arguments) throws -> Bool {
        try !arguments.isSet("without-erasures")
            && (!StandardStream.input.isTerminal
                || InputLine.ask("Repeat the erasures? This cannot be undone."))
    }

    private static func reading<Value>(_ work: () throws -> Value) throws -> Value {
        do { return try work() } catch is RestorationFailure {
            throw CommandFailure(
                .local,
                "a file cannot be read: run `daybook doctor` on each old store")
        }
    }
}
