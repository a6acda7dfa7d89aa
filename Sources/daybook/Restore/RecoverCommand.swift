import Bytes
import CommandLine
import Diagnosis
import Linux
import Records
import Restoration
import SegmentLog
import StoreCommands

/// `daybook recover`: gives the running server what an old store has beyond it.
enum RecoverCommand {
    static let commands: [Command] = [
        Command(
            words: ["recover"], operands: "OLD", operandCount: 1,
            summary: "bring back the events, erasures, holds and revocations of a replaced store",
            details: """
                Run it on a server's host, with an administrator's token. OLD is a store that was set
                aside, or a copy of a stopped node's directory, and is not changed.
                After an interruption, run it again.

                The events raise no alerts, and get a new sequence, time of recording and writer.
                Revisions that were posted since stay current, and erased events stay erased.
                """,
            flags: Flag.connection + [
                .value(
                    "data", "DIR",
                    "the running server's directory (default: the one that holds OLD)"),
                .toggle("dry-run", "list what OLD has beyond the server, and change nothing"),
                Flag.toggle("without-erasures", "keep the server's events that OLD has erased")
                    .withoutVariable,
            ],
            examples: [
                "daybook recover /var/lib/daybook/set-aside-2027-01-01T061500Z --dry-run",
                "daybook recover old-node --data /var/lib/daybook --token-file admin-token",
            ], isDestructive: { !$0.isSet("dry-run") }, run: run)
    ]

    /// Reads of the server's files, a second apart. They change under a compaction, and a follower's lag.
    private static let readLimit: Int = 10

    private static func run(_ arguments: Arguments) throws -> ExitCode {
        let path = arguments.positional[0]
        let source = try StoreDirectory(path)
        let target = try serverDirectory(for: source, arguments)
        let old = try reading(path) { try StoredLog(on: source.disk, isNode: !source.isBackup) }
        let others = Set([target.home, target.disk.path]).flatMap(OldStores.list).filter {
            !Links.areSame($0.disk.path, source.disk.path)
        }
        .compactMap(sibling)
        func difference(through end: UInt64) throws -> StoreDifference<DirectoryDisk> {
            try read(target, through: end) { present in
                guard old.isRelated(to: present) else {
                    throw CommandFailure(
                        .refused,
                        "\(path) is a store of another Daybook. To copy its events, \(DifferenceSummary.copying)"
                    )
                }
                return try StoreDifference(of: old, beyond: present, others: others)
            }
        }
        let client = arguments.isSet("dry-run") ? nil : try HTTPClient(arguments, records: true)
        let status = try client.map { try ClusterView(asking: $0) }
        if let status, status.clusterID != target.identity.map({ "\($0.clusterID)" }) {
            throw CommandFailure(
                .refused, "the server that responds does not run on \(target.path): check --to")
        }
        let found = try difference(through: status?.nextSequence ?? 0)
        let summary = DifferenceSummary(path, found)
        let nothing = "\(path) has no newer event, erasure, hold or revocation left to recover."
        StandardStream.output.write(
            (summary.hasRecoverable ? "" : Printable.text(nothing) + "\n") + summary.text)
        guard let client else { return .done }
        var recovery = Recovery(client)
        let erases = try !found.erasedIDs.isEmpty && wantsErasures(arguments)
        do {
            try recovery.repeatChanges(found, erases: erases)
            try reading(path) { try recovery.postMissing(found.events) }
            let after = recovery.end == 0 ? found : try difference(through: recovery.end)
            try reading(path) { try recovery.postDisplaced(after.events) }
        } catch {
            let failure = (error as? ServiceRefusal)?.failure ?? error as? CommandFailure
            throw CommandFailure(
                failure?.code ?? .local,
                "\(failure ?? error). The recovery is unfinished, and older revisions may be current "
                    + "until you run the command again")
        }
        StandardStream.output.write(recovery.text)
        return recovery.refusedCount == 0 ? .done : .refused
    }

    private static func sibling(_ store: StoreDirectory) -> StoredLog<DirectoryDisk>? {
        if let log = try? StoredLog(on: store.disk) { return log }
        Warnings.print(
            "warning: \(store.path) cannot be read, so events that it has erased may return")
        return nil
    }

    private static func wantsErasures(_ arguments: Arguments) throws -> Bool {
        try !arguments.isSet("without-erasures")
            && (!StandardStream.input.isTerminal
                || InputLine.ask("Repeat the erasures? This cannot be undone."))
    }

    private static func serverDirectory(for old: StoreDirectory, _ arguments: Arguments) throws
        -> StoreDirectory
    {
        guard !old.isRehearsal, !old.isInUse else {
            throw CommandFailure(
                .refused,
                "\(old.path) is \(old.isRehearsal ? "a rehearsal" : "in use"): name the old store")
        }
        let parent = SmallFile.parent(of: try Paths.resolved(old.home))
        guard
            let found = try arguments.value("data").map({ try StoreDirectory($0) })
                ?? (try? StoreDirectory(parent)),
            !found.isBackup, !Links.areSame(found.disk.path, old.disk.path)
        else { throw UsageError("--data must name the running server's directory") }
        return found
    }

    /// Gives `work` the server's whole log, with at least the events before `end`.
    private static func read<Value>(
        _ directory: StoreDirectory, through end: UInt64,
        _ work: (StoredLog<DirectoryDisk>) throws -> Value
    ) throws -> Value {
        for _ in 0..<readLimit {
            do {
                let found = try StoredLog(on: directory.disk)
                if found.log.loss.isEmpty, found.log.manifest.nextSequence.value >= end {
                    return try work(found)
                }
            } catch is RestorationFailure {}
            Thread.sleep(milliseconds: 1_000)
        }
        throw CommandFailure(
            .notReady,
            "the stores cannot be compared while \(directory.path) is behind or being compacted, or if one "
                + "is damaged. Try again, or run `daybook doctor` on each")
    }

    private static func reading<Value>(_ path: String, _ work: () throws -> Value) throws -> Value {
        do { return try work() } catch is RestorationFailure {
            throw CommandFailure(
                .local,
                "a file cannot be read: run `daybook doctor \(ShellWord.quoted(path))`"
            )
        }
    }
}
